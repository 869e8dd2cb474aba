// Reads the source map that esbuild wrote (ECMA-426) into the smaller line table of a bundle.

import Foundation
import FunctionHost

/// The members of a source map that a line table needs.
struct SourceMap: Decodable {
    private static let base64 = Array(
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/".utf8
    )

    let sources: [String]
    let mappings: String

    /// The table for a map that lies in DIR/.build; nil if the map is malformed.
    static func lines(_ bytes: [UInt8], of bundle: [UInt8]) -> SourceLines? {
        guard let map = try? JSONDecoder().decode(SourceMap.self, from: Data(bytes)) else {
            return nil
        }
        var lines = SourceLines(
            files: map.sources.map { $0.hasPrefix("../") ? String($0.dropFirst(3)) : $0 }
        )
        var (file, sourceLine) = (0, 0)
        var cursor: BundleCursor = BundleCursor(bundle)
        let groups = map.mappings.utf8.split(separator: 0x3b, omittingEmptySubsequences: false)
        for (line, group) in groups.enumerated() {
            var column = 0
            for segment in group.split(separator: 0x2c) {
                guard let steps = numbers(segment), let first = steps.first else { return nil }
                column += first
                guard steps.count >= 4 else { continue }
                file += steps[1]
                sourceLine += steps[2]
                guard map.sources.indices.contains(file) else { return nil }
                cursor.advance(to: (line, column))
                lines.add(
                    line: cursor.line,
                    column: cursor.column,
                    file: file,
                    sourceLine: sourceLine + 1
                )
            }
        }
        return lines
    }

    /// Base64 VLQ: five bits in each digit, the lowest first; a number's lowest bit is its sign.
    private static func numbers(_ segment: some Sequence<UInt8>) -> [Int]? {
        var numbers: [Int] = []
        var (value, shift) = (0, 0)
        for letter in segment {
            guard let digit = base64.firstIndex(of: letter), shift <= 30 else { return nil }
            value |= (digit & 31) << shift
            shift += 5
            guard digit < 32 else { continue }
            numbers.append(value & 1 == 1 ? -(value >> 1) : value >> 1)
            (value, shift) = (0, 0)
        }
        return shift == 0 ? numbers : nil
    }
}

/// Converts the positions of a source map into those that the engine reports.
///
/// A map counts UTF-16 units from 0, and knows several line terminators. The engine counts code
/// points from 1, and only line feeds. On a minified line, each emoji would shift all that follows.
private struct BundleCursor {
    private(set) var line: Int = 1
    private(set) var column: Int = 1
    private var mapped: (line: Int, column: Int) = (0, 0)
    private var rest: String.UnicodeScalarView.Iterator

    init(_ bundle: [UInt8]) {
        rest = String(decoding: bundle, as: UTF8.self).unicodeScalars.makeIterator()
    }

    mutating func advance(to target: (line: Int, column: Int)) {
        while mapped < target, let scalar = rest.next() {
            (line, column) = scalar == "\n" ? (line + 1, 1) : (line, column + 1)
            switch scalar {
            case "\n", "\u{2028}", "\u{2029}": mapped = (mapped.line + 1, 0)
            default: mapped.column += scalar.utf16.count
            }
        }
    }
}
