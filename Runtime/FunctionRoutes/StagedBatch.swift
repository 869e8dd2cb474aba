// The result of one request to a function: its suppressions, and what the caller is told.
//
// A failure of one part decides the status, and the suppressions of the others are still stored.

import Cluster
import FunctionHost
import FunctionKit
import NodeAPI
import NodeCatalog
import Suppression
import Wire

/// The replies to the parts of a request; most requests have one part.
struct StagedBatch {
    var effects: [TenantEffect] = []
    /// Events that the function did not understand.
    private(set) var unreadCount: Int = 0
    /// Effects that the node has left out as echoes.
    var echoCount: Int = 0
    /// Effects that the node has dropped because their tenant is purged.
    var purgedCount: Int = 0
    /// A majority has confirmed, after the request arrived, that the node is up to date.
    var isNodeCurrent: Bool = false
    /// Sent in place of the function's response.
    var failure: Refused?
    /// Why the first effect that has no tenant was left out.
    private var unassigned: Refused?
    /// The response with the highest status.
    private var response: Response?
    private var partsCount: Int = 0

    /// What the caller is told in place of the function's response.
    var refusal: Refused? { unassigned ?? failure }

    /// The field of a suppression that has caused the refusal; empty if none has.
    var refusedField: String {
        guard unassigned == nil else { return "tenant" }
        return switch failure?.status.code {
        case 403: "reason"
        case 404: "stream"
        case 422: "address"
        default: ""
        }
    }

    /// Makes the caller send the request again, whatever else fails.
    mutating func leaveUnassigned(_ detail: @autoclosure () -> String) {
        if unassigned == nil { unassigned = Refused(.unavailable, detail()) }
    }

    /// Takes all of a reply but its effects, which `FunctionService.assign` adds.
    mutating func add(_ reply: DirectReply) {
        unreadCount += reply.unreadCount
        partsCount += 1
        if reply.response.status > response?.status ?? 0 { response = reply.response }
    }

    /// Stores each erasure as an opt-out of all marketing mail, and tells the caller.
    mutating func refuseErasures(needing credential: String) {
        guard effects.contains(where: { $0.effect.reason == .erasure }) else { return }
        for (at, effect) in effects.map(\.effect).enumerated() where effect.reason == .erasure {
            effects[at].effect = AddressEffect(
                address: effect.address,
                stream: [],
                topic: [],
                reason: .unsubscribe,
                atMillis: effect.atMillis
            )
        }
        let refusal = Refused(
            .forbidden,
            "An erasure needs \(credential). It was stored as an opt-out of all marketing mail, "
                + "and the other events as usual."
        )
        failure = failure ?? refusal
    }

    func respond(_ durability: Durability?, _ rule: RetryRule, into answer: inout HTTPAnswer) {
        if let refusal { return answer.fail(refusal.status, refusal.detail, rule) }
        response.map(recounted)?.write(into: &answer, durability: durability, rule)
    }

    /// Corrects a response that begins with `N staged`: a function sees one part and no records.
    private func recounted(_ response: Response) -> Response {
        guard partsCount > 1 || echoCount > 0 || purgedCount > 0 else { return response }
        let digits: Int = response.body.prefix { (0x30...0x39).contains($0) }.count
        guard digits > 0, response.body.holds(" staged", at: digits) else { return response }
        var text: String = "\(effects.count - echoCount) staged"
        if echoCount > 0 { text += ", \(echoCount) ignored as forwarded by Quell" }
        if purgedCount > 0 { text += ", \(purgedCount) dropped for purged tenants" }
        return Response(
            status: response.status,
            contentType: response.contentType,
            body: Array(text.utf8) + response.body.dropFirst(digits + " staged".utf8.count),
            headers: response.headers
        )
    }
}
