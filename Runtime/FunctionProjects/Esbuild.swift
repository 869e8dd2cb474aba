// Runs the esbuild that ships with Quell, so that a project builds alike on every machine.
//
// TypeScript has two incompatible kinds of decorators. Code for one kind can compile as the other
// and then behave differently, so a project that has a decorator must choose in tsconfig.json.

import CommandSupport
import Foundation

/// The esbuild program, for one entry file.
struct Esbuild {
    private let program: String
    private let folder: String
    private let entry: String

    /// Takes the program that ships with Quell, unless QUELL_ESBUILD names another.
    init(for entry: String, in folder: String) throws(Failure) {
        let chosen: String? = ProcessInfo.processInfo.environment["QUELL_ESBUILD"]
        let found: String =
            if let chosen { Self.absolute(chosen) } else {
                try Bundler.shippedFolder() + "/esbuild"
            }
        guard FileManager.default.isExecutableFile(atPath: found) else {
            let cause: String =
                chosen.map { "is not at \($0); correct or unset QUELL_ESBUILD" }
                ?? "this build of Quell lacks; install a package of Quell, or build it again online"
            throw Failure(
                .configuration,
                "\(folder)/\(entry): needs esbuild, which \(cause), or write a single .js file"
            )
        }
        (program, self.folder, self.entry) = (found, folder, entry)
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
    func bundle(_ options: [String], to output: String) throws(Failure) -> [UInt8] {
        let arguments: [String] = ["./" + entry, "--metafile=\(output).json"] + options
        let bundle: [UInt8] = try run(arguments, to: output)
        if Self.adds("__decorateClass", to: bundle),
            try execute(["--version"]).compare("0.18", options: .numeric) == .orderedAscending
        {
            throw Failure(
                .configuration,
                "\(folder)/\(entry): has a decorator, and \(program) ignores "
                    + "`experimentalDecorators`; unset QUELL_ESBUILD"
            )
        }
        guard Self.adds("__decoratorStart", to: bundle) else { return bundle }
        for source in BundleInputs(of: "\(folder)/\(output)").ownFiles.sorted() {
            guard try hasUndecidedDecorator(source) else { continue }
            throw Failure(
                .configuration,
                "\(folder)/\(source): has a decorator; under `compilerOptions` in "
                    + "\(configuration(of: source) ?? "a new tsconfig.json"), set "
                    + "`experimentalDecorators` to true for TypeScript's legacy decorators, or to "
                    + "false for standard ones"
            )
        }
        return bundle
    }

    /// Whether a TypeScript file compiles differently if legacy decorators are the default.
    ///
    /// This leaves reading the tsconfig.json, and the files that it extends, to esbuild.
    private func hasUndecidedDecorator(_ source: String) throws(Failure) -> Bool {
        guard source.range(of: #"\.[cm]?tsx?$"#, options: .regularExpression) != nil else {
            return false
        }
        let bases: [String?] = ["./tsconfig.legacy.json", configuration(of: source)]
        let files: [String: [String: Any]] = [
            "legacy": ["compilerOptions": ["experimentalDecorators": true]],
            "probe": ["extends": bases.compactMap { $0 }],
        ]
        for (name, content) in files {
            let path: String = "\(folder)/.build/tsconfig.\(name).json"
            do {
                try JSONSerialization.data(withJSONObject: content).write(to: URL(filePath: path))
            } catch { throw Failure(.configuration, "\(path): cannot be written") }
        }
        let arguments: [String] = ["./" + source, "--log-level=error"]
        let legacy: String? = try? execute(arguments + ["--tsconfig=.build/tsconfig.probe.json"])
        return try execute(arguments) != legacy
    }

    /// Whether esbuild put this function of its own before the bundle's first file.
    static func adds(_ function: String, to bundle: [UInt8]) -> Bool {
        String(decoding: bundle, as: UTF8.self).components(separatedBy: "\n")
            .prefix { !$0.hasPrefix("// ") }.contains { $0.hasPrefix("var \(function) =") }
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
