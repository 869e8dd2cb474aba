// What the milter sends at the end of a message: any changes, and then one decision.
//
//     m  delete a header field     h  add one     e  change the sender     b  a chunk of new body
//     c  continue                  d  discard     y  an SMTP reply of our own

/// Changes to an accepted message.
package struct MessageEdits: Sendable {
    /// The fields to delete: the name, and which field of that name it is, counted from 1.
    private(set) var deleted: [(name: String, number: Int)] = []
    var added: [(name: String, value: String)] = []
    var sender: String?
    var body: [UInt8]?

    /// No changes.
    package init() {}

    /// Bytes of the new body; 0 if the body stays.
    package var bodyBytes: Int { body?.count ?? 0 }

    /// Deletes each field whose lower-case name matches.
    mutating func delete(from fields: [HeaderField], where matches: (String) -> Bool) {
        var counts: [String: Int] = [:]
        for field in fields where matches(field.name) {
            counts[field.name, default: 0] += 1
            deleted.append((field.name, counts[field.name, default: 0]))
        }
    }
}

/// The response to one message.
package enum MilterResponse: Sendable {
    /// Deliver the message with these changes.
    case accept(MessageEdits)
    /// Tell the SMTP client that the message was accepted, and do not deliver it.
    case discard
    /// Keep the message in the queue.
    case retry(String)
    /// Return the message to its sender, because the recipient is malformed.
    case reject(String)
    /// Return the message to its sender, because a rule has denied it.
    case deny(String)

    /// Appends the packets.
    package func write(into output: inout [UInt8]) {
        switch self {
        case .discard: output.appendPacket("d")
        case .retry(let text): output.appendPacket("y", Self.reply("451 4.3.0", text)[...])
        case .reject(let text): output.appendPacket("y", Self.reply("553 5.1.3", text)[...])
        case .deny(let text): output.appendPacket("y", Self.reply("550 5.7.1", text)[...])
        case .accept(let edits):
            // Last first, so that a deletion does not renumber the fields that are still to go.
            for (name, number) in edits.deleted.reversed() {
                output.appendPacket("m", (UInt32(number).networkBytes + "\(name)\0\0".utf8)[...])
            }
            for (name, value) in edits.added {
                output.appendPacket("h", ArraySlice("\(name)\0\(value)\0".utf8))
            }
            if let sender = edits.sender {
                output.appendPacket("e", ArraySlice("<\(sender)>\0".utf8))
            }
            var rest: ArraySlice<UInt8> = (edits.body ?? [])[...]
            while !rest.isEmpty {
                output.appendPacket("b", rest.prefix(Limits.chunkBytes))
                rest = rest.dropFirst(Limits.chunkBytes)
            }
            output.appendPacket("c")
        }
    }

    /// One line of printable ASCII; the mail server reads `%` as the start of a format.
    private static func reply(_ code: String, _ text: String) -> [UInt8] {
        let printable: [UInt8] = text.utf8.prefix(Limits.replyBytes).map {
            $0 < 0x20 || $0 > 0x7e || $0 == UInt8(ascii: "%") ? UInt8(ascii: "?") : $0
        }
        return Array("\(code) ".utf8) + printable + [0]
    }
}

extension UInt32 {
    var networkBytes: [UInt8] { [24, 16, 8, 0].map { UInt8(truncatingIfNeeded: self >> $0) } }
}

extension [UInt8] {
    mutating func appendPacket(_ command: Unicode.Scalar, _ arguments: ArraySlice<UInt8> = []) {
        self += UInt32(arguments.count + 1).networkBytes
        append(UInt8(ascii: command))
        self += arguments
    }
}
