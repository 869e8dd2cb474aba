// Maps positions in a JavaScript bundle to the files and lines that the author wrote.
//
// The table is the bundle's last line, so every node can name a `.ts` line, whichever machine built
// the version:
//
//     //# quellLines={"files":["src/index.ts"],"rows":[[line, column, file, source line], ...]}
//
// A row holds from its position until the next row. Within it, both line numbers advance together.
// Lines and columns count from 1.

import Foundation

/// The line table of a bundle.
package struct SourceLines: Codable, Sendable {
    private static let marker = Array("\n//# quellLines=".utf8)

    private var files: [String]
    private var rows: [[UInt32]] = []

    /// A table without rows.
    package init(files: [String]) { self.files = files }

    /// Adds a position, unless the previous row implies it; positions must ascend.
    package mutating func add(line: UInt32, column: UInt32, file: UInt32, sourceLine: UInt32) {
        if let last = rows.last, last[2] == file, last[3] &+ line &- last[0] == sourceLine {
            return
        }
        rows.append([line, rows.last?[0] == line ? column : 0, file, sourceLine])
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
            lines.rows.allSatisfy({ $0.count == 4 && Int($0[2]) < lines.files.count })
        else { return (bundle[...], SourceLines(files: [])) }
        return (bundle[..<end], lines)
    }

    /// Such as `src/index.ts:12`.
    package func position(line: UInt32, column: UInt32) -> String {
        guard let row = rows.last(where: { ($0[0], $0[1]) <= (line, column) }) else {
            return "line \(line) of the bundle"
        }
        return "\(files[Int(row[2])].suffix(Limits.smokeNameBytes)):\(row[3] &+ line &- row[0])"
    }
}
