// Fixtures of a function of kind `forward`: an entry of the feed, and the requests that it becomes.
//
//     NAME.json                              expected
//     {"ref":"42","suppressed":true,...}     PUT /contacts/42
//                                            Authorization: Bearer CRM_TOKEN
//
//                                            {"subscribed":false}
//                                            ---
//                                            POST /notes
//
// The single word `skip` expects no request. A secret's value is its own name.

import FunctionHost
import FunctionKit
import NodeConfig

extension FixtureText {
    /// The call about an entry of the feed.
    static func change(_ bytes: [UInt8]) throws(ConfigError) -> [UInt8] {
        guard let change = ForwardedChange(entry: unmarked(bytes), nowMillis: nowMillis) else {
            throw ConfigError("is not a JSON object; copy an entry of the change feed")
        }
        return Abi.encode(change)
    }

    /// The response with these requests.
    static func outbound(_ bytes: [UInt8]) throws(ConfigError) -> [UInt8] {
        var parts: [[UInt8]] = [[]]
        var rest: ArraySlice<UInt8> = unmarked(bytes)[...]
        while !rest.isEmpty {
            let line = rest.prefix(through: rest.firstIndex(of: 0x0a) ?? rest.endIndex - 1)
            rest = rest.dropFirst(line.count)
            if split(Array(line)).head == ["---"] {
                parts.append([])
            } else {
                parts[parts.count - 1] += line
            }
        }
        var requests: [OutboundRequest] = []
        if parts.count > 1 || split(expected: parts[0]).head != ["skip"] {
            for part in parts { requests.append(try outboundRequest(part)) }
        }
        guard let encoded = Abi.encode(outbound: requests) else {
            throw ConfigError("exceeds the size limit of a response")
        }
        return encoded
    }

    private static func outboundRequest(_ bytes: [UInt8]) throws(ConfigError) -> OutboundRequest {
        let (head, body) = split(expected: bytes)
        let words: [Substring] = (head.first ?? "").split(separator: " ")
        guard (1...2).contains(words.count) else {
            throw ConfigError("an expected request must begin like `PUT /contacts/42`")
        }
        let headers: [(name: [UInt8], value: [UInt8])] = try fields(head)
            .sorted { $0.key < $1.key }.map { (Array($0.key.utf8), Array($0.value.utf8)) }
        var request: OutboundRequest = OutboundRequest(
            "",
            headers: NamedValues(headers),
            body: body
        )
        request.method = Array(words[0].utf8)
        request.target = words.count == 2 ? Array(words[1].utf8) : []
        return request
    }

    /// The text without a byte order mark.
    static func unmarked(_ bytes: [UInt8]) -> [UInt8] {
        bytes.starts(with: [0xef, 0xbb, 0xbf]) ? Array(bytes.dropFirst(3)) : bytes
    }
}
