// The milter: packet boundaries make no difference, and no placeholder survives in a message that
// is accepted. Each input is read as a session, as a message, and as a text to encode.

@testable import Milter

enum FuzzMilter {
    private static let url: String = "https://u.example.com/u/" + String(repeating: "A", count: 900)

    static func finding(_ bytes: [UInt8]) -> String? {
        let whole = session(bytes, cuts: [])
        for cuts in cuttings(of: bytes) where session(bytes, cuts: cuts) != whole {
            return "read differently when cut at \(cuts)"
        }
        for encoding in [TransferEncoding.base64, .quotedPrintable] {
            let encoded = encoding.encode(bytes, endsLine: bytes.count % 2 == 0)
            if encoding.decode(encoded[...]) != bytes { return "\(encoding) does not round-trip" }
            if encoded.split(separator: .lf).contains(where: { $0.count > 77 || $0.first == 0x2d })
            {
                return "\(encoding) has a long line, or one that may be a boundary"
            }
        }
        let check = MilterCheck(
            streamAndTopic: [0x61],
            recipient: bytes,
            tag: [],
            message: nil,
            ref: [],
            ownsRef: false,
            failsOpen: false
        )
        let label = RecheckLabel(check)
        if RecheckLabel(startOf: Array(label.text.utf8) + bytes) != label {
            return "the label does not round-trip"
        }
        _ = RecheckLabel(startOf: Array("quell-recheck.".utf8) + bytes)
        var messages = whole.messages
        if let header = try? PartHeader(bytes, in: bytes.indices) {
            let body = Array(bytes[header.range.upperBound...])
            messages.append(MilterMessage(recipientsCount: 1, fields: header.fields, body: body))
        }
        return messages.lazy.compactMap(finding(in:)).first
    }

    private static func session(
        _ bytes: [UInt8],
        cuts: [Int]
    ) -> (messages: [MilterMessage], output: [UInt8], isClosed: Bool) {
        var session = MilterSession()
        var (messages, output): ([MilterMessage], [UInt8]) = ([], [])
        var at = 0
        for cut in cuts + [bytes.count] {
            let input = Array(bytes[..<cut])
            var step = MilterSession.Step.next
            while step != .more {
                step = session.read(input, at: &at, into: &output)
                if step == .close { return (messages, output, true) }
                if case .message(let message) = step { messages.append(message) }
            }
        }
        return (messages, output, false)
    }

    private static func finding(in message: MilterMessage) -> String? {
        let rules = ["user ann a@b/c", "from @example.com b", "header list-id=x skip", "default b"]
        guard let rules = try? MilterRules(rules) else { return "the rules are refused" }
        let edits: MessageEdits
        do {
            let plan = try MessagePlan(message, rules: rules)
            guard plan.check != nil else { return nil }
            let headers = [(name: "List-Unsubscribe", value: "<\(url)>")]
            edits = try plan.edits(
                MilterLink(url: url, headers: headers, returnPath: "b@m.example")
            )
        } catch {
            var reply: [UInt8] = []
            MilterResponse.retry(error.text).write(into: &reply)
            let isPlain = reply.dropFirst(4).dropLast().allSatisfy { $0 >= 0x20 && $0 < 0x7f }
            return isPlain && reply.count < 512 ? nil : "the reply is not one line of ASCII"
        }
        var sent = message
        sent.body = edits.body ?? message.body
        sent.fields.removeAll { field in edits.deleted.contains { $0.name == field.name } }
        sent.fields += edits.added.map {
            HeaderField(name: ArraySlice($0.name.utf8), value: ArraySlice($0.value.utf8))
        }
        guard (try? Placeholder(in: sent))?.parts.isEmpty == true else {
            return "a placeholder is left"
        }
        guard let before = try? MIMEParts(fields: message.fields, body: message.body).leaves,
            let after = try? MIMEParts(fields: sent.fields, body: sent.body).leaves,
            before.map(\.type) == after.map(\.type)
        else { return "the MIME structure has changed" }
        for (old, new) in zip(before, after) where message.body[old.range] != sent.body[new.range] {
            if !Placeholder.occurs(in: old.encoding.decode(message.body[old.range])) {
                return "a part without a placeholder has changed"
            }
            if sent.body[new.range].split(separator: .lf).contains(where: {
                $0.count(where: { $0 != .cr }) > 998
            }) {
                return "a changed part has a line that Postfix would break"
            }
        }
        return nil
    }
}
