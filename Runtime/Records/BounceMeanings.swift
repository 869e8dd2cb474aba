// What a bounce's status code means, by RFC 3463, RFC 5321 and RFC 7505.
//
// A code without an entry, such as a mailbox provider's own, gets the meaning of its middle number.

import FunctionKit
import Suppression

extension BounceStatus {
    init?(stored bytes: [UInt8]) {
        guard bytes.count == 2 else { return nil }
        self.init(raw: UInt16(bytes[0]) << 8 | UInt16(bytes[1]))
    }

    /// The code as a mail server writes it.
    var code: String { raw < 1_000 ? "\(raw)" : "\(raw / 10_000).\(subject).\(raw % 1_000)" }

    /// Explains a bounce; Quell's finding comes first if the code alone suggests another one.
    ///
    /// Quell also reads the reply's wording: Yahoo reports a missing mailbox with 552.
    func meaning(storedAs reason: Reason) -> String {
        let isHard: Bool = reason == .hardBounce
        guard !fitsBothKinds, isHard != reportsInvalidAddress else { return standardMeaning }
        let finding: String =
            isHard ? "the mailbox or its domain does not exist" : "the failure may be temporary"
        return "\(finding); the code alone means: \(standardMeaning)"
    }

    /// The code says that the mailbox cannot be reached, and not for how long.
    private var fitsBothKinds: Bool {
        raw < 1_000 ? [550, 551, 553].contains(raw) : subject == 4 && raw % 1_000 == 4
    }

    private var reportsInvalidAddress: Bool {
        raw < 1_000
            ? [521, 556].contains(raw) : subject == 1 && [1, 2, 3, 6, 10].contains(raw % 1_000)
    }

    private var standardMeaning: String {
        guard raw >= 1_000 else { return meaningOfReply }
        return switch (subject, raw % 1_000) {
        case (1, 1): "the mailbox does not exist"
        case (1, 2): "the domain does not exist or accepts no mail"
        case (1, 3): "the address is malformed"
        case (1, 4): "the address is ambiguous"
        case (1, 6): "the mailbox has moved"
        case (1, 10): "the domain accepts no mail; at Microsoft 365, the mailbox does not exist"
        case (1, _): "a problem with an address"
        case (2, 1): "the mailbox is disabled"
        case (2, 2): "the mailbox is full"
        case (2, 3): "the message is too large for the mailbox"
        case (2, _): "a problem with the mailbox"
        case (3, 1): "the mail system is full"
        case (3, _): "a problem with the receiving mail system"
        case (4, 1): "the host does not respond; at Microsoft 365, the address was rejected"
        case (4, 4): "there is no route to the domain"
        case (4, 6): "the message is in a routing loop"
        case (4, 7): "delivery took too long"
        case (4, _): "a network or routing problem"
        case (5, _): "a protocol error"
        case (6, _): "a problem with the content"
        case (7, 1): "delivery is not permitted"
        case (7, _): "refused for security or by policy"
        default: "no cause given"
        }
    }

    private var subject: UInt16 { raw / 1_000 % 10 }

    private var meaningOfReply: String {
        switch raw {
        case 421: "the service is unavailable"
        case 450, 550: "the mailbox is unavailable"
        case 451: "an error in the receiving mail system"
        case 452, 552: "there is not enough storage"
        case 521, 556: "the host or domain accepts no mail"
        case 551: "the mailbox is not on this server"
        case 553: "the name of the mailbox is not allowed"
        case 554: "the transaction failed"
        default: "a protocol error"
        }
    }
}
