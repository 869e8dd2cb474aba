// Gives a Swift function the style sheets and images beside its sources, as a script imports them.
//
//     Sources/logo.png ─► .build/QuellEmbeddedFiles.swift ─► EmbeddedFiles.`logo.png`
//
// The linker leaves out a file that the function does not use.

import CommandSupport
import Foundation

/// Writes the Swift source that holds these files.
enum EmbeddedFiles {
    private static let textExtensions: Set<String> = ["css", "html", "txt"]
    private static let imageTypes: [String: String] = [
        "gif": "gif", "jpeg": "jpeg", "jpg": "jpeg", "png": "png", "svg": "svg+xml", "webp": "webp",
    ]

    /// Returns the generated file's path, or no path if `sources` has nothing to embed.
    static func generate(from sources: String, into out: String) throws(Failure) -> [String] {
        // The compiler's step reports a folder that cannot be read.
        let names: [String] = (try? FileManager.default.contentsOfDirectory(atPath: sources)) ?? []
        var members: String = ""
        for name in names.sorted() where name.wholeMatch(of: /[A-Za-z0-9][-.\w]*/) != nil {
            guard let text = try content(of: "\(sources)/\(name)") else { continue }
            let literal: String = text.unicodeScalars.map { $0.escaped(asASCII: true) }.joined()
            members += "    static var `\(name)`: StaticString { \"\(literal)\" }\n"
        }
        guard !members.isEmpty else { return [] }
        let path: String = out + "/QuellEmbeddedFiles.swift"
        do {
            try Data("enum EmbeddedFiles {\n\(members)}\n".utf8).write(to: URL(filePath: path))
        } catch { throw Failure(.configuration, "\(path): cannot be written") }
        return [path]
    }

    /// A file's text, or an image's `data:` URL; nil for any other file.
    private static func content(of path: String) throws(Failure) -> String? {
        let ending: String = URL(filePath: path).pathExtension
        guard textExtensions.contains(ending) || imageTypes[ending] != nil else { return nil }
        let bytes: [UInt8] = try Files.read(path, limitBytes: Toolchain.moduleBytes)
        if let type = imageTypes[ending] {
            return "data:image/\(type);base64," + Data(bytes).base64EncodedString()
        }
        let hasByteOrderMark: Bool = bytes.starts(with: "\u{feff}".utf8)
        return String(decoding: bytes.dropFirst(hasByteOrderMark ? 3 : 0), as: UTF8.self)
    }
}
