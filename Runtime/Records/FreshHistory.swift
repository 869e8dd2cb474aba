// `GET /v1/history?fresh=true`: a history with every write that was durable at the request.
//
// Provider repair deletes entries because of this answer. Unlike an export, it is therefore never
// served by a node that is stale or waits for `quell recover accept`.

import Cluster
package import NodeAPI
import NodeCatalog
import NodeShared
package import Servers
import Suppression
package import Wire
package import WorkerCore

/// Waits for the voters' confirmation, and then responds with the history.
final class FreshHistoryJob: StateJob {
    private lazy var wait: LeaseWait = LeaseWait(askedNanos: askedNanos)
    private var hasAskedAgain: Bool = false
    private let subject: RecordSubject
    private let asker: RecognisedKey

    init(_ exchange: Exchange, _ subject: RecordSubject, by asker: RecognisedKey) {
        self.subject = subject
        self.asker = asker
        super.init(exchange, asker.tenant.id)
    }

    override func lookAgain() { isWaiting = false }

    override func isForgotten(at now: RunningTime) -> Bool { false }

    override func step(on worker: WorkerContext) -> Bool {
        let now: Instant = worker.now()
        var outcome: LeaseWait.Outcome = wait.step(worker.view.lease, now: now.running)
        // A pause or a clock step may have aged the lease on its way.
        if outcome == .current, !worker.view.mayAllow(now), !hasAskedAgain {
            hasAskedAgain = true
            wait = LeaseWait(askedNanos: now.bootNanos)
            outcome = .waiting
        }
        isWaiting = outcome == .waiting
        if isWaiting { return false }
        guard outcome == .current, worker.view.mayAllow(now) else {
            let why: String =
                worker.unready(worker.readiness)?.words
                ?? "no majority of the voters responds"
            worker.completeHTTP(exchange) {
                $0.unavailable(
                    "This node cannot confirm that it is up to date (\(why)). Use another node."
                )
            }
            return true
        }
        worker.completeHTTP(exchange) { answer in
            do {
                try HistoryRoute(worker: worker)
                    .respond(about: self.subject, to: self.asker, isFresh: true, into: &answer)
            } catch { answer.unavailable("This node cannot read its records.") }
        }
        return true
    }
}

extension RecordRoutes {
    package func history(
        _ call: Call,
        by asker: RecognisedKey,
        _ exchange: Exchange,
        into answer: inout HTTPAnswer
    ) throws -> Disposition {
        switch call.parameter("fresh").map({ String(decoding: $0, as: UTF8.self) }) {
        case nil, "false":
            try HistoryRoute(worker: worker).history(call, by: asker, into: &answer)
            return .answered
        case "true":
            let subject: RecordSubject = try worker.subject(in: call, asker.tenant)
            guard jobs.hasRoom(for: asker.tenant.id, into: &answer) else { return .answered }
            jobs[exchange] = FreshHistoryJob(exchange, subject, by: asker)
            return .later
        default: throw Refused(.badRequest, "`fresh` must be true or false.")
        }
    }
}
