// `GET /v1/report?address=`: all that this node keeps of a person, signed.
//
// One statement answers a regulator, a person who asks what is stored, and, once it says `erased`,
// one who asked to be forgotten. It waits until the state has all that came before the question,
// and names every node that keeps marks, so that a reader sees whose statement is missing.

import Cluster
import EventLoop
package import NodeAPI
import NodeCatalog
import NodeConfig
package import NodeShared
package import Servers
import Storage
import Suppression
package import Wire
package import WorkerCore

extension RecordRoutes {
    package func report(
        _ call: Call,
        by asker: RecognisedKey,
        _ exchange: Exchange,
        state: StateDoor,
        into answer: inout HTTPAnswer
    ) throws -> Disposition {
        try call.refuseRepeated("address")
        guard let address = call.parameter("address") else {
            throw Refused(.badRequest, "Pass ?address=ADDRESS.")
        }
        guard let recipient = worker.recipient(address.span, asker.tenant) else {
            throw Refused(.badRequest, "`address` is not an e-mail address.", code: .invalidAddress)
        }
        let job = ReportJob(
            exchange,
            Person(tenant: asker.tenant.id, recipient: recipient),
            address: address,
            proves: asker.key.scopes.contains(.consent),
            state: state
        )
        return jobs.begin(job, into: &answer)
    }
}

/// A report that waits for the state.
package final class ReportJob: StateJob {
    /// Who keeps marks; said just ahead of `through`.
    package var nodes: [String] = []
    private let person: Person
    private let address: [UInt8]
    private let proves: Bool
    private let state: StateDoor
    /// Set once the state thread has been asked for `cappedCount`.
    private var countDeadline: Deadline?
    private var cappedCount: Int?

    init(_ exchange: Exchange, _ person: Person, address: [UInt8], proves: Bool, state: StateDoor) {
        self.state = state
        self.person = person
        self.address = address
        self.proves = proves
        super.init(exchange, person.tenant)
    }

    /// Takes the number of messages that count towards a frequency cap.
    package func take(cappedCount count: Int) {
        cappedCount = count
        isWaiting = false
    }

    override func isForgotten(at now: RunningTime) -> Bool {
        guard let countDeadline else { return super.isForgotten(at: now) }
        return cappedCount == nil && countDeadline.hasPassed(at: now)
    }

    override func read(_ tenant: KnownTenant, on worker: WorkerContext) throws -> Bool {
        if countDeadline == nil {
            countDeadline = Deadline(
                after: NodeShared.Limits.answerDeadlineNanos,
                from: worker.now().running
            )
            let caller = Caller(door: .http, exchange: exchange)
            // The thread runs only while a function counts.
            if !state.post(.count(loop: worker.index, caller, person)) { cappedCount = 0 }
        }
        guard let cappedCount else {
            isWaiting = true
            return false
        }
        let now = worker.now()
        let seconds = now.wallMillis / 1_000
        var marks: [(key: MarkKey, mark: Mark?)] = []
        try worker.view.forEachMark(of: person) { marks.append(($0, $1)) }
        var refs: [MarkKey: [UInt8]] = [:]
        for (key, _) in marks { refs[key] = tenant.text(of: try worker.view.ref(of: key), key) }
        var active: Set<MarkKey> = []
        for (key, mark) in marks
        where try worker.view.isActiveException(key, mark, atSeconds: seconds) {
            active.insert(key)
        }
        let subject = try worker.subject(address: address, tenant)
        let history = try HistoryRoute(worker: worker).history(of: subject, tenant, proves: proves)
        let isErased = try worker.view.isErased(person)
        let hasAddress: Bool = try worker.view.ref(of: person.addressKey) != nil
        let isFresh = worker.view.mayAllow(now)
        let signer = try StatementSigner(worker.catalog, node: worker.config.name)
        let statement = signer.states("report") { json in
            json.subject(person.recipient, of: tenant)
            json.field("address", String(decoding: address, as: UTF8.self))
            json.nodes("nodes", nodes)
            json.field("fresh", isFresh)
            json.field("erased", isErased)
            json.field("evidence_shown", proves)
            if hasAddress { json.field("address_stored", true) }
            if cappedCount > 0 { json.field("capped_messages", cappedCount) }
            json.key("marks")
            json.beginArray()
            for (key, mark) in marks {
                json.beginObject()
                json.stated(key, mark, tenant, at: seconds)
                json.field("suppressed", mark?.isSuppressed(atSeconds: seconds) ?? true)
                if key.reason.isException { json.field("active", active.contains(key)) }
                if let ref = refs[key] { json.field("ref", String(decoding: ref, as: UTF8.self)) }
                json.endObject()
            }
            json.endArray()
            history(&json)
        }
        worker.completeHTTP(exchange) { answer in
            answer.json { json in
                json.beginObject()
                json.field("statement", statement)
                json.endObject()
            }
        }
        return true
    }
}
