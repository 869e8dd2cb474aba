// Warns of the web and Node APIs that a bundle uses and the engine lacks. A library may catch the
// ReferenceError and return a wrong result, so fixtures do not always find them.
//
// esbuild's `--define` marks each use of such a global, and leaves local names, properties,
// strings and comments alone. Its source map then gives the file and the line.

import CommandSupport
import Foundation
import FunctionHost

/// Finds uses of missing APIs.
enum MissingAPIs {
    private static let advice: [String: String] = Dictionary(
        uniqueKeysWithValues: [
            "Intl": #"format numbers with `toFixed`, and local times with `TimeZone` from "quell""#,
            "Temporal": #"use `TimeZone` from "quell" for local times"#,
            "structuredClone": "copy with `JSON.parse(JSON.stringify(value))`",
            "ReadableStream WritableStream TransformStream CompressionStream DecompressionStream":
                "read the whole body with `text()` or `bytes()`; `request_bytes` limits its size",
            "Blob File Buffer": "use `Uint8Array`, `TextEncoder`, `atob` and `btoa`",
            "setTimeout setInterval setImmediate AbortController AbortSignal":
                "a call cannot wait; use a promise or `queueMicrotask`",
            "crypto.randomUUID crypto.getRandomValues":
                "use an HMAC from `crypto.subtle`, or `Math.random` for what is not secret",
            "crypto.subtle.encrypt crypto.subtle.decrypt crypto.subtle.generateKey "
                + "crypto.subtle.deriveKey crypto.subtle.deriveBits crypto.subtle.exportKey":
                "`crypto.subtle` has only hashes, HMAC and the verification of signatures",
            "fetch XMLHttpRequest WebSocket": "send requests with `quell forward`",
            "process": "read variables and secrets from the handler's `env`",
            "performance": "use `ctx.now`",
            "WebAssembly": "deploy the module as a function of its own",
        ].flatMap { (names: String, text: String) -> [(String, String)] in
            names.split(separator: " ").map { (String($0), text) }
        }
    )
    /// Part of the name: esbuild would put a called property in parentheses.
    private static let marker: String = "quellMissing_"

    /// Prints a warning for each API and file of `script`, a path inside the folder.
    ///
    /// A script that cannot be read gets no warning, because the build reports that.
    static func warn(of script: String, in folder: String) {
        for line in (try? warnings(of: script, in: folder)) ?? [] { note("\(folder)/\(line)") }
    }

    private static func warnings(of script: String, in folder: String) throws -> [String] {
        guard let esbuild = try? Esbuild(for: script, in: folder) else {
            return try guessedWarnings(of: script, in: folder)
        }
        // Only whole globals are marked: esbuild 0.17 crashes on `a?.b()` if `a.b` is defined.
        let scopes: [String] = ["globalThis", "self", "window"]
        let defines: [String] = Set(scopes + advice.keys.map { String($0.prefix { $0 != "." }) })
            .map { "--define:\($0)=\(marker)\($0)" }
        let prefix: String = #"\#(marker)(?:(?:\#(scopes.joined(separator: "|")))\??\.)?"#
        let options: [String] = ["--minify-whitespace", "--sourcemap=external"]
        let output: String = ".build/missing.apis.js"
        let marked: [UInt8] = try esbuild.run(["./" + script] + options + defines, to: output)
        return try warnings(in: String(decoding: marked, as: UTF8.self), after: prefix) {
            FileManager.default.contents(atPath: "\(folder)/\(output).map")
                .flatMap { SourceMap.lines(Array($0), of: marked) }
        }
    }

    /// For a single file on a machine without esbuild; leaves out names that are often local.
    private static func guessedWarnings(of script: String, in folder: String) throws -> [String] {
        var lines: SourceLines = SourceLines(files: [script])
        lines.add(line: 1, column: 1, file: 0, sourceLine: 1)
        let textsAndComments: String = #"(?m)"[^"\n]*"|'[^'\n]*'|//.*|^[ \t]*/?\*.*"#
        let code: String = try String(contentsOfFile: "\(folder)/\(script)", encoding: .utf8)
            .replacingOccurrences(of: textsAndComments, with: "0", options: .regularExpression)
        return try warnings(in: code, after: #"(?<![\w$])(?!fetch|process|performance)"#) { lines }
    }

    /// `prefix` is the pattern that precedes the name of a global.
    private static func warnings(
        in text: String,
        after prefix: String,
        lines: () -> SourceLines?
    ) throws -> [String] {
        let names: String = advice.keys.joined(separator: "|").replacing(".", with: #"\??\."#)
        let pattern: String =
            #"(typeof |new |extends |!)?\#(prefix)(\#(names))\b ?"#
            + #"((?:\?\?|\|\|)?=(?!=)|[(.\[?&|])?"#
            + #"|\.(toLocale\w+(?=\((?!\)))|localeCompare(?=\([^(),]*,))"#
        let source: NSString = NSString(string: text)
        let matches: [NSTextCheckingResult] = try NSRegularExpression(pattern: pattern)
            .matches(in: text, range: NSRange(location: 0, length: source.length))
        guard !matches.isEmpty, let lines = lines() else { return [] }
        var uses: [(name: String, owner: String, position: String)] = []
        var (supplied, silenced): (Set<String>, Set<[String]>) = ([], [])
        for match in matches {
            let parts: [String] = (1...4).map {
                match.range(at: $0).length == 0 ? "" : source.substring(with: match.range(at: $0))
            }
            let (before, name, after): (String, String, String) =
                (parts[0], parts[1].filter { $0 != "?" } + parts[3], parts[2])
            let start: [UInt8] = Array(source.substring(to: match.range.location + 2).utf8)
            let position: String = lines.position(after: start[...])
            let package: String? = BundleInputs.package(of: position)
            let owner: String = package ?? String(position.prefix { $0 != ":" })
            let isUsed: Bool =
                ["new ", "extends "].contains(before) || ["(", ".", "["].contains(after)
            let isTest: Bool = before == "typeof " || !isUsed && !(before + after).isEmpty
            if after.hasSuffix("=") {
                supplied.insert(name)
            } else if name == "Intl" || advice[name] == nil {
                // A fallback for these gives another result, so a test does not excuse them.
                if before != "typeof " { uses.append((name, owner, position)) }
            } else if isTest {
                silenced.insert([name, owner])
            } else if isUsed || package == nil {
                uses.append((name, owner, position))
            }
        }
        return uses.compactMap { name, owner, position in
            guard !supplied.contains(name), silenced.insert([name, owner]).inserted else {
                return nil
            }
            return advice[name].map { "\(position): `\(name)` is not available in Quell; \($0)" }
                ?? "\(position): `\(name)` ignores its locale in Quell; write the rule yourself, "
                + #"with `TimeZone` from "quell" for local times"#
        }
    }
}
