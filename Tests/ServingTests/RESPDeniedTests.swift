// What a worker must not take for an answer: errors that its client library would hide.

import Cluster
import Testing

@testable import WorkerCore

@Suite struct RESPDeniedTests {
    /// First words that phpredis turns into `false`: library.c, redis_error_throw.
    private let swallowed = [
        "ERR", "NOSCRIPT", "NOQUORUM", "NOGOODSLAVE", "WRONGTYPE", "BUSYGROUP", "NOGROUP",
    ]

    @Test("phpredis raises every refusal of a question about a person and of a write")
    func raised() {
        let refusals = (0...UInt8.max).compactMap(Refusal.init(rawValue:))
        #expect(refusals.count >= 9)
        let replies = RESPDenied.allCases.map(\.text) + refusals.map(\.respError)
        for reply in replies.map({ "\($0)" }) {
            #expect(!swallowed.contains(where: reply.hasPrefix), "\(reply)")
            let code = reply.prefix { $0 != " " }
            #expect(code == code.uppercased(), "\(reply)")
        }
    }
}
