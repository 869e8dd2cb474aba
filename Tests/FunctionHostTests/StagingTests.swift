// Who may name people: a function at /f/NAME/ that was asked with a key, with POST, and as many as
// its manifest says. Everybody else's answer is a bad one, whole; a request about more people than
// fit is too large.

import FunctionKit
import Suppression
import Testing

@testable import FunctionHost

@Suite struct StagingTests {
    /// An answer that stages for so many people.
    private func answer(
        _ people: Int,
        status: UInt16 = 200,
        keepsStaged: Bool = false
    ) throws -> [UInt8] {
        var context = Context()
        context.keepsStaged = keepsStaged
        for person in 0..<people {
            context.suppress(address: Array("p\(person)@example.org".utf8), .hardBounce)
        }
        let type = Array("text/plain".utf8)
        let response = Response(status: status, contentType: type, body: [])
        return try #require(Abi.encode(response, context))
    }

    /// What a function at /f/NAME/ stages that may do so for two people; nil for a bad response.
    private func staged(
        _ answer: [UInt8],
        _ method: FunctionKit.Method = .post,
        mayStage: Bool = true
    ) throws -> Staged? {
        try asked(Rig.answering(answer), method, mayStage: mayStage)
    }

    private enum Staged: Equatable {
        case people(Int)
        case surplus(Surplus)
    }

    private func asked(
        _ body: String,
        _ method: FunctionKit.Method = .post,
        mayStage: Bool = true,
        requestBytes: Int = FunctionKit.Limits.requestBytes
    ) throws -> Staged? {
        let spec = FunctionSpec(
            name: "hook",
            kind: .http,
            isolation: .strict,
            artifactBytes: 16_384,
            deadlineMillis: 5,
            requestBytes: requestBytes,
            stagedEffects: 2
        )
        let guest = try Rig.guest(try Rig.module(body), spec)
        let request = Request(method: method, nowMillis: 1, claims: nil, outcome: .direct)
        var buffer: [UInt8] = []
        do throws(CallFailure) {
            let caller = DirectCaller(tenant: TenantID(raw: 1), mayStage: mayStage)
            let reply = try guest.direct(request, caller, &buffer)
            if let surplus = reply.surplus { return .surplus(surplus) }
            return .people(reply.effects.count)
        } catch {
            #expect(error == .badResponse)
            return nil
        }
    }

    @Test("a key, POST, and no more than the manifest says; nothing with a refusal")
    func direct() throws {
        #expect(try staged(answer(2)) == .people(2))
        #expect(try staged(answer(3)) == .surplus(.people(most: 2)))
        #expect(try staged(answer(1), mayStage: false) == nil)
        for method in [FunctionKit.Method.get, .head, .options, .other] {
            #expect(try staged(answer(1), method) == nil, "\(method)")
            #expect(try staged(answer(0), method) == .people(0), "\(method)")
        }
        #expect(try staged(answer(1, status: 400)) == .people(0))
        #expect(try staged(answer(1, status: 422, keepsStaged: true)) == .people(1))
    }

    @Test("a request that is too large is no fault: neither too many people nor too many bytes")
    func tooMuch() throws {
        // What FunctionKit says of an answer that has no room; of other errors it is a bad one.
        #expect(try asked("(i32.const -4)") == .surplus(.people(most: 2)))
        #expect(try asked("(i32.const -4)", mayStage: false) == nil)
        #expect(try asked("(i32.const -1)") == nil)
        #expect(try asked("(i32.const -4)", requestBytes: 40) == .surplus(.bytes(most: 0)))
    }

    @Test("a link's function names nobody, not even beside a one-click")
    func link() throws {
        let spec = FunctionSpec.unsubscribe.under(.strict)
        let guest = try Rig.guest(try Rig.module(Rig.answering(answer(1))), spec)
        let claims = TokenClaims(
            scope: .tenant,
            person: Person(tenant: TenantID(raw: 1), recipient: Recipient(high: 1, low: 2)),
            tenantName: [],
            streamName: [],
            topicName: []
        )
        let request = Request(method: .post, nowMillis: 1, claims: claims, outcome: .oneClick)
        var buffer: [UInt8] = []
        #expect(throws: CallFailure.badResponse) { try guest.answer(request, &buffer) }
    }
}
