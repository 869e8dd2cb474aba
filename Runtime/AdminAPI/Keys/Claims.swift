// Carries out the steps by which only one of several concurrent requests makes a change.
//
// Cluster's Claim.swift explains them and decides. A request that fails withdraws its claim, so
// that it does not hold up the next one.

import Cluster
import EventLoop
import NodeAPI
import NodeCatalog
import NodeConfig
import Servers
import Suppression
import Token
import Wire

/// A request that has written its claim.
struct ClaimingRequest {
    let claim: Setting
    let author: any SettingAuthor
    /// The boot time after which rivals may take the claim for abandoned.
    let endNanos: UInt64
    /// Looks at the other claims, and ends in a write that answers the request, or throws.
    let proceed: (AdminService) throws -> Void
}

extension AdminService {
    /// The time for a new claim.
    var claimMillis: UInt64 { min(now().wallMillis, Cluster.Limits.keyMillisEnd - 1) }

    /// Writes a claim, and runs `proceed` under a newer lease, again after each 503.
    func writeClaim(
        _ claim: Setting,
        validNanos: UInt64,
        by author: any SettingAuthor,
        _ exchange: Exchange,
        proceed: @escaping (AdminService) throws -> Void
    ) throws {
        claimingRequests[exchange] = ClaimingRequest(
            claim: claim,
            author: author,
            endNanos: now().bootNanos + validNanos,
            proceed: proceed
        )
        do {
            _ = try set([(claim, final: false)], signedBy: author.signer, exchange, .json([]))
        } catch {
            claimingRequests[exchange] = nil
            throw error
        }
    }

    /// A majority has the claim, so every later request sees it.
    func claimAcknowledged(_ request: ClaimingRequest, _ exchange: Exchange) {
        do throws(Refused) {
            _ = try whenFresh(
                exchange,
                by: request.author,
                undo: { $0.withdraw(request.claim, by: request.author) },
                attempt: { try $0.proceed(with: request) }
            )
        } catch {
            withdraw(request.claim, by: request.author)
            listener.complete(exchange) { $0.refuse(error) }
        }
    }

    private func proceed(with request: ClaimingRequest) throws {
        guard now().bootNanos < request.endNanos else {
            throw Refused(.unavailable, "The request took too long; nothing was changed.")
        }
        try request.proceed(self)
    }

    /// Tells the other requests that this one will not make its change.
    func withdraw(_ claim: Setting, by author: any SettingAuthor) {
        guard catalog.registers[claim.registerName]?.final != true else { return }
        do {
            store.write(try signed([(claim, final: true)], by: author.signer), answering: nil)
        } catch { log.warning("a failed request blocks others of its kind for 60 s", error) }
    }

    /// A node that is unknown or gone adds no setting to this cluster any more.
    func hasAllWrites(of node: NodeID) -> Bool {
        guard let peer = cluster.repairPeers.first(where: { $0.node == node }) else { return true }
        return peer.isLinked && peer.lacking == 0
    }
}
