// One comparison of all nodes with a ledger, in memory that does not grow with either.
//
//     seals ──┐
//             ├──► RecordSpool ──► a `Sealing` for each part ──► entries of the next seal, counts
//     nodes ──┘

import BulkLists
import Client
import ClientProof
import CommandSupport
import Foundation
import Scratch

/// The result of one comparison.
struct SealRound {
    /// Findings that are printed; a restore from an old backup may have millions.
    private static let shownCount: Int = 100

    /// The seals that were compared.
    let chain: LedgerChain
    /// The names of the nodes that were not read to their end.
    private(set) var unread: [String] = []
    /// The entries of the next seal; nil if none is to be added.
    let entries: SpoolFile?
    /// The first findings.
    private(set) var findings: [LedgerFinding] = []
    private(set) var findingsCount: Int = 0
    /// Whether an erasure during the round could explain a finding.
    private(set) var needsSecondRound: Bool = false
    private(set) var factsCount: Int = 0
    private(set) var freshCount: Int = 0
    private(set) var erasedCount: Int = 0
    private(set) var expiredCount: Int = 0

    /// The nodes that have answered; the spool knows each by its position plus one.
    private var names: [String] = []
    /// The names of those that were read to their end, by ID.
    private var read: [UInt64: String] = [:]
    private var permitted: PermittedDeletions = PermittedDeletions()

    /// Compares; `expected` are the names of all nodes that store records.
    init(_ folder: LedgerFolder, _ nodes: EveryNode, expected: Set<String>, seals: Bool) throws {
        let spool: RecordSpool = try RecordSpool()
        chain = try folder.read { records throws(Failure) in try spool.add(records, from: 0) }
        entries = seals ? try SpoolFile() : nil
        try fetch(nodes, into: spool)
        unread = expected.subtracting(read.values).sorted()
        try spool.forEachPart { try compare($0) }
    }

    private mutating func fetch(_ nodes: EveryNode, into spool: RecordSpool) throws(Failure) {
        var unwritten: Failure?
        try nodes.each { client throws(ClientError) in
            var place: String = ""
            while unwritten == nil {
                let page = try client.facts(after: place)
                // Two addresses may lead to one node.
                guard read[page.nodeID] == nil else { return }
                if place.isEmpty { names.append(page.node) }
                permitted.addRules(
                    from: page,
                    nowMillis: UInt64(Date().timeIntervalSince1970 * 1_000)
                )
                let unread = ClientError.malformedAnswer("\(page.node): its facts cannot be read")
                guard let records = try? LedgerRecords.records(ofFacts: page.facts) else {
                    throw unread
                }
                do throws(Failure) { try spool.add(records, from: names.count) } catch {
                    unwritten = error
                }
                guard let next = page.next else {
                    read[page.nodeID] = page.node
                    return
                }
                guard next > place else { throw unread }
                place = next
            }
        }
        if let unwritten { throw unwritten }
    }

    private mutating func compare(_ part: RecordSpool.Part) throws {
        var ledger: Ledger = Ledger(of: chain)
        try part { source, records in if source == 0 { try ledger.take(records) } }
        var sealing: Sealing = Sealing(after: consume ledger, permitting: permitted)
        try part { [names] source, records in
            if source > 0 { try sealing.take(records, of: names[source - 1]) }
        }
        sealing.finish(read: read, isWhole: unread.isEmpty)
        try entries?.append(sealing.sealEntries)
        findings += sealing.findings.prefix(SealRound.shownCount - findings.count)
        findingsCount += sealing.findings.count
        if sealing.findings.contains(where: { $0.kind == .missing || $0.kind == .lifted }) {
            needsSecondRound = true
        }
        factsCount += sealing.factsCount
        freshCount += sealing.freshCount
        erasedCount += sealing.erasedCount
        expiredCount += sealing.expiredCount
    }
}
