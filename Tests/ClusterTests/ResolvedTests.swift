// What holds for every combination in the table of scopes and reasons.

import Cluster
import Suppression
import Testing

@Suite struct ResolvedTests {
    private static let whole = Scope(stream: StreamID(raw: 7), topic: .any)
    private static let topic = Scope(stream: StreamID(raw: 7), topic: TopicID(raw: 9))
    private static let facts: [ReportedFact] = [
        .left, .complaint, .doubtfulBounce, .staffBlock, .stopWithoutReason, .listEntry,
    ]

    @Test("a guess stops marketing mail, and never transactional mail", arguments: facts)
    func inferred(fact: ReportedFact) {
        for kind in [StreamKind.transactional, .essential] {
            for scope in [Self.whole, Self.topic] {
                let record = Resolved(fact, in: scope, isInferred: true, stream: kind)
                #expect(record.scope == .tenant)
                #expect(!record.reason.blocks(.transactional))
            }
        }
        let all = Resolved(fact, in: .tenant, isInferred: true, stream: nil)
        #expect(!all.reason.blocks(.transactional))
    }

    @Test("only a stated block stops a whole essential stream", arguments: facts)
    func essential(fact: ReportedFact) {
        let record = Resolved(fact, in: Self.whole, stream: .essential)
        #expect(record.reason.blocks(.transactional) == (fact == .staffBlock))
    }

    @Test("leaving a topic stops exactly that topic", arguments: StreamKind.allCases)
    func leavingATopic(kind: StreamKind) {
        let record = Resolved(.left, in: Self.topic, stream: kind)
        #expect(record.scope == Self.topic)
        #expect(record.reason.blocks(kind == .marketing ? .marketing : .transactional))
    }
}
