// POST /v1/people: the digest of each address, as the feed of changes and an export name people.
//
// Addresses are not kept, so a sender that follows changes finds its people by what this says,
// once, when it adds them. What is no address is null, in its place: one of a million must not stop
// the others. For a tenant with domain rules, `also` lists each address's other hashes.
// `class` tells an audit what a stream carries, also after the stream or topic was deleted.

import Cluster
import EventLoop
package import NodeAPI
package import NodeCatalog
import NodeShared
package import Servers
import Suppression
package import Wire

extension AddressRoutes {
    package func people(
        _ call: Call,
        of tenant: KnownTenant,
        _ exchange: Exchange,
        into answer: inout HTTPAnswer
    ) throws -> Disposition {
        let body: JSONValue = try call.json()
        let addresses = try body.addresses()
        let topic: [UInt8] = Array((try body.optional("topic") ?? "*").utf8)
        let streamClass: StreamClass? = try body.optional("stream").flatMap { name in
            let stream: [UInt8] = Array(name.utf8)
            return try? tenant.recordPlace(stream: stream.span, topic: topic.span).streamClass
        }
        guard addresses.count > NodeShared.Limits.checksPerTurnCount else {
            answer.people(worker.digests(of: addresses[...], tenant), streamClass)
            return .answered
        }
        guard jobs.hasRoom(for: tenant.id, into: &answer) else { return .answered }
        let caller: Caller = Caller(door: call.door, exchange: exchange)
        jobs[exchange] = PeopleJob(caller, addresses, streamClass, of: tenant.id)
        return .later
    }
}

/// The hash of an address, and that of its domain if the tenant has domain rules.
private typealias Hashes = (own: Recipient, domain: Recipient?)

extension WorkerContext {
    fileprivate func digests(
        of addresses: ArraySlice<String>,
        _ tenant: KnownTenant
    ) -> [Hashes?] {
        addresses.map { address in
            let bytes = Array(address.utf8)
            return query(bytes.span, tenant, at: (.tenant, .marketing)).map {
                ($0.person.recipient, $0.ofDomain?.person.recipient)
            }
        }
    }
}

/// More people than one turn digests.
private final class PeopleJob: Job {
    private let caller: Caller
    var exchange: Exchange { caller.exchange }
    let tenant: TenantID
    var isWaiting = false
    var lastTurn: UInt64 = 0
    private let addresses: [String]
    private var people: [Hashes?] = []
    private let streamClass: StreamClass?

    init(
        _ caller: Caller,
        _ addresses: [String],
        _ streamClass: StreamClass?,
        of tenant: TenantID
    ) {
        self.streamClass = streamClass
        self.caller = caller
        self.addresses = addresses
        self.tenant = tenant
        people.reserveCapacity(addresses.count)
    }

    func step(on worker: WorkerContext) -> Bool {
        guard let tenant = worker.catalog.tenant(tenant), !tenant.isDeleted || caller.door == .admin
        else {
            worker.respond(to: caller) {
                $0.problem(.unauthorized, detail: "The tenant was deleted.")
            }
            return true
        }
        let piece = addresses[people.count...].prefix(NodeShared.Limits.checksPerTurnCount)
        people += worker.digests(of: piece, tenant)
        guard people.count == addresses.count else { return false }
        worker.respond(to: caller) { $0.people(self.people, self.streamClass) }
        return true
    }
}

extension HTTPAnswer {
    fileprivate mutating func people(_ people: [Hashes?], _ streamClass: StreamClass?) {
        json { json in
            json.beginObject()
            json.key("people")
            json.beginArray()
            for person in people {
                if let person = person?.own {
                    json.hex(high: person.high, low: person.low)
                } else {
                    json.null()
                }
            }
            json.endArray()
            if people.contains(where: { $0?.domain != nil }) {
                json.key("also")
                json.beginArray()
                for person in people {
                    json.beginArray()
                    if let hash = person?.domain {
                        json.hex(high: hash.high, low: hash.low)
                    }
                    json.endArray()
                }
                json.endArray()
            }
            if let streamClass { json.field("class", streamClass.name) }
            json.endObject()
        }
    }
}
