// Finds the stream and topic that a function's effect names, and the records that follow from it.

import Cluster
import FunctionKit
import NodeCatalog
import Suppression
import WorkerCore

/// What is stored for each recipient of one effect.
struct EffectRecords {
    private(set) var all: [Resolved]
    /// The name that the tenant does not have; the scope is then wider, and inferred.
    private(set) var unknown: UnknownPlace?
    /// The scope is inferred, so its transactional stream continues.
    private(set) var sparesStream: Bool = false

    init(_ effect: AddressEffect, _ tenant: KnownTenant) {
        let fact: ReportedFact = ReportedFact(effect.reason)
        func scope(topic: [UInt8]) -> Scope? {
            try? tenant.recordPlace(stream: effect.stream.span, topic: topic.span).scope
        }
        let named: Scope? = effect.stream.isEmpty ? .tenant : scope(topic: effect.topic)
        let used: Scope = named ?? scope(topic: []) ?? .tenant
        let isInferred: Bool = effect.isInferred || named == nil
        let record: Resolved = tenant.resolve(fact, in: used, isInferred: isInferred)
        all = [record]
        if named == nil { unknown = used == .tenant ? .stream : .topic }
        guard isInferred, let stream = tenant.streams.first(where: { $0.id == used.stream }),
            fact == .left || fact == .staffBlock, !StreamKind.mayBeGuessed(tenant.kind(of: stream))
        else { return }
        sparesStream = true
        if tenant.kind(of: stream) == .transactional,
            let topic = scope(topic: effect.fallbackTopic),
            topic.topic != .any
        {
            all.append(tenant.resolve(fact, in: topic))
        }
    }
}
