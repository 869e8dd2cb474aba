// People who press the page's button and then take it back, among all who opt out by other doors.
//
//     press ──► answered, with an undo where the Core offers one ──► some press that, here or
//               elsewhere, soon or late
//
// The ledger knows every opt-out of the person. What an undo covers, besides the click that it
// names, is a promise broken: whoever said the rest was told yes, or may still be.

import Suppression

@testable import Cluster

/// An undo that somebody will press once the click is answered.
struct Undoing {
    let key: MarkKey
    /// Milliseconds between the answer and the button.
    let afterMillis: UInt64
    /// The node that it comes to; nil for the one that took the click.
    let node: Int?
}

extension World {
    /// Presses the page's button for good or, now and then, for a while.
    func click(_ shell: Shell, _ key: MarkKey, _ number: Int) {
        var dice = Dice(seed: seed, .undo, number)
        let seconds = shell.instant(now).wallMillis / 1_000
        // Far beyond the end of the run and every jump of a clock.
        let end = dice.thousandths(300) ? seconds + dice.within(1...3) * 10_000_000 : 0
        let draft = Draft.stated(key, source: .page, expiresSeconds: end)
        let (standing, isOffered) = shell.planPage(draft, reading: [key], nowSeconds: seconds)
        if isOffered, dice.thousandths(700) {
            shell.undoings[Ticket(raw: nextTicket)] = Undoing(
                key: key,
                afterMillis: dice.one(of: [1, 20, 200, 900]),
                node: dice.thousandths(300) ? dice.below(shells.count) : nil
            )
        } else if !isOffered {
            reach(.undoWithheld)
        }
        request(shell, [draft], .available, standing: standing)
    }

    /// The page is there; its undo will be pressed.
    func answered(_ ticket: Ticket, _ dots: DotRange, _ shell: Shell) {
        guard let undoing = shell.undoings.removeValue(forKey: ticket) else { return }
        let node = undoing.node ?? shell.index
        timeline.at(
            now + undoing.afterMillis * millisecond,
            .undo(node, undoing.key, dots.dot(0))
        )
    }

    /// The undo's button.
    func undo(_ shell: Shell, _ key: MarkKey, _ dot: Dot) {
        guard !isHealing, shell.isUp, now >= shell.pausedUntil else { return }
        reach(.undone)
        ledger.undoes(key, dot)
        request(shell, [.consent(key, covers: [dot], evidence: [2])], .strict)
    }
}

extension Ledger {
    /// Somebody takes back the click that this dot is.
    mutating func undoes(_ key: MarkKey, _ dot: Dot) {
        for older in standing(before: dot, of: key) {
            fail("undo: \(dot) of \(key) takes back \(older.dot) as well")
        }
        consents(key, [dot])
    }

    /// A suppression that ends was minted: it takes the place of its origin's earlier ones.
    mutating func ends(_ key: MarkKey, _ suppression: SuppressingDot) {
        guard suppression.expiresSeconds > 0 else { return }
        for older in standing(before: suppression.dot, of: key)
        where End.of(older) > suppression.expiresSeconds {
            fail("ends: \(suppression.dot) of \(key) ends sooner than \(older.dot)")
        }
    }
}
