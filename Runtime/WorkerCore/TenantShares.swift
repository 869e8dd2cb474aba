// What one tenant may take of a loop, so that there is always some left for the others.
//
//     places   a tenant may take one more only while more are free than it has already:
//              alone it gets half of them, the next tenant half of the rest, and so on
//     turns    each tenant's long answers do one piece a turn, all of them together, and its lists
//              read their part of a turn's rows
//
// So a tenant with sixteen imports is served like one with a single import. What others do not use
// is lost for a turn alone: the loop does not sleep while somebody has work.

package import Suppression

/// Places for long work on one loop.
package struct TenantPlaces {
    /// How many there are.
    let count: Int

    package init(count: Int) {
        self.count = count
    }

    /// Whether a tenant may have one more; `takers` has a tenant for each place that is taken.
    package func hasRoom<Party: Equatable>(for tenant: Party, takers: [Party]) -> Bool {
        takers.count { $0 == tenant } < count - takers.count
    }
}

/// Long work that is done piece by piece.
package protocol TakesTurns: AnyObject {
    /// Whose it is.
    var tenant: TenantID { get }
    /// True while it waits for its reader, or for the state.
    var isWaiting: Bool { get }
    /// The turn in which it did something last.
    var lastTurn: UInt64 { get set }
}

/// Who does a piece in a turn: for each tenant the one that has waited longest.
func chosen(from all: some Sequence<any TakesTurns>) -> [any TakesTurns] {
    var chosen: [TenantID: any TakesTurns] = [:]
    for one in all where !one.isWaiting {
        if let other = chosen[one.tenant], other.lastTurn <= one.lastTurn { continue }
        chosen[one.tenant] = one
    }
    return Array(chosen.values)
}
