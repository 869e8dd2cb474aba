// Announces, lists and removes a tenant's forwarders to email providers.
//
//     POST /v1/changes/forwarder           `quell forward --service`, with its API key
//     GET, DELETE /v1/forwarders?tenant=   an admin; relayed from the admin listener

import Cluster
package import NodeAPI
package import NodeCatalog
import NodeShared
import Records
package import Servers
import Suppression
package import Wire
package import WorkerCore

/// The routes about one tenant's forwarders; each responds with the resulting list.
package struct ForwarderRoutes {
    /// Forwarders of one tenant; every webhook with a possible echo reads them all.
    private static let forwardersCount: Int = 1_000

    let worker: WorkerContext
    let writes: WriteQueue
    let tenant: KnownTenant

    package init(worker: WorkerContext, writes: WriteQueue, tenant: KnownTenant) {
        self.worker = worker
        self.writes = writes
        self.tenant = tenant
    }

    package func announce(_ call: Call, _ exchange: Exchange) throws {
        try worker.needMarks()
        let body: JSONValue = try call.json()
        let status: ForwarderStatus = try status(in: body)
        let word: String = try body.required("class")
        let classes: [StreamClass] = [.marketing, .transactional]
        guard let streamClass = classes.first(where: { $0.name == word }) else {
            throw Refused(.badRequest, "`class` must be marketing or transactional.")
        }
        let service: ProviderForwarder.Service = try service(named: body.required("service"))
        let scope: Scope = try tenant.recordScope(
            stream: Array(try body.required("stream").utf8),
            topic: Array((try body.optional("topic") ?? "*").utf8)
        )
        var forwarder = ProviderForwarder(service, scope: scope, streamClass)
        forwarder.id = try number("id", in: body)
        let report: [UInt8] = status.bytes(atMillis: worker.now().wallMillis)
        var values: [([UInt8], [UInt8])] = [(forwarder.statusName(of: tenant.id), report)]
        let known: [ProviderForwarder] = worker.catalog.forwarders(of: tenant.id)
        if !known.contains(forwarder) {
            guard known.count < Self.forwardersCount else {
                throw Refused(.badRequest, "The tenant has too many forwarders; remove some.")
            }
            values.append((ProviderForwarder.registerName(forwarder, of: tenant.id), [1]))
        }
        try write(values, call, exchange)
    }

    private func number(_ name: String, in body: JSONValue) throws -> UInt32 {
        guard let value = body[name] else { return 0 }
        guard let number = value.integer.flatMap({ UInt32(exactly: $0) }) else {
            throw Refused(.badRequest, "`\(name)` must be a number from 0 to \(UInt32.max).")
        }
        return number
    }

    private func status(in body: JSONValue) throws -> ForwarderStatus {
        var status: ForwarderStatus = ForwarderStatus()
        status.repairs = try body.flag("repair")
        status.isLagging = try body.flag("lagging")
        status.isOverdue = try body.flag("overdue")
        status.conflictsCount = try number("conflicts", in: body)
        status.waitingCount = try number("waiting", in: body)
        status.undeliveredCount = try number("undelivered", in: body)
        return status
    }

    package func remove(_ call: Call, _ exchange: Exchange) throws {
        let only: ProviderForwarder.Service? = try call.parameter("service").map {
            try service(named: String(decoding: $0, as: UTF8.self))
        }
        let id: String? = call.parameter("id").map { String(decoding: $0, as: UTF8.self) }
        var removed: [ProviderForwarder?] = [nil]
        for one in worker.catalog.forwarders(of: tenant.id) where only ?? one.service == one.service
        {
            if id == nil || id == String(one.id) { removed.append(one) }
        }
        guard id == nil || removed.count > 1 else {
            throw Refused(.notFound, "The tenant has no forwarder with this ID.")
        }
        let names: [[UInt8]] = removed.map { ProviderForwarder.registerName($0, of: tenant.id) }
        try write(names.map { ($0, []) }, call, exchange)
    }

    package func list(into answer: inout HTTPAnswer) {
        answer.json { json in
            json.beginObject()
            json.key("forwarders")
            json.beginArray()
            for forwarder in worker.catalog.forwarders(of: tenant.id) {
                guard let words = tenant.words(of: forwarder.scope) else { continue }
                json.beginObject()
                json.field("service", forwarder.service.rawValue)
                json.field("stream", String(decoding: words.stream, as: UTF8.self))
                json.field("topic", String(decoding: words.topic, as: UTF8.self))
                json.field("class", forwarder.streamClass.name)
                json.field("id", Int(forwarder.id))
                json.field("repair", worker.catalog.status(of: forwarder, tenant.id).repairs)
                json.endObject()
            }
            json.endArray()
            json.field("assumed", worker.catalog.assumesForwarder(of: tenant.id))
            json.endObject()
        }
    }

    private func service(named word: String) throws -> ProviderForwarder.Service {
        guard let service = ProviderForwarder.Service(rawValue: word) else {
            throw Refused(.badRequest, "`service` must be ses, sendgrid, mailgun or postmark.")
        }
        return service
    }

    private func write(
        _ values: [([UInt8], [UInt8])],
        _ call: Call,
        _ exchange: Exchange
    ) throws {
        let steps: [[Draft]] = values.map { name, value in
            let known: UInt64 = worker.catalog.registers[name]?.generation ?? 0
            // With the time, the later write also wins on a node that has missed the earlier one.
            let register = Register(
                name: name,
                generation: max(known + 1, worker.now().wallMillis),
                final: false,
                value: value,
                author: [],
                signature: []
            )
            return [.register(register)]
        }
        let caller = Caller(door: call.door, exchange: exchange)
        writes.send(steps: steps[...], caller: caller, by: nil) { outcome in
            worker.respond(to: caller) { answer in
                if case .refused(let refusal) = outcome { return refusal.write(into: &answer) }
                list(into: &answer)
            }
        }
    }
}
