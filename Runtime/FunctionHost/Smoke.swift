// A version's own requests, asked before it serves and whenever somebody wants to know whether it
// does: under the limits and the isolation of production, by the very call that serves.

import Foundation
import FunctionKit
import Glibc

/// What came of one smoke request.
public struct SmokeOutcome: Sendable {
    /// The request's name.
    public let name: String
    /// Why its answer is none; nil when it is as it should be.
    public let problem: String?
    /// Bytes of the answer.
    public let responseBytes: Int
    /// Nanoseconds of one call, the best of a few.
    public let nanoseconds: UInt64
    /// Bytes of memory up to the arena's end after the call: stack, constants, window and all that
    /// the call took. Nil for a module whose `quell_io` does not tell, or when nobody asked.
    public var peakBytes: Int?
    /// Where the call ended, as in `Fault`; empty for one that came to its end.
    public var places: [Int] = []
    /// The suppressions and arguments that a node would not store.
    package var warnings: [String] = []
    /// The response, if it matches the expected text only apart from blank space.
    package var exactResponse: [UInt8]?
    /// What the function logged for a fixture that failed.
    package var log: [String] = []
    /// The status that an `http` function returned.
    package var status: UInt16?
    /// The 5xx status that a fixture without an expected response got.
    package var serverError: UInt16?
    /// A busy machine may explain the problem.
    var isTransient: Bool = false
}

extension Guest {
    /// Asks every smoke request of the version, in order.
    ///
    /// - Parameter rounds: how often each is asked, for the time that it takes.
    public func smokeOutcomes(rounds: Int = 1) -> [SmokeOutcome] {
        let changed: [String] = version.changedFixtures
        let asked: [SmokeRequest] = version.smoke.filter { !changed.contains($0.name) }
        return quietly { asked.map { outcome($0, rounds) } }
    }

    /// The same, with the memory that each call takes.
    ///
    /// `others` are asked after the version's own requests.
    public func measuredOutcomes(rounds: Int, others: [SmokeRequest] = []) -> [SmokeOutcome] {
        (version.smoke + others).map {
            var outcome = outcome($0, rounds)
            if outcome.problem == nil { outcome.peakBytes = peak(of: asked($0)) }
            if outcome.problem != nil { outcome.log = logLines(for: asked($0)) }
            outcome.warnings = effectWarnings(for: asked($0))
            outcome.status = status(for: asked($0))
            let isUnexpected: Bool = $0.expected.isEmpty && outcome.status ?? 0 >= 500
            if isUnexpected { outcome.serverError = outcome.status }
            return outcome
        }
    }

    /// Throws for the first smoke request that is not answered as it should be.
    ///
    /// A script that `isDeployed` has passed them with some release's engine, and a correction of
    /// that engine must not take it out of service. Its failures go to `changedFixtures` instead.
    public func provesItself(isDeployed: Bool = false) throws(LoadError) {
        for outcome in smokeOutcomes() {
            guard let problem = outcome.problem else { continue }
            guard isDeployed, version.script != nil, !outcome.isTransient else {
                throw .smoke("\(outcome.name): \(problem)")
            }
            version.changedFixtures.append(outcome.name)
        }
    }

    private func outcome(_ smoke: SmokeRequest, _ rounds: Int) -> SmokeOutcome {
        var response: [UInt8] = []
        var best = UInt64.max
        let request = asked(smoke)
        let isExempt: Bool = isOutsideClasses(smoke)
        do throws(CallFailure) {
            for _ in 0..<rounds {
                let started = nanosecondsNow()
                if isExempt {
                    response = [Abi.byte(permission: .allow)]
                } else {
                    try call(request, version.spec.isolation, tenant: 0, into: &response)
                }
                best = min(best, nanosecondsNow() - started)
            }
            let problem = try judge(response, smoke)
            return SmokeOutcome(
                name: smoke.name,
                problem: problem,
                responseBytes: response.count,
                nanoseconds: best,
                exactResponse: problem == nil ? respelled(smoke.expected, by: response) : nil
            )
        } catch {
            return SmokeOutcome(
                name: smoke.name,
                problem: problem(error),
                responseBytes: 0,
                nanoseconds: 0,
                places: error == .badResponse ? [] : places,
                isTransient: error == .deadline || error == .unavailable
            )
        }
    }

    /// Whether a fixture is one message that a node would allow without calling the function.
    private func isOutsideClasses(_ smoke: SmokeRequest) -> Bool {
        guard words(smoke) == 1, let item = try? Abi.decodeCheckItem(smoke.request.span, 0) else {
            return false
        }
        return !version.grants.governs(item.streamClass)
    }

    /// The word for a failure; for a script, what its author needs to know.
    private func problem(_ failure: CallFailure) -> String {
        if failure == .badResponse, let oversizeCause { return "\(failure.word): \(oversizeCause)" }
        guard version.script != nil else { return failure.word }
        switch failure {
        case .trap, .stack: return exception?.withMessage ?? failure.word
        case .badResponse:
            return "the node would reject this response; check `capabilities` and "
                + "`staged_effects` in function.yaml"
        default: return failure.word
        }
    }

    /// A smoke request with the manifest's variables; a secret's value is its own name there.
    private func asked(_ smoke: SmokeRequest) -> [UInt8] {
        let grants: Grants = version.grants.forFixtures
        guard !grants.variables.isEmpty || !grants.secrets.isEmpty else { return smoke.request }
        do throws(AbiError) {
            let secrets: NamedValues = grants.fixtureSecrets
            if version.spec.kind == .check {
                var batch: [UInt8] = smoke.request
                _ = try Abi.decodeCheckCount(batch.span)
                batch.append(ruleVariables: grants.variables(with: secrets))
                return batch
            }
            if version.spec.kind == .forward {
                var change: ForwardedChange = try Abi.decodeChange(smoke.request.span)
                change.variables = grants.variables(with: secrets)
                return Abi.encode(change)
            }
            var request = try Abi.decodeRequest(smoke.request.span)
            request.variables = secrets
            return try Abi.encode(request.told(by: grants))
        } catch { return smoke.request }
    }

    /// Nil for a good answer; throws for one that the host would not take in production.
    private func judge(
        _ response: [UInt8],
        _ smoke: SmokeRequest
    ) throws(CallFailure) -> String? {
        if let cause = headerProblem(in: response, isFixture: true) {
            return "\(CallFailure.badResponse.word): \(cause)"
        }
        switch version.spec.kind {
        case .check: try judgeBatch(response, smoke)
        case .http:
            // As with a key: a smoke request brings none, and what it stages is forgotten.
            let most = version.spec.stagedEffects
            let reply = try DirectReply.judged(response, effectsMost: most)
            guard reply.surplus == nil else { throw .badResponse }
            if let request = try? Abi.decodeRequest(smoke.request.span),
                let cause = suppressionWithoutPost(request, response)
            {
                return cause
            }
        case .link:
            let request: Request
            do throws(AbiError) {
                request = try Abi.decodeRequest(smoke.request.span)
            } catch { return "is not a request to a link" }
            if let cause = LinkAnswer.missingForms(response, version.grants) { return cause }
            _ = try LinkAnswer.judged(response, request, version.spec, version.grants)
        case .forward: return try judgeOutbound(response, expected: smoke.expected)
        }
        if version.spec.kind == .check, version.spec.stateMinutes == 0,
            response.prefix(words(smoke)).contains(where: { Abi.most(of: $0) != nil })
        {
            return CheckCall.withoutState
        }
        if version.spec.kind == .check, hasUndeclaredReason(response, count: words(smoke)) {
            return CheckCall.undeclaredReason
        }
        guard !smoke.expected.isEmpty, smoke.expected != response else { return nil }
        guard version.spec.kind == .check else { return difference(response, smoke.expected) }
        guard let found = word(response), let wanted = word(smoke.expected) else {
            return "other decisions than expected"
        }
        // Several bytes mean deny.
        return found == wanted ? nil : "\(found), expected \(wanted)"
    }

    /// How many messages a smoke request asks about: as many words come first in its answer.
    private func words(_ smoke: SmokeRequest) -> Int {
        do throws(AbiError) {
            return try Abi.decodeCheckCount(smoke.request.span).count
        } catch { return 0 }
    }

    private func hasUndeclaredReason(_ response: [UInt8], count: Int) -> Bool {
        (0..<count).contains { index in
            guard response[index] == Abi.deniedWithReason,
                let code = CheckCall.number(index, in: response, count)
            else { return false }
            return version.grants.terms.reason(code: code) == nil
        }
    }

    /// What an answer about one message says; nil for one about several.
    private func word(_ answer: [UInt8]) -> String? {
        if answer.count == 5, answer[0] == Abi.deniedWithReason {
            let terms: RuleTerms = version.grants.terms
            let found: DenialReason? = CheckCall.number(0, in: answer, 1).flatMap(terms.reason)
            return "deny " + (found.map { terms.reasonNames[$0.index] } ?? "for an unlisted reason")
        }
        guard let byte = answer.first, answer.count == (byte == Abi.later ? 5 : 1) else {
            return nil
        }
        if let most = Abi.most(of: byte) { return "at most \(most)" }
        guard byte == Abi.later else { return byte == 1 ? "allow" : "deny" }
        let seconds = (0..<4).reduce(0 as UInt64) { $0 | UInt64(answer[1 + $1]) << (8 * $1) }
        let time = Date(timeIntervalSince1970: TimeInterval(seconds))
        return "not before \(time.formatted(.iso8601))"
    }

    private func judgeBatch(
        _ response: [UInt8],
        _ smoke: SmokeRequest
    ) throws(CallFailure) {
        let count: Int
        do throws(AbiError) {
            count = try Abi.decodeCheckCount(smoke.request.span).count
        } catch { throw .unavailable }
        guard CheckCall.isWhole(response, count: count) else { throw .badResponse }
    }

    /// Where two answers part; nil when they say the same in another spelling.
    private func difference(_ found: [UInt8], _ expected: [UInt8]) -> String? {
        do throws(AbiError) {
            let answer = try Abi.decodeResponse(found.span)
            let wanted = try Abi.decodeResponse(expected.span)
            let (mine, theirs) = (answer.response, wanted.response)
            if mine.status != theirs.status {
                return "status \(mine.status), expected \(theirs.status)"
            }
            if mine.contentType != theirs.contentType {
                return "content type \(text(mine.contentType)), expected "
                    + text(theirs.contentType)
            }
            if let other = differences(mine.addedHeaders, theirs.addedHeaders, ==, line) {
                return "other headers than expected: \(other)"
            }
            let otherEffect: String? =
                differences(answer.effects, wanted.effects, ==, line)
                ?? differences(answer.addressed, wanted.addressed, { $0.isMeant(by: $1) }, line)
            if let otherEffect { return "stages other effects than expected: \(otherEffect)" }
            if answer.feedback != wanted.feedback {
                return "feedback \"\(text(answer.feedback))\", "
                    + "expected \"\(text(wanted.feedback))\""
            }
            guard !mine.body.isSameText(as: theirs.body) else { return nil }
            return "body \"\(text(mine.body))\", expected \"\(text(theirs.body))\""
        } catch { return "the expected response is malformed" }
    }

    func text(_ bytes: [UInt8]) -> String {
        String(decoding: bytes.prefix(Limits.logLineBytes), as: UTF8.self)
            .unicodeScalars.map { $0.value < 0x20 ? $0.escaped(asASCII: true) : "\($0)" }.joined()
    }
}

extension AddressEffect {
    /// Whether a fixture means this one; it may leave open when that was.
    fileprivate func isMeant(by wanted: AddressEffect) -> Bool {
        address == wanted.address && stream == wanted.stream && topic == wanted.topic
            && reason == wanted.reason && tenant == wanted.tenant
            && (wanted.atMillis == 0 || wanted.atMillis == atMillis)
    }
}

/// A clock for differences.
func nanosecondsNow(_ clock: clockid_t = CLOCK_MONOTONIC) -> UInt64 {
    var time = timespec()
    // Cannot fail for this clock.
    _ = unsafe clock_gettime(clock, &time)
    return UInt64(time.tv_sec) * 1_000_000_000 + UInt64(time.tv_nsec)
}
