// Tells a handler's author which suppressions, and which of their arguments, a node does not store.

import FunctionKit

extension DirectReply {
    /// One line for each reason among the discarded suppressions; none contains an address.
    func discardWarnings(of version: FunctionVersion) -> [String] {
        let setting: String = version.script == nil ? "keepsStaged" : "keepSuppressions"
        return Set<String>(discarded.compactMap(\.reason.name)).sorted().map {
            "discarded a suppression (\($0)) because the status is \(response.status); "
                + "respond with 2xx or set `\(setting)`"
        }
    }
}

extension Guest {
    /// Calls an `http` function with a fixture, and lists what a node would discard or ignore.
    func effectWarnings(for request: [UInt8]) -> [String] {
        guard version.spec.kind == .http, let reply = testReply(to: request) else { return [] }
        var ignored: Set<String> = []
        for effect in reply.effects + reply.discarded {
            if effect.stream.isEmpty, !effect.topic.isEmpty {
                ignored.insert("the node ignores a `topic` without its `stream`")
            }
            if !effect.tag.isEmpty, let problem = CampaignTag.problem(with: effect.tag) {
                ignored.insert("the node ignores an invalid tag: \(problem)")
            }
        }
        return reply.discardWarnings(of: version) + ignored.sorted() + scriptWarnings(for: request)
    }

    /// The status that an `http` function returns for a fixture.
    func status(for request: [UInt8]) -> UInt16? {
        version.spec.kind == .http ? testReply(to: request)?.response.status : nil
    }

    /// Asks the JavaScript library for the arguments that it does not pass to the node.
    ///
    /// Runtime/JavaScriptEngine/library/arguments.ts describes the exchange.
    private func scriptWarnings(for request: [UInt8]) -> [String] {
        guard version.script != nil, request.count >= Abi.requestHeaderBytes else { return [] }
        var marked: [UInt8] = request
        marked[Abi.requestHeaderBytes - 1] = 1
        guard let response = testReply(to: marked)?.response,
            response.contentType.elementsEqual("quell/warnings".utf8)
        else { return [] }
        return Guest.warnings(in: response.body)
    }

    /// Splits the library's report into lines.
    static func warnings(in report: [UInt8]) -> [String] {
        report.split(separator: 0x0a).map { LogRing.shown($0) }
    }

    /// Nil if the call fails, which the fixture's own run reports.
    private func testReply(to request: [UInt8]) -> DirectReply? {
        var response: [UInt8] = []
        do throws(CallFailure) {
            try call(request, version.spec.isolation, tenant: 0, into: &response)
            return try DirectReply.judged(response, effectsMost: version.spec.stagedEffects)
        } catch { return nil }
    }
}
