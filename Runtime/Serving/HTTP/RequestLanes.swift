// Which queue a public HTTP request waits in under load, and how an overloaded function shows.
//
// Backlog.swift in Servers says how the queues share the worker thread.

import Cluster
import FunctionHost
import FunctionRoutes
import NodeAPI
import NodeCatalog
import Servers
import Suppression
import Token
import Wire
import WorkerCore

extension PublicService {
    func lane(head: borrowing RequestHead, bytes: Span<UInt8>) -> Lane {
        let path: Span<UInt8> = bytes.extracting(head.path.range)
        switch path.starts(with: "/v1/") ? nil : try? route(head, bytes) {
        case .optOut:
            let token: Span<UInt8> = path.extracting((link(at: path)?.base ?? 0)..<path.count)
            let tenant: KnownTenant? = LinkToken.tenant(of: token).flatMap(worker.catalog.tenant)
            return .link(of: tenant?.id.raw ?? 0)
        case .manage: return .link(of: 0)
        case .function:
            let name: [UInt8] = functionName(head, bytes)
            return worker.functions.serves(name) ? lane(of: name, head, bytes) : .request(of: 0)
        default: return .request(of: tenant(ofKey: head.bearer(in: bytes))?.id.raw ?? 0)
        }
    }

    private func lane(
        of name: [UInt8],
        _ head: borrowing RequestHead,
        _ bytes: Span<UInt8>
    ) -> Lane {
        let function: UInt64 = SipHash.checksum.hash(name.span)
        let key: [UInt8]? = functions.keyText(worker.functions.proofs(name), head, bytes)
        let known: KnownTenant? =
            worker.functions.callerTenant(name).flatMap {
                worker.catalog.tenant(named: Array($0.utf8))
            } ?? tenant(ofKey: key)
        if let known { return .call(of: function, by: known.id.raw) }
        // Verifying a signature is part of the call, so its tenant is only a claim here.
        guard worker.functions.stages(name) else { return .call(of: function, claiming: 0) }
        var bodiless: RequestHead = copy head
        bodiless.body = .absent
        let claimed: KnownTenant? =
            Call(bodiless, bytes).parameter("tenant").flatMap { worker.catalog.tenant(named: $0) }
        return .call(of: function, claiming: claimed?.id.raw ?? 0)
    }

    private func tenant(ofKey text: [UInt8]?) -> KnownTenant? {
        text.flatMap { try? find($0) }?.tenant
    }

    func busyStatus(head: borrowing RequestHead, bytes: Span<UInt8>) -> HTTPStatus {
        guard (try? route(head, bytes)) == .function else { return .unavailable }
        return RetryRule(Call(head, bytes), head, bytes).status(for: .unavailable)
    }

    func noteOverload(_ event: OverloadEvent, head: borrowing RequestHead, bytes: Span<UInt8>) {
        let outcome: OverloadOutcome =
            switch event {
            case .left: .left
            case .refused: .refused
            case .dropped: .dropped
            }
        let name: [UInt8] = functionName(head, bytes)
        worker.functions.noteOverload(name, outcome, atNanos: worker.now().bootNanos)
    }
}
