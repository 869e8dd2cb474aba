// What one tenant may take of a loop, so that there is always some left for the others.
//
//     places   the half rule of `TenantPlaces`
//     turns    each tenant's long answers do one piece a turn, all of them together, and its lists
//              read their part of a turn's rows
//
// So a tenant with sixteen imports is served like one with a single import. What others do not use
// is lost for a turn alone: the loop does not sleep while somebody has work.

package import Suppression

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
