// Reasons in the words of services, and the answers of mail servers.

import Suppression
import Testing

@testable import Lists

@Suite struct CellReasonTests {
    private func reason(_ cell: String) -> Reason? {
        if case .reason(let reason) = ReasonCell.read(cell.utf8.span) { return reason }
        return nil
    }

    @Test(
        "one word in any spelling is one reason",
        arguments: [
            "Hard Bounce", "hard-bounce", "HardBounce", "HARD_BOUNCE", " hard_bounce\u{a0}",
            "ｈａｒｄ bounce",
        ]
    )
    func spelling(word: String) { #expect(reason(word) == .hardBounce) }

    @Test("every word of ours is its own reason")
    func ours() {
        for known in Reason.known {
            #expect(known.name.flatMap(reason) == known)
        }
    }

    @Test(
        "words of services",
        arguments: [
            ("BOUNCE", Reason.hardBounce), ("COMPLAINT", .complaint), ("SpamComplaint", .complaint),
            ("ManualSuppression", .unsubscribe), ("unsub", .unsubscribe), ("NORMAL", .unsubscribe),
            ("Unsubscribed", .unsubscribe), ("opt-out", .unsubscribe), ("spam", .complaint),
            ("abuse", .complaint), ("invalid", .hardBounce), ("Soft Bounce", .softBounce),
            ("GDPR", .erasure), ("blocked", .imported), ("Désabonné", .unsubscribe),
            ("De\u{301}sabonne\u{301}", .unsubscribe), ("Postfach voll", .softBounce),
            ("ungültig", .hardBounce), ("Zgłoszenie spamu", .complaint),
            ("Disiscritto", .unsubscribe), ("baja", .unsubscribe), ("Uitgeschreven", .unsubscribe),
            ("reclamação", .complaint),
        ]
    )
    func services(word: String, expected: Reason) { #expect(reason(word) == expected) }

    @Test(
        "answers of mail servers: a dead mailbox",
        arguments: [
            "550 5.1.1 no such user", "5.1.1 no such user", "5.1.1",
            "550-5.1.1 The email account that you tried to reach does not exist.",
            "smtp; 550 5.1.1 <a@example.org>: Recipient address rejected: User unknown",
            "host mx.example.org[192.0.2.1] said: 550 5.1.10 RESOLVER.ADR.RecipientNotFound",
            "553 sorry, no mailbox here by that name",
        ]
    )
    func dead(answer: String) { #expect(reason(answer) == .hardBounce) }

    @Test(
        "answers of mail servers: refused for now",
        arguments: [
            "552 5.2.2 mailbox full", "5.2.2", "421 4.3.2 try later", "450 4.2.1 busy", "4.4.1",
            "452 4.2.2 over quota", "550 mailbox is full", "550 5.2.1 account disabled",
            "451 5.1.1 greylisted", "550 5.0.0 quota exceeded",
        ]
    )
    func refusedForNow(answer: String) { #expect(reason(answer) == .softBounce) }

    @Test(
        "a block by policy is no dead mailbox",
        arguments: [
            "550 5.7.1 blocked by policy", "554 5.7.1 Service unavailable; client blocked",
            "550 message rejected as spam", "5.7.26", "554 transaction failed",
            "550 5.7.515 Access denied", "550 5.7.1 unable to relay: sender unknown",
            "550", "550 mailbox gone", "421 try later", "552 Requested action aborted",
            "550 4.4.7 expired",
        ]
    )
    func policy(answer: String) { #expect(reason(answer) == .imported) }

    @Test(
        "free text is no reason",
        arguments: [
            "No longer interested", "500 people left", "4 of 5", "I moved on 5.1.2024", "1.5.1.1",
            "see 192.5.1.1", "bouncer", "?!", String(repeating: "unsubscribe", count: 40),
        ]
    )
    func text(cell: String) {
        let expected: ReasonReading = cell == "?!" ? .none : .unreadable
        #expect(ReasonCell.read(cell.utf8.span) == expected)
    }

    @Test("an empty cell gives none", arguments: ["", "  ", "\u{a0}", "-", "NULL", "n/a", "\\N"])
    func empty(cell: String) { #expect(ReasonCell.read(cell.utf8.span) == .none) }
}
