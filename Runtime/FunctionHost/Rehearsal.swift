// Runs one version's fixture on another version, without a trace in its counts, log or faults.

package import FunctionKit

/// A fixture's request, in a form that any version of the function can be given.
package struct Rehearsal {
    /// The request itself.
    package enum Input {
        case request(Request)
        case checks(CheckCall, nowMillis: UInt64)
    }

    package let input: Input
    /// What the version that the fixture was built for sees; nil if it has every input.
    private let seen: Grants?

    /// A request that no fixture has.
    package init(_ request: Request) { (input, seen) = (.request(request), nil) }

    /// Decodes a version's fixture; nil if it is malformed.
    package init?(_ smoke: SmokeRequest, of version: FunctionVersion) {
        seen = version.grants
        do throws(AbiError) {
            input =
                version.spec.kind == .check
                ? try Rehearsal.checks(smoke.request)
                : .request(try Abi.decodeRequest(smoke.request.span))
        } catch { return nil }
    }

    private static func checks(_ bytes: [UInt8]) throws(AbiError) -> Input {
        let (count, nowMillis): (Int, UInt64) = try Abi.decodeCheckCount(bytes.span)
        var call: CheckCall = CheckCall()
        for index in 0..<count {
            var (details, context): (CheckDetails, CheckContext) = (CheckDetails(), CheckContext())
            try details.read(bytes.span, item: index)
            try context.read(bytes.span, item: index, of: count)
            // A version that sees addresses cannot be called without one.
            let address: [UInt8] =
                details.domain.isEmpty
                ? Array("ada@example.com".utf8) : details.localPart + [0x40] + details.domain
            call.append(try Abi.decodeCheckItem(bytes.span, index), address: address.span) { _ in
                (details.streamName, details.topicName)
            }
            call.attach(context)
        }
        return .checks(call, nowMillis: nowMillis)
    }

    /// The key of function.yaml under which a version reads something that the fixture lacks.
    package func missingInput(of version: FunctionVersion?) -> String? {
        guard let seen, let grants = version?.grants else { return nil }
        if grants.seesFlags & ~seen.seesFlags != 0 { return "sees" }
        return grants.headers.allSatisfy(seen.headers.contains) ? nil : "headers"
    }
}

extension Guest {
    /// A guest whose deadline no busy machine explains; nil if there is no memory for it.
    package static func rehearsing(_ version: FunctionVersion) -> Guest? {
        let guest: Guest? = try? Guest(version, deadlineMillis: Limits.rehearsalMillis)
        guest?.keepsFaults = false
        guest?.useRuleVariables(of: version.grants.forFixtures)
        return guest
    }

    /// Calls a rule.
    package func rehearse(_ call: inout CheckCall, nowMillis: UInt64) throws(CallFailure) {
        try rehearsed { () throws(CallFailure) in
            try call.ask(self, tenant: TenantID(raw: 0), nowMillis: nowMillis)
        }
    }

    /// Calls a page.
    package func rehearse(page request: Request) throws(CallFailure) -> LinkAnswer {
        guard let bytes = try response(to: request) else { throw .badResponse }
        return try LinkAnswer.judged(bytes, request, version.spec, version.grants)
    }

    /// Calls an `http` function.
    package func rehearse(_ request: Request) throws(CallFailure) -> DirectReply {
        guard let bytes = try response(to: request) else {
            return DirectReply(.bytes(most: requestBytesMost))
        }
        return try DirectReply.judged(bytes, effectsMost: version.spec.stagedEffects)
    }

    /// Nil if the request is too large for the version.
    private func response(to request: Request) throws(CallFailure) -> [UInt8]? {
        var request: Request = request
        request.variables = version.grants.fixtureSecrets
        guard let encoded = try? Abi.encode(request.told(by: version.grants.forFixtures)),
            encoded.count <= requestBytesMost
        else { return nil }
        var response: [UInt8] = []
        try rehearsed { () throws(CallFailure) in
            try call(encoded, version.spec.isolation, tenant: 0, into: &response)
        }
        return response
    }

    private func rehearsed(_ body: () throws(CallFailure) -> Void) throws(CallFailure) {
        try quietly { Result(catching: body) }.get()
    }
}
