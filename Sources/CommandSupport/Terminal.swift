// All text that a command prints passes through this file, which escapes control characters.
//
// External IDs, evidence, names and cells of lists come from other people. Printed as they are,
// they could move the cursor, rewrite earlier lines or reverse the text. An escape has the form
// `\u009b`, which means the same character inside a JSON string, so JSON output keeps its value.
// Output to a pipe is escaped too, because it often ends in `less` or a CI log.

import Foundation
import Synchronization

/// Prints a line to standard error.
package func note(_ line: String) {
    let text: String = Terminal.escaped(ListFile.named(in: line))
    FileHandle.standardError.write(Data("\(text)\n".utf8))
}

package enum Terminal {
    private static let noted: Mutex<Set<String>> = Mutex([])

    /// Standard output is a terminal, so a person reads it.
    package static let isInteractive: Bool = isatty(STDOUT_FILENO) == 1

    /// Standard error is a terminal, so a person reads notes even if the output is redirected.
    package static let showsNotes: Bool = isatty(STDERR_FILENO) == 1

    /// A row or cell: `text` at a terminal, and in a pipe the form that scripts read.
    ///
    /// A sentence has one wording.
    package static func words(_ text: String, piped: String) -> String {
        isInteractive ? text : piped
    }

    /// A number with its noun, such as `1 record` or `2 records`.
    ///
    /// Pass `plural` unless it is the noun with an `s`, as for `row is` and `rows are`.
    package static func count(
        _ number: some BinaryInteger,
        _ noun: String,
        _ plural: String? = nil
    ) -> String {
        "\(number) \(number == 1 ? noun : plural ?? noun + "s")"
    }

    /// Prints a line to standard error, unless this process has done so before.
    package static func noteOnce(_ line: String) {
        if noted.withLock({ $0.insert(line).inserted }) { note(line) }
    }

    /// Prints to standard output; libraries call this instead of the standard library's `print`.
    package static func write(_ text: String, terminator: String = "\n") {
        Swift.print(escaped(text), terminator: terminator)
    }

    /// The text with every control character escaped, except for tabs and line feeds.
    package static func escaped(_ text: String) -> String {
        guard text.utf8.contains(where: mayBeginControl) else { return text }
        var safe: String = ""
        for scalar in text.unicodeScalars {
            if isControl(scalar) {
                safe += String(format: "\\u%04x", scalar.value)
            } else {
                safe.unicodeScalars.append(scalar)
            }
        }
        return safe
    }

    /// The same for whole lines of UTF-8.
    package static func escaped(lines: [UInt8]) -> [UInt8] {
        // Without an early exit, the compiler tests 16 bytes at a time.
        let found: UInt8 = lines.reduce(0) { $0 | (mayBeginControl($1) ? 1 : 0) }
        guard found != 0 else { return lines }
        return Array(escaped(String(decoding: lines, as: UTF8.self)).utf8)
    }

    /// Free text as one column of a table, where a tab or a line feed would forge another.
    package static func column(_ text: String) -> String {
        text.unicodeScalars.map { $0 == "\t" ? "\\t" : $0 == "\n" ? "\\n" : String($0) }.joined()
    }

    /// C0 and C1 controls, the controls of text direction, and Unicode's line separators.
    private static func isControl(_ scalar: Unicode.Scalar) -> Bool {
        switch scalar.value {
        case 0x09, 0x0A: false
        case ..<0x20, 0x7F...0x9F, 0x061C, 0x200E, 0x200F, 0x2028...0x202E, 0x2066...0x2069: true
        default: false
        }
    }

    private static func mayBeginControl(_ byte: UInt8) -> Bool {
        byte >= 0x7F || byte < 0x20 && byte != 0x09 && byte != 0x0A
    }
}
