// Marks that a service's list should have and does not have yet; they outlive this program.
//
//     +PERSON STREAM TOPIC REASON      owed
//     -PERSON STREAM TOPIC REASON      listed, or lifted
//
// The file grows by lines, and a start writes it anew with what is left. A last line that was cut
// off does not count: the place in the feed had not moved past it.

import Foundation

/// One of them.
struct OwedMark: Hashable {
    fileprivate let words: String

    var person: String { String(words.prefix { $0 != " " }) }
    var isBounce: Bool { words.hasSuffix(" hard_bounce") }
}

extension OwedMark {
    init(_ line: FeedLine) {
        words = "\(line.person) \(line.stream ?? "-") \(line.topic ?? "-") \(line.reason)"
    }
}

/// All of them.
struct OwedMarks {
    private let path: String
    private(set) var marks: Set<OwedMark> = []
    private var unwritten: String = ""

    init(path: String) throws(Failure) {
        self.path = path
        if FileManager.default.fileExists(atPath: path) {
            let bytes = try Files.read(path, limitBytes: Files.size(path))
            for line in bytes.split(separator: 0x0A, omittingEmptySubsequences: false).dropLast() {
                let mark = OwedMark(words: String(decoding: line.dropFirst(), as: UTF8.self))
                if line.first == 0x2B { marks.insert(mark) } else { marks.remove(mark) }
            }
        }
        try Files.replace(path, marks.flatMap { "+\($0.words)\n".utf8 }, mode: 0o600)
    }

    mutating func insert(_ mark: OwedMark) {
        if marks.insert(mark).inserted { unwritten += "+\(mark.words)\n" }
    }

    mutating func remove(_ mark: OwedMark) {
        if marks.remove(mark) != nil { unwritten += "-\(mark.words)\n" }
    }

    /// Puts what has changed on the disk.
    mutating func keep() throws(Failure) {
        guard !unwritten.isEmpty else { return }
        try Files.append(path, Array(unwritten.utf8))
        unwritten = ""
    }
}
