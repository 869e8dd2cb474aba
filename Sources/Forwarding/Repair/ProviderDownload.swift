// `quell import --service`: a provider's list as temporary files, one for each scope.

import Client
import Cluster
package import CommandSupport

/// A downloaded list.
package struct ProviderDownload {
    /// The entries of one scope.
    package struct Part {
        package let file: ListFile
        /// Nil if the entries need `--stream`, and it is missing.
        package let stream: String?
        package let topic: String
    }

    /// Addresses in one request for echoes, as the node limits it.
    private static let echoAddressesCount: Int = 200

    /// Those that need `--stream` come first, so that its absence stops the import before a write.
    package private(set) var parts: [Part] = []
    /// Entries that were left out because a forwarder may have added them.
    package private(set) var echoesCount: Int = 0
    private let service: MailService
    /// Nil once it is known that no entry is left out.
    private var echoNodes: Endpoints?

    /// Takes `--stream`, `--topic` and `--reason`; without nodes, all entries make one part.
    package init(
        _ service: MailService,
        stream: String?,
        topic: String,
        bounceReason: String?,
        nodes: Endpoints?,
        skipsEchoes: Bool
    ) throws {
        self.service = service
        echoNodes = skipsEchoes ? nodes : nil
        var scopes: EntryScopes = EntryScopes(stream: stream ?? "*", topic: topic)
        if service.extents.contains(.stream) {
            try nodes?.call { client throws(ClientError) in try scopes.readClass(with: client) }
        }
        let (rows, counts): ([Extent: [UInt8]], [Extent: Int]) = try read(bounceReason)
        guard !counts.isEmpty || echoesCount > 0 else {
            throw Failure(.rejectedRows, "\(service.kind) returned an empty list")
        }
        explain(counts)
        var all: [UInt8] = []
        for extent in Extent.allCases {
            guard let bytes = rows[extent] else { continue }
            let names: (stream: String, topic: String) = scopes.names(extent)
            let own: String? = stream == nil && extent != .everything ? nil : names.stream
            if nodes == nil { all += bytes } else { try add(bytes, own, names.topic) }
        }
        if !all.isEmpty { try add(all, stream, topic) }
    }

    private mutating func add(_ bytes: [UInt8], _ stream: String?, _ topic: String) throws {
        let file: ListFile = try ListFile(named: "the \(service.kind) list") { try $0(bytes) }
        parts.append(Part(file: file, stream: stream, topic: topic))
    }

    private mutating func read(_ bounceReason: String?) throws
        -> (rows: [Extent: [UInt8]], counts: [Extent: Int])
    {
        var rows: [Extent: [UInt8]] = [:]
        var counts: [Extent: Int] = [:]
        let service: MailService = service
        _ = try service.check()
        try service.forEachPage { entries in
            for one in try withoutEchoes(entries) {
                // A stated reason can stop transactional mail, so it keeps the stated scope.
                let stated: String? = one.fact == .bounce ? bounceReason : nil
                let extent: Extent = stated == nil ? one.fact.extent : .scope
                rows[extent, default: []] += one.row(stated ?? one.fact.reason(isOneTime: true))
                counts[extent, default: 0] += 1
            }
        }
        return (rows, counts)
    }

    private mutating func withoutEchoes(_ entries: [ListedEntry]) throws(Failure) -> [ListedEntry] {
        let doubtful: [String] = entries.filter { !$0.entry.isRecipients }.map(\.address)
        var echoes: Set<String> = []
        for some in doubtful.pieces(of: Self.echoAddressesCount) {
            guard let nodes = echoNodes else { break }
            let kind: String = service.kind.rawValue
            let found: [Bool] = try nodes.call { client throws(ClientError) in
                try client.echoes(among: some, service: kind)
            }
            if found.isEmpty { echoNodes = nil }
            for (address, isEcho) in zip(some, found) where isEcho { echoes.insert(address) }
        }
        var kept: [ListedEntry] = []
        for one in entries {
            if one.entry.isRecipients || !echoes.contains(one.address) {
                kept.append(one)
            } else if one.hasTags {
                kept.append(one.tagsPart)
            } else {
                echoesCount += 1
            }
        }
        return kept
    }

    private func explain(_ counts: [Extent: Int]) {
        func entries(_ count: Int) -> String { Terminal.count(count, "entry", "entries") }
        service.noteUnreadLists()
        if let count = counts[.everything] {
            note("\(entries(count)) for all marketing mail, whatever --stream names")
        }
        if let count = counts[.stream] {
            note(
                "\(entries(count)) for single tags: each stops all of --stream, or all marketing "
                    + "mail if that stream is transactional"
            )
        }
        guard echoesCount > 0 else { return }
        note(
            "\(entries(echoesCount)) skipped: `quell forward` may have added them for suppressions "
                + "that Quell has or had; pass --all if no forwarder writes to this list"
        )
    }
}
