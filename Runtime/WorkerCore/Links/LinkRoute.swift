// POST /v1/links: an unsubscribe link and the fields of the header for each address, in the order
// asked; each with what the sender calls the person, where it says so.

import Cluster
import EventLoop
package import NodeAPI
package import NodeCatalog
import NodeConfig
package import Servers
import Suppression
package import Token
package import Wire

/// The routes that turn addresses into links or recipient hashes, and store no address.
package struct AddressRoutes {
    let worker: WorkerContext
    let jobs: JobQueue

    package init(worker: WorkerContext, jobs: JobQueue) {
        self.worker = worker
        self.jobs = jobs
    }

    package func links(
        _ call: Call,
        of tenant: KnownTenant,
        _ exchange: Exchange,
        into answer: inout HTTPAnswer
    ) throws -> Disposition {
        let body = try call.json()
        let scope = try worker.resolveWide(
            tenant,
            stream: Array(try body.required("stream").utf8),
            topic: Array((try body.optional("topic") ?? "*").utf8)
        )
        let addresses = try body.addresses()
        let refs = try worker.refs(body, count: addresses.count)
        let tag: TagHash = try worker.accept(tagOf: body, of: tenant)
        let job = LinksJob(exchange, addresses, refs, tag, of: tenant.id, scope)
        guard addresses.count > Limits.linksPerTurnCount else {
            try job.addLinks(of: tenant, on: worker)
            job.write(into: &answer)
            return .answered
        }
        let bytes: Int = addresses.count * Limits.resultBytes
        guard jobs.hasRoom(for: tenant.id, bytes: bytes, exchange, into: &answer) else {
            return .answered
        }
        jobs[exchange] = job
        return .later
    }
}

extension WorkerContext {
    /// Makes a tenant's links and headers, under its own domains if it has any.
    package func listUnsubscribe(of tenant: KnownTenant) throws(Refused) -> ListUnsubscribe {
        let node: ListUnsubscribe = config.listUnsubscribe
        let links: ListUnsubscribe = tenant.settings.domains?.headers(over: node) ?? node
        guard !links.base.isEmpty else {
            // Not a 503, which clients take for an outage.
            throw Refused(
                .unprocessable,
                "Node \(config.name) creates no links: set `public_url` in its configuration."
            )
        }
        return links
    }

    /// Whether the allows of a stream get links; only transactional mail may leave without one.
    func makesLinks(of tenant: KnownTenant, for streamClass: StreamClass) throws(Refused) -> Bool {
        do throws(Refused) {
            _ = try listUnsubscribe(of: tenant)
            return true
        } catch {
            guard streamClass == .transactional else { throw error }
            return false
        }
    }
}

/// The links of one request, made piece by piece.
private final class LinksJob: Job {
    let exchange: Exchange
    let tenant: TenantID
    var isWaiting = false
    var lastTurn: UInt64 = 0
    private let addresses: [String]
    private let refs: [[UInt8]]?
    private let tag: TagHash
    private let scope: Scope
    private var body: [UInt8] = Array(#"{"links":["#.utf8)
    private var madeCount: Int = 0

    init(
        _ exchange: Exchange,
        _ addresses: [String],
        _ refs: [[UInt8]]?,
        _ tag: TagHash,
        of tenant: TenantID,
        _ scope: Scope
    ) {
        self.exchange = exchange
        self.addresses = addresses
        self.refs = refs
        self.tag = tag
        self.tenant = tenant
        self.scope = scope
    }

    func step(on worker: WorkerContext) -> Bool {
        do throws(Refused) {
            guard let tenant = worker.catalog.tenant(tenant), !tenant.isDeleted else {
                throw Refused(.unauthorized, "The tenant was deleted.")
            }
            try addLinks(of: tenant, on: worker)
            guard madeCount == addresses.count else { return false }
            worker.completeHTTP(exchange) { self.write(into: &$0) }
        } catch {
            worker.completeHTTP(exchange) { $0.refuse(error) }
        }
        return true
    }

    /// Makes the next piece.
    func addLinks(of tenant: KnownTenant, on worker: WorkerContext) throws(Refused) {
        var maker: LinkMaker = try LinkMaker(worker, tenant, scope, tag: tag)
        for at in addresses.indices[madeCount...].prefix(Limits.linksPerTurnCount) {
            let address: [UInt8] = Array(addresses[at].utf8)
            guard maker.make(for: address.span, ref: refs?[at] ?? []) else {
                throw Refused(
                    .badRequest,
                    "`addresses[\(at)]` is not an e-mail address.",
                    code: .invalidAddress
                )
            }
            if at > 0 { body.append(UInt8(ascii: ",")) }
            body.appendJSON { json in
                let token: [UInt8] = maker.fields.token
                json.beginObject()
                json.key("token")
                json.string(token.span)
                maker.writeMembers(into: &json)
                json.endObject()
            }
            madeCount += 1
        }
        body.reserve(after: madeCount, of: addresses.count)
    }

    func write(into answer: inout HTTPAnswer) {
        body += "]}".utf8
        answer.start(.ok)
        answer.send("application/json", taking: &body)
    }
}

extension [UInt8] {
    /// Reserves room for all results of a response, so that no later turn copies those before it.
    mutating func reserve(after writtenCount: Int, of totalCount: Int) {
        let expected: Int = Swift.min(count / writtenCount, Limits.resultBytes) * totalCount
        if expected > capacity { reserveCapacity(expected + expected / 4) }
    }
}
