// `quell undo --all-tenants`: removes the hard bounces of one mailbox outage from every tenant.

import Client
import CommandSupport
import Foundation
import Synchronization
import Wire

final class AllTenantsUndo: Sendable {
    /// Requests at once; each takes one of the node's 64 places for long responses.
    private static let requestsCount: Int = 8

    private let domain: String
    private let from: String
    private let to: String
    private let applies: Bool
    private let waiting: Mutex<[String]> = Mutex([])
    private let results: Mutex<[String: Result<Undone, Failure>]> = Mutex([:])

    init(_ domain: String, from: String, to: String, applies: Bool) {
        self.domain = domain
        self.from = from
        self.to = to
        self.applies = applies
    }

    func run(on nodes: Endpoints, _ limits: ClientLimits, asJSON: Bool) throws(Failure) {
        let tenants: [TenantRow] = try nodes.call { client throws(ClientError) in
            try client.tenants().rows
        }
        // A tenant that is restored later must not bring its wrong bounces back.
        let names: [String] = tenants.filter { !$0.isDeleted || $0.isRestorable }.map(\.name)
        waiting.withLock { $0 = names }
        let finished: DispatchSemaphore = DispatchSemaphore(value: 0)
        for _ in 0..<AllTenantsUndo.requestsCount {
            Thread.detachNewThread { [self] in
                while let name = waiting.withLock({ $0.popLast() }) { undo(name, nodes, limits) }
                finished.signal()
            }
        }
        for _ in 0..<AllTenantsUndo.requestsCount { finished.wait() }

        var done: [(tenant: String, counts: Undone)] = []
        var failed: [(tenant: String, cause: Failure)] = []
        for (name, result) in results.withLock({ $0 }).sorted(by: { $0.key < $1.key }) {
            switch result {
            case .success(let counts): done.append((name, counts))
            case .failure(let cause): failed.append((name, cause))
            }
        }
        // A wrong argument or key is the same error for every tenant.
        if done.isEmpty, let cause = failed.first?.cause,
            cause.code == .usage || cause.code == .notPermitted
        {
            throw cause
        }
        done.removeAll { $0.counts.matched + $0.counts.kept + $0.counts.outside == 0 }
        if asJSON { printJSON(done, failed: failed.map(\.tenant)) } else { printTable(done) }
        for (tenant, cause) in failed { note("failed for the tenant \(tenant): \(cause)") }
        guard failed.isEmpty else {
            let count: String = Terminal.count(failed.count, "tenant")
            throw Failure(
                .unknown,
                "the undo is incomplete for \(count); repeat it with --from \(from) --to \(to)"
            )
        }
        if done.allSatisfy({ $0.counts.matched == 0 }) { finish(.no) }
    }

    private func undo(_ tenant: String, _ nodes: Endpoints, _ limits: ClientLimits) {
        let result: Result<Undone, Failure> = Result { () throws(Failure) -> Undone in
            try nodes.call(limits: limits) { client throws(ClientError) in
                try client.undo(
                    reason: "hard_bounce",
                    domain: domain,
                    from: from,
                    to: to,
                    applies: applies,
                    tenant: tenant
                )
            }
        }
        results.withLock { $0[tenant] = result }
    }

    private func printTable(_ done: [(tenant: String, counts: Undone)]) {
        var table: Table = Table(["Tenant", "Hard bounces", "On probation", "Kept", "Outside"])
        for (tenant, one) in done {
            let counts: [Int64] = [one.hardBounces, one.onProbation, one.kept, one.outside]
            table.add([tenant] + counts.map { "\($0)" })
        }
        if !done.isEmpty { table.write() }
        let total: Int64 = done.reduce(0) { $0 + $1.counts.matched }
        let bounces: String = Terminal.count(total, "bounce")
        let advice: String = total > 0 ? "; pass --apply to remove them" : ""
        note(applies ? "removed \(bounces)" : "\(bounces) would be removed\(advice)")
    }

    private func printJSON(_ done: [(tenant: String, counts: Undone)], failed: [String]) {
        let rows: [JSONValue] = done.map { (tenant: String, one: Undone) -> JSONValue in
            JSONValue(members: [
                ("tenant", .string(tenant)), ("operation", .maybe(one.operation)),
                ("hard_bounces", .count(one.hardBounces)),
                ("on_probation", .count(one.onProbation)), ("kept", .count(one.kept)),
                ("outside", .count(one.outside)),
            ])
        }
        print(
            JSONValue(members: [
                ("applied", .bool(applies)), ("tenants", .array(rows)), ("failed", .texts(failed)),
            ]).text
        )
    }
}

extension Undone {
    fileprivate var matched: Int64 { hardBounces + onProbation }
}
