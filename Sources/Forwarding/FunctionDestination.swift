// A server that gets each change in the form that a function gives it.
//
//     change ──► function ──► 0 to 8 requests ──► the host of `--to`, one after the other
//
// A retry continues with the request that failed. It calls the function again, so that a corrected
// version, or an erasure that has removed `ref`, takes effect at once.

import Client
package import CommandSupport
import Foundation
import FunctionHost
import FunctionKit

/// Sends the requests of a function to one server.
package final class FunctionDestination: Destination {
    private let function: ForwardFunction
    private let server: WebServer
    private let dead: String
    private var rejections: Rejections
    /// Changes of this batch that were delivered, skipped or saved as dead letters.
    private var doneCount: Int = 0
    /// The requests of the next change that the server has accepted.
    private var accepted: [OutboundRequest] = []
    /// Why changes of this batch became dead letters.
    private var causes: [String] = []
    package private(set) var skippedCount: Int = 0
    package private(set) var acceptedErrorsCount: Int = 0

    /// After a crash, this many changes are sent again at most.
    package let marksCount: Int = 100

    /// - Parameters:
    ///   - url: what the function's paths are appended to.
    ///   - attempts: how often a change may be rejected; nil for as often as fits into three days.
    ///   - dead: the file for changes that were rejected that often.
    ///   - function: makes the function, once the URL is known to be valid.
    /// - Throws: if the URL is not valid, or `function` throws.
    package init(
        url: String,
        attempts: Int?,
        dead: String,
        function: () throws(Failure) -> ForwardFunction
    ) throws(Failure) {
        guard url.hasPrefix("http://") || url.hasPrefix("https://"),
            !url.contains(where: { $0 == "?" || $0 == "#" })
        else {
            throw Failure(.usage, "with --function, --to takes https://HOST or https://HOST/PATH")
        }
        server = try WebServer(url.count { $0 == "/" } > 2 ? url : url + "/")
        self.dead = dead
        rejections = Rejections(attempts: attempts)
        self.function = try function()
    }

    package func settled() {
        (doneCount, skippedCount, accepted, causes) = (0, 0, [], [])
        rejections.reset()
    }

    package func forget(_ people: Set<String>) throws(Failure) {
        try Files.edit(dead) { FeedLine.removingRefs(of: people, from: $0) }
    }

    package func deliver(_ marks: [[UInt8]], place: String) throws -> Delivery {
        if marks.isEmpty { return .taken }
        do throws(Failure) { try function.update() } catch {
            guard error.code != .notPermitted else { throw error }
            return .later("\(error)")
        }
        for line in marks.dropFirst(doneCount) {
            if let failed = send(line) {
                guard failed.isRejection, rejections.add() else {
                    return .later(failed.cause, afterSeconds: failed.retrySeconds)
                }
                // The entry, not the requests: those contain secrets.
                try Files.append(dead, line + [0x0A])
                causes.append(failed.cause)
            }
            doneCount += 1
            accepted = []
            rejections.reset()
        }
        guard let cause = causes.last else { return .taken }
        let words: String = "\(cause); \(causes.count) records up to \(place) were saved to \(dead)"
        return .buried(words, count: causes.count)
    }

    /// Why a change was not delivered.
    private struct Undelivered {
        let cause: String
        /// It counts toward a dead letter.
        let isRejection: Bool
        var retrySeconds: TimeInterval = 0
    }

    /// Sends what is left of one change; nil if all of it was accepted.
    private func send(_ line: [UInt8]) -> Undelivered? {
        let requests: [OutboundRequest]
        do throws(CallFailure) { requests = try function.requests(for: line) } catch {
            let cause: String =
                "the function \(function.name) failed: \(function.words(for: error))"
            return Undelivered(cause: cause, isRejection: error != .unavailable)
        }
        if requests.isEmpty { skippedCount += 1 }
        if !requests.starts(with: accepted) { accepted = [] }
        for request in requests.dropFirst(accepted.count) {
            let response: WebResponse
            do throws(ClientError) {
                response = try server.send(
                    String(decoding: request.method, as: UTF8.self),
                    target(of: request),
                    fields: request.fields,
                    body: request.body
                )
            } catch { return Undelivered(cause: "\(error)", isRejection: false) }
            let status: Int = response.status
            guard (200...299).contains(status) || request.accepted.contains(where: { $0 == status })
            else {
                return Undelivered(
                    cause: "status \(status)",
                    isRejection: !Rejections.temporary.contains(status),
                    retrySeconds: response.retrySeconds
                )
            }
            if !(200...299).contains(status) {
                acceptedErrorsCount += 1
                note("quell: status \(status) counts as delivered; \(function.name) accepts it")
            }
            accepted.append(request)
        }
        return nil
    }

    private func target(of request: OutboundRequest) -> String {
        let own: String = String(decoding: request.target, as: UTF8.self)
        let isDoubled: Bool = own.hasPrefix("/") && server.path.hasSuffix("/")
        return server.path + own.dropFirst(isDoubled ? 1 : 0)
    }
}
