// Runs a check function on a full batch before it is deployed.
//
// A fixture has one message, but a node passes up to 512 in a call, under one deadline and in one
// memory. Each fixture is therefore also repeated until it fills a call.

import FunctionKit
import Glibc

extension Guest {
    /// A warning if a check cannot decide a full batch within its limits; nil for other kinds.
    package func fullBatchWarning(others: [SmokeRequest] = []) -> String? {
        guard version.spec.kind == .check else { return nil }
        for fixture in version.smoke + others {
            var response: [UInt8] = []
            // A fixture that is malformed, or fails by itself, has its own report.
            guard let batch = try? fullBatch(of: fixture.request),
                (try? call(fixture.request, .reset, tenant: 0, into: &response)) != nil,
                let cause = problem(withBatch: batch.bytes, count: batch.count)
            else { continue }
            return "\(fixture.name): \(cause). Nodes repeat a failed batch one message at a time, "
                + "which is slow and can postpone mail."
        }
        return nil
    }

    /// Copies of a request's first message; nil if the function does not govern it.
    private func fullBatch(of request: [UInt8]) throws(AbiError) -> (bytes: [UInt8], count: Int)? {
        let nowMillis: UInt64 = try Abi.decodeCheckCount(request.span).nowMillis
        let item: CheckItem = try Abi.decodeCheckItem(request.span, 0)
        guard version.grants.governs(item.streamClass) else { return nil }
        var details: CheckDetails = CheckDetails()
        try details.read(request.span, item: 0)
        let address: [UInt8] = details.localPart + [UInt8(ascii: "@")] + details.domain
        // The length of an address is encoded in single bytes.
        guard address.count <= UInt8.max else { throw .malformed }
        var context: CheckContext = CheckContext()
        try context.read(request.span, item: 0, of: try Abi.decodeCheckCount(request.span).count)
        var batch: CheckCall = CheckCall()
        while !batch.isFull {
            batch.append(item, address: address.span) { _ in
                (details.streamName, details.topicName)
            }
            batch.attach(context)
        }
        return batch.firstRequest(to: self, nowMillis: nowMillis)
    }

    private func problem(withBatch request: [UInt8], count: Int) -> String? {
        let allowed: UInt64 = scaledLimits(for: request).deadlineNanos
        var response: [UInt8] = []
        for _ in 0..<Limits.fullBatchRoundsCount {
            let started: UInt64 = nanosecondsNow(CLOCK_THREAD_CPUTIME_ID)
            do throws(CallFailure) {
                try call(request, version.spec.isolation, tenant: 0, into: &response)
                guard CheckCall.isWhole(response, count: count) else { throw .badResponse }
                if nanosecondsNow(CLOCK_THREAD_CPUTIME_ID) - started <= allowed { return nil }
            } catch {
                if error == .deadline { continue }
                return "the rule fails on a batch of \(count) such messages: \(words(for: error))"
            }
        }
        return "the rule is too slow for a batch of \(count) such messages, which gets "
            + "\(allowed / 1_000_000) ms; make it faster or raise `limits.deadline_ms`"
    }
}
