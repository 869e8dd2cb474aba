// Maps positions in a JavaScript bundle to the files and lines that the author wrote.
//
// The table is the bundle's last line, so every node can name a `.ts` line, whichever machine built
// the version:
//
//     //# quellLines={"files":["src/index.ts"],"rows":[[line, column, file, source line], ...]}
//
// A row holds from its position until the next row. Within it, both line numbers advance together.
// Lines and columns count from 1. A minified line holds many source lines, so a row may continue
// with pairs of steps, in columns and in source lines, each to the next position in the same file.

import Foundation

/// The line table of a bundle.
package struct SourceLines: Codable, Sendable {
    private static let marker = Array("\n//# quellLines=".utf8)

    private enum CodingKeys: CodingKey { case files, rows }

    private var files: [String]
    private var rows: [[Int]] = []
    /// The position that was added last.
    private var last: (line: Int, column: Int, file: Int, sourceLine: Int) = (0, 0, -1, 0)

    /// A table without rows.
    package init(files: [String]) { self.files = files }

    /// Adds a position, unless the previous one implies it; positions must ascend.
    package mutating func add(line: Int, column: Int, file: Int, sourceLine: Int) {
        if last.file == file, last.sourceLine + line - last.line == sourceLine { return }
        let start: Int = last.line == line ? column : 0
        if last.line == line, last.file == file {
            rows[rows.count - 1] += [column - last.column, sourceLine - last.sourceLine]
        } else {
            rows.append([line, start, file, sourceLine])
        }
        last = (line, start, file, sourceLine)
    }

    /// The bytes to append to the bundle.
    package var trailer: [UInt8] {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        // Strings and integers always encode.
        return Self.marker + ((try? encoder.encode(self)) ?? Data())
    }

    /// Separates a bundle's source from its table, which is empty if there is no readable one.
    package static func split(_ bundle: [UInt8]) -> (ArraySlice<UInt8>, SourceLines) {
        guard let end = bundle.lastIndex(of: 0x0a), bundle[end...].starts(with: marker),
            let lines = try? JSONDecoder().decode(
                SourceLines.self,
                from: Data(bundle[(end + marker.count)...])
            ),
            lines.rows.allSatisfy({
                $0.count >= 4 && $0.count % 2 == 0 && lines.files.indices.contains($0[2])
            })
        else { return (bundle[...], SourceLines(files: [])) }
        return (bundle[..<end], lines)
    }

    /// Such as `src/index.ts:12`.
    package func position(line: UInt32, column: UInt32) -> String {
        let (line, column): (Int, Int) = (Int(line), Int(column))
        guard let row = rows.last(where: { ($0[0], $0[1]) <= (line, column) }) else {
            return "line \(line) of the bundle"
        }
        var (start, sourceLine): (Int, Int) = (row[1], row[3])
        for step in stride(from: 4, to: row.count, by: 2) {
            start &+= row[step]
            guard (row[0], start) <= (line, column) else { break }
            sourceLine &+= row[step + 1]
        }
        return "\(files[row[2]].suffix(Limits.smokeNameBytes)):\(sourceLine &+ line &- row[0])"
    }

    /// Such as ` at src/index.ts:12`, for a stack's frames, innermost first; empty if none has a
    /// position.
    ///
    /// After a position in a package, it also names the author's call.
    func place(ofFrames frames: ArraySlice<Substring>) -> String {
        var first: String?
        for frame in frames {
            let numbers = frame.split(separator: "<bundle>:").dropFirst().last?
                .split { !$0.isNumber }.compactMap { UInt32($0) }
            guard let line = numbers?.first else { continue }
            let found: String = position(line: line, column: numbers?.dropFirst().first ?? 1)
            // A position without a colon is in code that the bundler added.
            if found.contains(":"), !found.contains("node_modules/") {
                return first.map { " at \($0), called from \(found)" } ?? " at \(found)"
            }
            first = first ?? found
        }
        return first.map { " at \($0)" } ?? ""
    }

    /// The text with a file and line in place of each `<bundle>:LINE:COLUMN`.
    ///
    /// If the text `isCut`, a position at its end may lack digits, and stays.
    func replacingPositions(in text: [UInt8], isCut: Bool) -> [UInt8] {
        let name: [UInt8] = Array("<bundle>".utf8)
        var rest: ArraySlice<UInt8> = text[...]
        var result: [UInt8] = []
        func number() -> UInt32? {
            guard rest.first == UInt8(ascii: ":") else { return nil }
            let digits: ArraySlice<UInt8> = rest.dropFirst().prefix { (0x30...0x39).contains($0) }
            rest = rest.dropFirst(1 + digits.count)
            return UInt32(String(decoding: digits, as: UTF8.self))
        }
        while let start = rest.firstIndex(of: name[0]) {
            result += rest[..<start]
            let isName: Bool = text[start...].starts(with: name)
            rest = text[(start + (isName ? name.count : 1))...]
            if isName, let line = number(), let column = number(), !(isCut && rest.isEmpty) {
                result += position(line: line, column: column).utf8
            } else {
                result += text[start..<rest.startIndex]
            }
        }
        return result + rest
    }

    /// The position of the end of `start`, which is the beginning of a bundle.
    package func position(after start: ArraySlice<UInt8>) -> String {
        let lastLine: ArraySlice<UInt8> = start[(start.lastIndex(of: 0x0a) ?? start.startIndex)...]
        return position(
            line: UInt32(clamping: start.count { $0 == 0x0a } + 1),
            column: UInt32(clamping: lastLine.count { !UTF8.isContinuation($0) })
        )
    }
}
