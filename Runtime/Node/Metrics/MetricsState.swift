// The numbers of what functions keep; all of them 0 while none keeps anything.

import Cluster

/// Written by the thread that decides, read anywhere.
final class StateMetrics: Sendable {
    let bytes = Gauge()
    let limitBytes = Gauge()
    let records = Gauge()
    let unwritten = Gauge()
    /// Nodes whose counts are of a time to come.
    let ahead = Gauge()
    /// Bytes of the frames that links took.
    let sentBytes = Gauge()
    let malformed = Counter()
    private let verdicts = InlineArray<5, Counter> { _ in Counter() }

    /// Counts answers.
    func count(_ answers: [StateVerdict]) {
        for answer in answers { verdicts[answer.rawValue].add() }
    }

    /// Nothing is kept any more.
    func rest() { for gauge in [bytes, records, unwritten, ahead] { gauge.set(0) } }

    fileprivate func total(_ verdict: StateVerdict) -> UInt64 { verdicts[verdict.rawValue].total }
}

extension MetricsPage {
    /// Writes them all.
    mutating func state(_ state: StateMetrics) {
        gauge(.keptBytes, state.bytes)
        gauge(.keptLimit, state.limitBytes)
        gauge(.keptRecords, state.records)
        gauge(.keptUnwritten, state.unwritten)
        head(.keptSent, "counter")
        sample(.keptSent, "\(state.sentBytes.now)")
        head(.counted, "counter")
        for verdict in StateVerdict.allCases {
            sample(.counted, labels: "outcome=\"\(verdict)\"", "\(state.total(verdict))")
        }
        sum(.keptMalformed, "counter", [state.malformed.total])
        gauge(.keptAhead, state.ahead)
    }
}
