// What a sender passes to the rules with a check: the campaign tag and attributes.
//
//     query string    attributes.country=DE
//     JSON            "attributes": {"country": "DE"}, or a list with an entry for each address
//     milter          X-Quell-Attributes: country=DE; plan=pro

import FunctionHost
import FunctionKit
import NodeAPI
import Wire

/// The tag and the attributes of one request.
package struct SenderContext {
    var tag: [UInt8] = []
    /// The message was checked with its tag and attributes before, and they are not known now.
    var isRecheck: Bool = false
    private var shared: CheckAttributes = CheckAttributes()
    /// By the position of the address, including the shared ones; empty if all are shared.
    private var each: [CheckAttributes] = []

    func attributes(at position: Int) -> CheckAttributes {
        position < each.count ? each[position] : shared
    }

    /// Adds an attribute of all addresses.
    mutating func add(name: [UInt8], value: [UInt8]) throws(Refused) {
        if let problem = shared.admit(name: name, value: value) {
            throw Refused(.badRequest, problem)
        }
    }

    /// Adds the member `attributes` of a body with this many addresses.
    mutating func add(_ json: JSONValue, addressCount: Int) throws(Refused) {
        guard let entries = json.array else {
            shared = try merged(json)
            return
        }
        guard entries.count == addressCount else {
            throw Refused(
                .unprocessable,
                "`attributes` has \(entries.count) entries for \(addressCount) addresses."
            )
        }
        for entry in entries { each.append(try merged(entry)) }
    }

    /// Adds the attributes of a mail header, which has `name=value` pairs between semicolons.
    mutating func add(header: [UInt8]) throws(Refused) {
        func trimmed(_ text: ArraySlice<UInt8>) -> [UInt8] {
            let isBlank: (UInt8) -> Bool = { $0 == 0x20 || $0 == 0x09 }
            return Array(text.drop(while: isBlank).reversed().drop(while: isBlank).reversed())
        }
        for pair in header.split(separator: UInt8(ascii: ";")) where !trimmed(pair).isEmpty {
            guard let sign = pair.firstIndex(of: UInt8(ascii: "=")) else {
                throw Refused(.badRequest, "Write pairs such as `country=DE; plan=pro`.")
            }
            try add(name: trimmed(pair[..<sign]), value: trimmed(pair[(sign + 1)...]))
        }
    }

    private func merged(_ json: JSONValue) throws(Refused) -> CheckAttributes {
        guard json.members != nil || json.isNull else {
            throw Refused(
                .badRequest,
                "`attributes` must be an object, or a list with an object for each address."
            )
        }
        var all: CheckAttributes = shared
        for member in json.members ?? [] {
            guard let text = member.value.isNull ? "" : member.value.string else {
                throw Refused(.unprocessable, "An attribute's value must be a string or null.")
            }
            if let problem = all.admit(name: Array(member.name.utf8), value: Array(text.utf8)) {
                throw Refused(.unprocessable, problem)
            }
        }
        return all
    }
}
