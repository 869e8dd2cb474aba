// From a TypeScript or JavaScript entry file to the one bundle that an artifact holds.
//
//     src/index.ts ─► esbuild ─► DIR/.build/NAME.js, and its source map ─► bundle + line table
//
// A `.js` file that imports nothing but "quell" is its own bundle, and needs no esbuild. Paths in
// the bundle are relative to the function's folder, so the same sources give the same digest.

package import CommandSupport
import Foundation
import FunctionHost

/// Makes bundles.
package enum Bundler {
    /// Bundles `entry`, a path inside `folder`; esbuild's own text is the error.
    package static func bundle(
        _ entry: String,
        in folder: String,
        as name: String
    ) throws(Failure) -> [UInt8] {
        try Toolchain.make(folder + "/.build")
        let source = try Files.read("\(folder)/\(entry)", limitBytes: Toolchain.moduleBytes)
        guard let text = String(validating: source, as: UTF8.self)
        else { throw Failure(.configuration, "\(folder)/\(entry): is not UTF-8; save it as UTF-8") }
        if entry.hasSuffix(".js") || entry.hasSuffix(".mjs"), !importsFiles(text) {
            var lines = SourceLines(files: [entry])
            lines.add(line: 1, column: 1, file: 0, sourceLine: 1)
            return source + lines.trailer
        }
        let out = ".build/\(name).js"
        try esbuild(["./" + entry, "--outfile=\(out)"], in: folder, for: entry)
        let map = try Files.read("\(folder)/\(out).map", limitBytes: Toolchain.moduleBytes)
        guard let lines = SourceMap.lines(map) else {
            throw Failure(.internal, "\(folder)/\(out).map: is not a source map")
        }
        let bundle = try Files.read("\(folder)/\(out)", limitBytes: Toolchain.moduleBytes)
        return withoutByteOrderMarks(bundle) + lines.trailer
    }

    /// Removes the byte order mark that esbuild leaves at the start of an imported text file.
    ///
    /// The file's string follows a comment with its name, inside a wrapper if it is loaded lazily.
    private static func withoutByteOrderMarks(_ bundle: [UInt8]) -> [UInt8] {
        let text: String = String(decoding: bundle, as: UTF8.self)
        let file: String = #"^// .*\.(?:txt|html|css)\n(?:(?:var |__export|  |\}\);).*\n){0,8}?"#
        let pattern: String = "(?m)(" + file + #"(?:var | +)[^ \n]+ = ["'`])\\uFEFF"#
        return Array(
            text.replacingOccurrences(of: pattern, with: "$1", options: .regularExpression).utf8
        )
    }

    /// The folder in which the engine's files ship; nil if this build has none.
    static func shippedFolder() throws(Failure) -> String? {
        EngineLibrary.places(beside: try FunctionKitSources.program(), folder: "javascript")
            .first { FileManager.default.fileExists(atPath: $0 + "/engine.wasm") }
    }

    /// Whether a module imports anything but "quell" and "quell:test".
    private static func importsFiles(_ text: String) -> Bool {
        let statement = #"(?m)(^|;)[ \t\x{feff}]*(import|(import|export)\b[^;'"`()=]*\bfrom)\s*"#
        let pattern = "(\(statement)" + #"|\b(import|require)\s*\(\s*)["'](?!quell(:test)?["'])"#
        return text.range(of: pattern, options: .regularExpression) != nil
    }

    private static func esbuild(
        _ arguments: [String],
        in folder: String,
        for entry: String
    ) throws(Failure) {
        let path = ProcessInfo.processInfo.environment["PATH"] ?? ""
        let places =
            [try shippedFolder()].compactMap { $0 } + path.split(separator: ":").map(String.init)
        guard
            let program = places.map({ $0 + "/esbuild" })
                .first(where: FileManager.default.isExecutableFile)
        else {
            throw Failure(
                .configuration,
                "\(folder)/\(entry): needs esbuild, which is not in PATH; install it "
                    + "(apt install esbuild), or write a single .js file"
            )
        }
        let options = [
            "--bundle", "--format=esm", "--target=es2022", "--platform=neutral",
            "--main-fields=module,main", "--conditions=worker", "--external:quell",
            "--external:quell:test", "--loader:.html=text", "--loader:.css=text",
            "--sourcemap=external", "--sources-content=false", "--log-level=error", "--color=false",
        ]
        let done: (isSuccess: Bool, text: String)
        do {
            done = try Toolchain.execute(program, arguments + options, withErrors: true, in: folder)
        } catch { throw Failure(.internal, "\(program) cannot be run: \(error)") }
        guard done.isSuccess else { throw Failure(.configuration, "esbuild says:\n\(done.text)") }
    }
}
