// Where a key comes from: a file or standard input, never an argument, which the process list and
// the shell's history keep.
//
//     FILE, @FILE    a file
//     -              standard input

import Foundation
package import TextFiles

/// What stands behind an option or a variable that names a key.
public enum KeyFile {
    /// The file to read, `/dev/stdin` for `-`.
    public static func path(_ word: String) -> String {
        if word == "-" { return "/dev/stdin" }
        return word.hasPrefix("@") ? String(word.dropFirst()) : word
    }

    /// The path as an error may repeat it.
    ///
    /// Somebody may have given the key itself in the place of its file. So a single word that names
    /// no file and has no dot, which no key has either, is left out.
    public static func spoken(_ path: String) -> String {
        let files = FileManager.default
        // Not by NSString, which traps on a path of one character.
        let end = path.lastIndex(of: "/")
        let folder = end.map { String(path[..<$0]) } ?? ""
        let name = end.map { String(path[path.index(after: $0)...]) } ?? path
        let isWord = folder.isEmpty || folder == files.currentDirectoryPath
        if !isWord || name.contains(".") || files.fileExists(atPath: path) { return path }
        return "that file"
    }

    /// Its text as UTF-8; nil for what cannot be read or is too long to be a key.
    public static func read(_ path: String) -> [UInt8]? { try? text(path) }

    /// The same, with the cause of a failure.
    package static func text(_ path: String) throws(TextFileError) -> [UInt8] {
        Array(try TextFile.secret(path, limitBytes: Limits.keyFileBytes).utf8)
    }
}
