// From a TypeScript or JavaScript entry file to the one bundle that an artifact holds.
//
//     src/index.ts ─► esbuild ─► .build/NAME.js ─► esbuild ─► NAME.min.js ─► bundle + line table
//
// The first pass bundles and the second minifies. Between them, comments still show which strings
// are imported files.
//
// A `.js` file that imports nothing but "quell" is its own bundle, and needs no esbuild. Paths in
// the bundle are relative to the function's folder, so the same sources give the same digest.

package import CommandSupport
import Foundation
import FunctionHost

/// Makes bundles.
package enum Bundler {
    /// Only the platform `browser` obeys a `browser` field that replaces single files.
    private static let bundling: [String] = [
        "--bundle", "--platform=browser", "--main-fields=browser,module,main",
        "--conditions=worker", "--define:process.env.NODE_ENV=\"production\"",
        "--external:quell", "--external:quell:test", "--loader:.html=text", "--loader:.css=text",
        "--loader:.svg=base64", "--loader:.png=dataurl", "--loader:.jpg=dataurl",
        "--loader:.jpeg=dataurl", "--loader:.gif=dataurl", "--loader:.webp=dataurl",
        "--sourcemap=linked",
    ]
    /// Functions and classes keep their `name`, which a script may depend on.
    private static let minifying: [String] = ["--minify", "--keep-names", "--sourcemap=external"]
    /// The symbols of a `using` declaration, which QuickJS lacks.
    private static let disposalSymbols: String =
        #"--banner:js=for(let n of["dispose","asyncDispose"])Symbol[n]??=Symbol.for("Symbol."+n);"#

    /// Bundles `entry`, a path inside `folder`; esbuild's own text is the error.
    package static func bundle(
        _ entry: String,
        in folder: String,
        as name: String,
        warns: Bool = true
    ) throws(Failure) -> [UInt8] {
        try Toolchain.make(folder + "/.build")
        let source = try Files.read("\(folder)/\(entry)", limitBytes: Toolchain.moduleBytes)
        guard let text = String(validating: source, as: UTF8.self)
        else { throw Failure(.configuration, "\(folder)/\(entry): is not UTF-8; save it as UTF-8") }
        let (plain, small): (String, String) = (".build/\(name).js", ".build/\(name).min.js")
        if entry.hasSuffix(".js") || entry.hasSuffix(".mjs"), !importsFiles(text) {
            // An earlier build may have listed its inputs.
            try? FileManager.default.removeItem(atPath: "\(folder)/\(plain).json")
            if warns { MissingAPIs.warn(of: entry, in: folder) }
            var lines = SourceLines(files: [entry])
            lines.add(line: 1, column: 1, file: 0, sourceLine: 1)
            return source + strictMarker(for: source) + lines.trailer
        }
        let esbuild: Esbuild = try Esbuild(for: entry, in: folder)
        let linked: [UInt8] = try esbuild.bundle(bundling, to: plain)
        do {
            try Data(withImportsCompleted(linked).utf8).write(
                to: URL(filePath: "\(folder)/\(plain)")
            )
        } catch { throw Failure(.configuration, "\(folder)/\(plain): cannot be written") }
        if warns { MissingAPIs.warn(of: plain, in: folder) }
        let banner: [String] = Esbuild.adds("__using", to: linked) ? [disposalSymbols] : []
        let bundle: [UInt8] = try esbuild.run([plain] + minifying + banner, to: small)
        let map = try Files.read("\(folder)/\(small).map", limitBytes: Toolchain.moduleBytes)
        guard let lines = SourceMap.lines(map, of: bundle) else {
            throw Failure(.internal, "\(folder)/\(small).map: is not a source map")
        }
        return bundle + strictMarker(for: bundle) + lines.trailer
    }

    /// The comment that makes a message's property throw if `sees` does not list it (engine.c).
    ///
    /// Bundles of 0.3.0 lack the comment, and still read `undefined`.
    private static func strictMarker(for source: [UInt8]) -> [UInt8] {
        let text: String = String(decoding: source, as: UTF8.self)
        let use = text.range(of: #"\b(tenant|tag|attributes)\b"#, options: .regularExpression)
        return use == nil ? [] : Array("\n//# strictMessage".utf8)
    }

    /// Removes the byte order mark of an imported text file, and makes an SVG file a `data:` URL.
    ///
    /// esbuild's own URL for an SVG file contains quotes, which would end an attribute or `url()`.
    private static func withImportsCompleted(_ bundle: [UInt8]) -> String {
        // The file's string follows a comment with its name, inside a wrapper if it loads lazily.
        func opening(_ extensions: String) -> String {
            #"(?m)(^// .*\.(?:\#(extensions))(?:[?#].*)?\n(?:(?:var |__export|  |\}\);).*\n){0,8}?"#
                + #"(?:var | +)[^ \n]+ = ["'`])"#
        }
        let svg: String = "$1data:image/svg+xml;base64,"
        let text: String = String(decoding: bundle, as: UTF8.self)
        return [(opening("txt|html|css") + #"\\uFEFF"#, "$1"), (opening("svg"), svg)].reduce(text) {
            $0.replacingOccurrences(of: $1.0, with: $1.1, options: .regularExpression)
        }
    }

    /// The folder in which the engine's files and esbuild ship.
    static func shippedFolder() throws(Failure) -> String {
        let found: String? =
            EngineLibrary.places(beside: try FunctionKitSources.program(), folder: "javascript")
            .first { FileManager.default.fileExists(atPath: $0 + "/engine.wasm") }
        guard let found else {
            throw Failure(
                .configuration,
                "this build of Quell has no JavaScript engine; install a package, or see what "
                    + "`make build` reports"
            )
        }
        return found
    }

    /// Whether a module imports anything but "quell" and "quell:test".
    private static func importsFiles(_ text: String) -> Bool {
        let statement = #"(?m)(^|;)[ \t\x{feff}]*(import|(import|export)\b[^;'"`()=]*\bfrom)\s*"#
        let pattern = "(\(statement)" + #"|\b(import|require)\s*\(\s*)["'](?!quell(:test)?["'])"#
        return text.range(of: pattern, options: .regularExpression) != nil
    }
}
