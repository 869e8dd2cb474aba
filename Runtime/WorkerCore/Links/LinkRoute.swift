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
        guard addresses.count > Limits.linksPerTurnCount else {
            answer.links(try LinkMaker(worker, tenant, scope, tag: tag).links(addresses[...], refs))
            return .answered
        }
        guard jobs.hasRoom(for: tenant.id, into: &answer) else { return .answered }
        jobs[exchange] = LinksJob(exchange, addresses, refs, tag, of: tenant.id, scope)
        return .later
    }
}

extension WorkerContext {
    /// Makes a tenant's links and headers, under its own domains if it has any.
    package func listUnsubscribe(of tenant: KnownTenant) -> ListUnsubscribe {
        tenant.settings.domains?.headers(over: config.listUnsubscribe) ?? config.listUnsubscribe
    }
}

extension LinkMaker {
    /// What each address gets; the slice's indices are those of the request.
    fileprivate func links(
        _ addresses: ArraySlice<String>,
        _ refs: [[UInt8]]?
    ) throws -> [UnsubscribeLink] {
        try zip(addresses.indices, addresses).map { index, address in
            let bytes = Array(address.utf8)
            guard let link = try link(for: bytes.span, ref: refs?[index] ?? []) else {
                throw Refused(.badRequest, "`addresses[\(index)]` is not an e-mail address.")
            }
            return link
        }
    }
}

/// More links than one turn makes.
private final class LinksJob: Job {
    let exchange: Exchange
    let tenant: TenantID
    var isWaiting = false
    var lastTurn: UInt64 = 0
    private let addresses: [String]
    private let refs: [[UInt8]]?
    private let tag: TagHash
    private let scope: Scope
    private var made: [UnsubscribeLink] = []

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
        made.reserveCapacity(addresses.count)
    }

    func step(on worker: WorkerContext) -> Bool {
        do {
            guard let tenant = worker.catalog.tenant(tenant), !tenant.isDeleted else {
                throw Refused(.unauthorized, "The tenant was deleted.")
            }
            let piece = addresses[made.count...].prefix(Limits.linksPerTurnCount)
            made += try LinkMaker(worker, tenant, scope, tag: tag).links(piece, refs)
            guard made.count == addresses.count else { return false }
            worker.completeHTTP(exchange) { $0.links(self.made) }
        } catch let refused as Refused {
            worker.completeHTTP(exchange) { $0.refuse(refused) }
        } catch {
            worker.completeHTTP(exchange) {
                $0.unavailable("This node could not create the links.")
            }
        }
        return true
    }
}

extension HTTPAnswer {
    fileprivate mutating func links(_ made: [UnsubscribeLink]) {
        json { json in
            json.beginObject()
            json.key("links")
            json.beginArray()
            for link in made {
                let token: [UInt8] = link.token
                json.beginObject()
                json.key("token")
                json.string(token.span)
                json.members(of: link)
                json.endObject()
            }
            json.endArray()
            json.endObject()
        }
    }
}
