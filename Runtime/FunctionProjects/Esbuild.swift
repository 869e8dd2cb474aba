// Runs esbuild, so that a project means the same as with the system's own version.
//
// Version 0.18 changed what a tsconfig.json means if it leaves settings out: decorators became the
// standard ones, and class fields began to follow `target`. Where projects were built with 0.17,
// later versions therefore get the earlier defaults, with the project's own file on top. That
// works for one tsconfig.json, so a project with several is tried with 0.17 first.

import CommandSupport
import Foundation

/// The esbuild program, for one entry file.
struct Esbuild {
    private var program: String
    private let folder: String
    private let entry: String
    private let keepsEarlierDefaults: Bool
    /// The system's esbuild; nil if there is none, or if QUELL_ESBUILD has chosen the program.
    private let fallback: String?

    /// Takes QUELL_ESBUILD, else the program that ships with Quell, else the one in PATH.
    init(for entry: String, in folder: String) throws(Failure) {
        let variables: [String: String] = ProcessInfo.processInfo.environment
        let path: [String] = (variables["PATH"] ?? "").split(separator: ":").map(String.init)
        let shipped: [String] = [try Bundler.shippedFolder()].compactMap { $0 }
        let places: [String] = shipped + path
        let chosen: String? = variables["QUELL_ESBUILD"].map(Self.absolute)
        let candidates: [String] = chosen.map { [$0] } ?? places.map { $0 + "/esbuild" }
        guard let found = candidates.first(where: FileManager.default.isExecutableFile) else {
            let place: String = chosen.map { "at \($0) (QUELL_ESBUILD)" } ?? "in PATH"
            throw Failure(
                .configuration,
                "\(folder)/\(entry): needs esbuild, which is not \(place); install it "
                    + "(apt install esbuild), or write a single .js file"
            )
        }
        (program, self.folder, self.entry) = (found, folder, entry)
        // Release 0.6.0 used the system's esbuild. A tarball has that of the system that built it.
        let system: String? = (shipped.map { $0 + "/system" } + path).map { $0 + "/esbuild" }
            .first(where: FileManager.default.isExecutableFile)
        let version: String? = system.flatMap {
            try? Toolchain.execute($0, ["--version"], withErrors: false, in: ".").1
        }
        keepsEarlierDefaults = Self.hasEarlierDefaults(version ?? "0.17")
        fallback = chosen == nil ? system : nil
    }

    private static func hasEarlierDefaults(_ version: String) -> Bool {
        version.compare("0.18", options: .numeric) == .orderedAscending
    }

    /// Writes `output`, a path inside the folder, and returns it; esbuild's own text is the error.
    func run(_ arguments: [String], to output: String) throws(Failure) -> [UInt8] {
        let options: [String] = [
            "--format=esm", "--target=es2022", "--sources-content=false", "--log-level=error",
            "--color=false", "--outfile=\(output)",
        ]
        _ = try execute(arguments + options)
        return try Files.read("\(folder)/\(output)", limitBytes: Toolchain.moduleBytes)
    }

    /// Bundles the entry file under the project's tsconfig.json, and lists the inputs beside it.
    func bundle(_ options: [String], to output: String, warns: Bool) throws(Failure) -> [UInt8] {
        let arguments: [String] = ["./" + entry, "--metafile=\(output).json"] + options
        let version: String = try execute(["--version"])
        guard keepsEarlierDefaults, !Self.hasEarlierDefaults(version) else {
            return try run(arguments, to: output)
        }
        let own: String? = configuration(of: entry)
        let withDefaults: [String] = arguments + ["--tsconfig=" + (try writeDefaults(below: own))]
        // That option hides every other tsconfig.json, which a folder of shared code may need.
        if let bundle = try? run(withDefaults, to: output),
            BundleInputs(of: "\(folder)/\(output)").ownFiles.allSatisfy({
                [own, nil].contains(configuration(of: $0))
            })
        {
            return bundle
        }
        func warn(_ text: String) {
            if warns { note("\(folder)/\(entry): imports code with another tsconfig.json\(text)") }
        }
        let wantsStandardDecorators: Bool = hasLegacyDecorators == false
        if let fallback {
            var earlier: Esbuild = self
            earlier.program = fallback
            if let bundle = try? earlier.run(arguments, to: output),
                !wantsStandardDecorators || !Self.adds("__decorateClass", to: bundle)
            {
                return bundle
            }
        }
        if let bundle = try? run(arguments, to: output),
            wantsStandardDecorators || !Self.adds("__decoratorStart", to: bundle)
        {
            if !wantsStandardDecorators {
                warn("; class fields follow each `target` unless `useDefineForClassFields` is set")
            }
            return bundle
        }
        let bundle: [UInt8] = try run(withDefaults, to: output)
        warn(", which was ignored; set `experimentalDecorators` in each one")
        return bundle
    }

    /// A warning if the bundle has legacy decorators that the project did not ask for.
    func decoratorWarning(for bundle: [UInt8]) -> String? {
        guard Self.adds("__decorateClass", to: bundle), hasLegacyDecorators != true else {
            return nil
        }
        // A current esbuild honours the setting, so another tsconfig.json has asked for them.
        if hasLegacyDecorators == false, let version = try? execute(["--version"]),
            !Self.hasEarlierDefaults(version)
        {
            return nil
        }
        return "\(entry): decorators were compiled in TypeScript's legacy form; "
            + (hasLegacyDecorators == nil
                ? "set `experimentalDecorators` in tsconfig.json, to false for standard ones"
                : "standard ones need esbuild 0.21 or later")
    }

    /// A warning if class fields in the bundle at `output` depend on the system's esbuild.
    func classFieldWarning(for output: String) -> String? {
        let sources: [String] = BundleInputs(of: "\(folder)/\(output)").ownFiles.sorted()
        return sources.first(where: classFieldsDependOnDefaults).map {
            "\($0): its class fields can behave differently when built with another esbuild in "
                + "PATH; set `useDefineForClassFields` in that file's tsconfig.json"
        }
    }

    /// Compiles a TypeScript file under both defaults, and compares the results.
    private func classFieldsDependOnDefaults(in source: String) -> Bool {
        guard source.range(of: #"\.[cm]?tsx?$"#, options: .regularExpression) != nil,
            let own = configuration(of: source),
            let bytes = FileManager.default.contents(atPath: "\(folder)/\(source)"),
            String(decoding: bytes, as: UTF8.self).contains("class")
        else { return false }
        let compiled: [String?] = [true, false].map { definesFields in
            let settings: String? = try? writeDefaults(below: own, definesFields: definesFields)
            return settings.flatMap {
                try? execute(["./\(source)", "--tsconfig=\($0)", "--log-level=error"])
            }
        }
        return compiled[0] != compiled[1]
    }

    /// Whether esbuild put this function of its own before the bundle's first file.
    static func adds(_ function: String, to bundle: [UInt8]) -> Bool {
        String(decoding: bundle, as: UTF8.self).components(separatedBy: "\n")
            .prefix { !$0.hasPrefix("// ") }.contains { $0.hasPrefix("var \(function) =") }
    }

    /// `experimentalDecorators` in the entry's tsconfig.json; nil if that file does not set it.
    private var hasLegacyDecorators: Bool? {
        struct Options: Decodable { let experimentalDecorators: Bool? }
        struct Content: Decodable { let compilerOptions: Options }
        let decoder: JSONDecoder = JSONDecoder()
        decoder.allowsJSON5 = true
        return configuration(of: entry).flatMap(FileManager.default.contents)
            .flatMap { try? decoder.decode(Content.self, from: $0) }?
            .compilerOptions.experimentalDecorators
    }

    /// The absolute path of the tsconfig.json that applies to a source file.
    private func configuration(of source: String) -> String? {
        var place: URL = URL(filePath: Self.absolute("\(folder)/\(source)"))
        for _ in place.pathComponents.dropFirst() {
            place.deleteLastPathComponent()
            for name in ["tsconfig.json", "jsconfig.json"] {
                let path: String = place.appending(path: name).path(percentEncoded: false)
                if FileManager.default.fileExists(atPath: path) { return path }
            }
        }
        return nil
    }

    /// Writes a configuration with the defaults of 0.17, and returns its path inside the folder.
    ///
    /// Without `definesFields`, class fields follow `target`, as they do in later versions.
    private func writeDefaults(
        below own: String?,
        definesFields: Bool = true
    ) throws(Failure) -> String {
        var options: [String: Bool] = ["experimentalDecorators": true]
        if definesFields { options["useDefineForClassFields"] = true }
        let defaults: [String: Any] = ["compilerOptions": options]
        // Version 0.17 drops an import of types whatever `verbatimModuleSyntax` says.
        let combined: [String: Any] = [
            "extends": ["./tsconfig.defaults.json", own].compactMap { $0 },
            "compilerOptions": ["verbatimModuleSyntax": false],
        ]
        for (name, content) in [("defaults", defaults), ("combined", combined)] {
            let path: String = "\(folder)/.build/tsconfig.\(name).json"
            do {
                try JSONSerialization.data(withJSONObject: content).write(to: URL(filePath: path))
            } catch { throw Failure(.configuration, "\(path): cannot be written") }
        }
        return ".build/tsconfig.combined.json"
    }

    private static func absolute(_ path: String) -> String {
        URL(filePath: path).absoluteURL.resolvingSymlinksInPath().path(percentEncoded: false)
    }

    private func execute(_ arguments: [String]) throws(Failure) -> String {
        let done: (isSuccess: Bool, text: String)
        do {
            done = try Toolchain.execute(program, arguments, withErrors: true, in: folder)
        } catch { throw Failure(.internal, "\(program) cannot be run: \(error)") }
        guard done.isSuccess else { throw Failure(.configuration, "esbuild says:\n\(done.text)") }
        return done.text
    }
}
