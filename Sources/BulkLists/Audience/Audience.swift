// `quell check --file LIST`: an audience of any length, asked about piece by piece.
//
//     list ──► 10,000 people ──► a node ──► nobody can say? the next node ──► send, stop, ask again
//                                  └── two pieces at a time, answered in the order of the list
//
// Who is not known is asked about at every node, and once more for some seconds: a node that lost
// the others knows again by then. When that was in vain once, later pieces get one round, so that a
// cluster that is gone costs a list seconds and not hours.

package import Client
import ClientBulk
import CommandSupport
import Foundation
import Synchronization

/// What became of a piece: a result for each person.
package struct AudienceAnswer: Sendable {
    package var results: [CheckResult]
    /// The oldest proof of freshness behind them.
    package var stalenessMillis: Int64?
    /// Who answered last.
    package var node: String?
    /// Why somebody is still unknown.
    var obstacle: String?
}

/// Asks about the people of a list.
final class AudienceAsker: Sendable {
    private struct State {
        /// When each node last did not answer.
        var silent: [String: Date] = [:]
        var hasWaited = false
        var turn = 0
    }

    private static let patience: Duration = .seconds(10)
    /// For so long a node that did not answer is asked last.
    private static let silenceSeconds = 60.0

    private let doors: Endpoints
    private let stream: String
    private let topic: String
    private let message: String?
    private let tag: String?
    private let attributes: MessageAttributes
    private let columns: [AttributeColumn]
    private let isPreview: Bool?
    private let left: LeftByList
    private let state = Mutex(State())

    init(
        _ doors: Endpoints,
        stream: String,
        topic: String,
        message: String?,
        tag: String?,
        attributes: MessageAttributes,
        columns: [AttributeColumn],
        isPreview: Bool?,
        left: LeftByList
    ) {
        self.tag = tag
        self.attributes = attributes
        self.columns = columns
        self.isPreview = isPreview
        self.left = left
        self.doors = doors
        self.stream = stream
        self.topic = topic
        self.message = message
    }

    /// Asks until everybody is known, or nobody can say.
    func ask(_ people: [AudienceMember], while isWanted: () -> Bool) throws(Failure)
        -> AudienceAnswer
    {
        var answer = AudienceAnswer(results: [])
        answer.results = people.map { left.has($0) ? .stoppedInList : .unasked }
        for round in Polling(for: AudienceAsker.patience, every: .milliseconds(250)) {
            guard isWanted() else { break }
            for address in nodes() {
                let open = people.indices.filter { !answer.results[$0].isKnown }
                if open.isEmpty { return answer }
                try ask(address, people, open, into: &answer)
            }
            if answer.results.allSatisfy(\.isKnown) { return answer }
            let isLate: Bool = round.isLate
            let isOver = state.withLock { state in
                if isLate { state.hasWaited = true }
                return state.hasWaited
            }
            if isOver { return answer }
        }
        return answer
    }

    private func ask(
        _ address: String,
        _ people: [AudienceMember],
        _ open: [Int],
        into answer: inout AudienceAnswer
    ) throws(Failure) {
        var attributes: MessageAttributes = attributes
        if !columns.isEmpty {
            attributes = attributes.adding(each: columns.values(of: open.map { people[$0] }))
        }
        let found: CheckAnswer
        do throws(ClientError) {
            let client = try QuellClient(address: address, key: doors.key)
            found = client.check(
                stream: stream,
                topic: topic,
                addresses: open.flatMap { people[$0].spellings },
                message: message,
                tag: tag,
                attributes: attributes,
                preview: isPreview ?? false,
                refusesCaps: isPreview == nil && message == nil
            )
        } catch { throw Failure(error) }
        if let fault = found.failure {
            let failure = Failure(fault)
            guard failure.code == .unreachable else { throw failure }
            answer.obstacle = failure.description
            state.withLock { $0.silent[address] = Date() }
        }
        var next = 0
        for person in open {
            let count = people[person].spellings.count
            answer.results[person] = .worst(of: found.results[next..<next + count])
            next += count
        }
        answer.node = found.node ?? answer.node
        if let age = found.stalenessMillis {
            answer.stalenessMillis = max(answer.stalenessMillis ?? 0, age)
        }
    }

    /// Each piece begins at another node; those that were silent lately come last.
    private func nodes() -> [String] {
        let now = Date()
        let (turn, silent) = state.withLock { state in
            state.turn += 1
            return (state.turn, state.silent)
        }
        let all = doors.addresses
        let turned = all.indices.map { all[($0 + turn) % all.count] }
        func isSilent(_ address: String) -> Bool {
            silent[address].map {
                now.timeIntervalSince($0) < AudienceAsker.silenceSeconds
            } ?? false
        }
        return turned.filter { !isSilent($0) } + turned.filter(isSilent)
    }
}

/// The three files of a split and the explanations of rules, for their owner alone.
///
/// They get their names when the list is done: one that is not there was not finished, and what an
/// earlier run left is gone from the start. The list itself may be one of those: it stays until
/// then, but for `may-send.txt`, which somebody would take for the answer.
struct AudienceFiles {
    static let names = ["may-send.txt", "must-not.txt", "ask-again.txt"]
    /// The fourth file, which appears only if a rule has denied or postponed a message.
    static let rulesName: String = "by-rule.csv"
    private static let allNames: [String] = names + [rulesName]
    private static let bufferBytes = 65_536
    /// Above people with several addresses; who is asked about again needs all of them.
    private static let header = "email,other emails"

    private let folder: String
    private let input: String
    private var files: [FileHandle] = []
    private var lines = [Data(), Data(), Data(), Data()]
    private var hasRules: Bool = false
    private let columns: [AttributeColumn]
    /// The third file has a header, because of further addresses or attributes.
    private var hasOthers = false
    /// Hashes of the addresses that a rule denied; another row's attributes may allow them.
    private var denied: Set<Int> = []

    /// Deletes what an earlier run left in a folder, unless it is the list; `-` is standard input.
    ///
    /// A pipe may be fed from any of these files. It therefore costs only `may-send.txt`, after its
    /// first byte or its end, and `finish` replaces the others.
    /// - Returns: the path from which to read the list.
    static func removeAll(in folder: String, except list: String) throws(Failure) -> String {
        let input: String = list == "-" ? "/dev/stdin" : list
        let paths: [String] = allNames.map { "\(folder)/\($0)" }
        let parts: [String] = paths.map { $0 + ".part" }
        let isRefused: Bool =
            Files.isSame(paths[0], list) || parts.contains { Files.isSame($0, input) }
        guard !isRefused else {
            throw Failure(.usage, "\(list): --into would overwrite it; choose another directory")
        }
        let disk: FileManager = FileManager.default
        var status: stat = stat()
        let isPipe: Bool =
            (unsafe stat(input, &status)) == 0
            && [S_IFIFO, S_IFSOCK].contains(status.st_mode & S_IFMT)
        let wait: PipeWait? = isPipe && disk.fileExists(atPath: paths[0]) ? PipeWait(list) : nil
        defer { wait?.end() }
        let earlier: [String] = (isPipe ? [paths[0]] : paths) + parts
        for old in earlier where disk.fileExists(atPath: old) && !Files.isSame(old, input) {
            do { try disk.removeItem(atPath: old) } catch {
                throw Failure(.configuration, "\(folder): cannot be written; check the folder")
            }
        }
        return wait?.path ?? list
    }

    /// - Parameters:
    ///   - folder: made if it is not there.
    ///   - list: the file that is read.
    ///   - columns: the attributes that the next run needs too.
    /// - Throws: a folder that cannot be written.
    init(_ folder: String, from list: String, columns: [AttributeColumn]) throws(Failure) {
        self.folder = folder
        input = list == "-" ? "/dev/stdin" : list
        self.columns = columns
        let paths = AudienceFiles.allNames.map { "\(folder)/\($0)" }
        let disk = FileManager.default
        do {
            try disk.createDirectory(atPath: folder, withIntermediateDirectories: true)
            for path in paths {
                let mode = [FileAttributeKey.posixPermissions: 0o600]
                guard disk.createFile(atPath: path + ".part", contents: nil, attributes: mode),
                    let file = FileHandle(forWritingAtPath: path + ".part")
                else { throw CocoaError(.fileWriteNoPermission) }
                files.append(file)
            }
        } catch { throw Failure(.configuration, "\(folder): cannot be written; check the folder") }
    }

    mutating func write(_ person: AudienceMember, _ result: CheckResult) throws(Failure) {
        let place = result.mayBeSent ? 0 : result.isFinal ? 1 : 2
        if place == 2 {
            try writeAgain(person)
        } else {
            lines[place].append(contentsOf: person.spellings[0].utf8)
        }
        if place == 1, let reason = result.reason {
            lines[place].append(0x09)
            lines[place].append(contentsOf: reason.utf8)
        }
        lines[place].append(0x0A)
        if lines[place].count >= AudienceFiles.bufferBytes { try flush(place) }
        if let rule = result.rule { try explain(person, result, rule: rule) }
    }

    private mutating func explain(
        _ person: AudienceMember,
        _ result: CheckResult,
        rule: String
    ) throws(Failure) {
        if !hasRules {
            lines[3].append(contentsOf: "email,decision,rule,rule_reason,not_before\n".utf8)
        }
        hasRules = true
        if result.isFinal, !columns.isEmpty {
            denied.formUnion(person.spellings.map { $0.lowercased().hashValue })
        }
        let texts: [String] = [
            result.isFinal ? "deny" : "later", rule, result.ruleReason ?? "",
            result.notBefore ?? "",
        ]
        let fields: [String] = [CSVText.address(person.spellings[0])] + texts.map(CSVText.field)
        lines[3].append(contentsOf: (fields.joined(separator: ",") + "\n").utf8)
        if lines[3].count >= AudienceFiles.bufferBytes { try flush(3) }
    }

    /// A row of a list, so that the next run asks about the same addresses.
    private mutating func writeAgain(_ person: AudienceMember) throws(Failure) {
        let others = person.spellings.dropFirst()
        let hasColumns: Bool = !others.isEmpty || !columns.isEmpty
        if hasColumns, !hasOthers { try nameColumns() }
        lines[2].append(contentsOf: AudienceFiles.field(person.spellings[0]).utf8)
        guard hasColumns else { return }
        for cell in [others.joined(separator: ", ")] + person.attributes.map({ $0 ?? "" }) {
            lines[2].append(0x2C)
            lines[2].append(contentsOf: AudienceFiles.field(cell).utf8)
        }
    }

    /// Puts the header above those who were written without one, as most lists need none.
    private mutating func nameColumns() throws(Failure) {
        hasOthers = true
        let path = "\(folder)/\(AudienceFiles.names[2]).part"
        try flush(2)
        do {
            guard let before = FileHandle(forReadingAtPath: path) else {
                throw CocoaError(.fileReadUnknown)
            }
            try FileManager.default.removeItem(atPath: path)
            let mode = [FileAttributeKey.posixPermissions: 0o600]
            let headings: String = columns.map { "," + AudienceFiles.field($0.heading) }.joined()
            let begin = Data("\(AudienceFiles.header)\(headings)\n".utf8)
            guard FileManager.default.createFile(atPath: path, contents: begin, attributes: mode),
                let file = FileHandle(forWritingAtPath: path)
            else { throw CocoaError(.fileWriteNoPermission) }
            try file.seekToEnd()
            while let some = try before.read(upToCount: AudienceFiles.bufferBytes), !some.isEmpty {
                try file.write(contentsOf: some)
            }
            try files[2].close()
            files[2] = file
        } catch { throw Failure(.configuration, "\(folder): cannot be written; is the disk full?") }
    }

    /// A field of a CSV, in quotes where it needs them.
    private static func field(_ text: String) -> String {
        guard text.utf8.contains(where: { [0x22, 0x2C, 0x3B].contains($0) }) else { return text }
        let parts = text.split(separator: "\"", omittingEmptySubsequences: false)
        return "\"\(parts.joined(separator: "\"\""))\""
    }

    private mutating func flush(_ place: Int) throws(Failure) {
        do {
            try files[place].write(contentsOf: lines[place])
            lines[place].removeAll(keepingCapacity: true)
        } catch { throw Failure(.configuration, "\(folder): cannot be written; is the disk full?") }
    }

    /// Removes the addresses that another row denies from the first file, in place.
    private func removeDenied() throws {
        let url: URL = URL(filePath: "\(folder)/\(AudienceFiles.names[0]).part")
        let source: FileHandle = try FileHandle(forReadingFrom: url)
        var (rest, removed): ([UInt8], Int) = ([], 0)
        try files[0].seek(toOffset: 0)
        while let some = try source.read(upToCount: AudienceFiles.bufferBytes), !some.isEmpty {
            let rows: [ArraySlice<UInt8>] = (rest + some)
                .split(separator: 0x0A, omittingEmptySubsequences: false)
            rest = Array(rows.last ?? [])
            let kept: [ArraySlice<UInt8>] = rows.dropLast().filter {
                !denied.contains(String(decoding: $0, as: UTF8.self).lowercased().hashValue)
            }
            removed += rows.count - 1 - kept.count
            try files[0].write(contentsOf: kept.flatMap { Array($0) + [0x0A] })
        }
        try files[0].truncate(atOffset: try files[0].offset())
        guard removed > 0 else { return }
        note("allowed rows whose address another row denies, left out of may-send.txt: \(removed)")
    }

    /// Gives the files their names.
    mutating func finish() throws(Failure) {
        for place in files.indices { try flush(place) }
        do {
            if !denied.isEmpty { try removeDenied() }
            for (name, file) in zip(AudienceFiles.allNames, files) {
                guard hasRules || name != AudienceFiles.rulesName else {
                    let old: String = "\(folder)/\(name)"
                    try FileManager.default.removeItem(atPath: old + ".part")
                    if FileManager.default.fileExists(atPath: old), !Files.isSame(old, input) {
                        try FileManager.default.removeItem(atPath: old)
                    }
                    continue
                }
                try file.synchronize()
                try file.close()
                try Files.move("\(folder)/\(name).part", to: "\(folder)/\(name)")
            }
        } catch { throw Failure(.configuration, "\(folder): cannot be written; is the disk full?") }
    }
}
