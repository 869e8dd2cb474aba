// From a folder of Swift to a core wasm module, with the toolchain's own Embedded Swift.
//
//     kit: Suppression, FunctionKit, shim.c ─► once ─► ~/.cache/quell/kit-*/
//     DIR/Sources/*.swift ─► swiftc ─► wasm-ld with the kit ─┬─► DIR/.build/NAME.wasm
//                                                            └─► NAME.names (FaultNames.swift)
//
// The steps and flags are those of Scripts/wasm.sh. Same sources, same bytes, wherever the folder
// is: paths are mapped away, inputs are sorted, everything is stripped. The kit lies beside the
// binary (kit/, ../share/quell/kit) or is the source tree that the binary was built from.

package import CommandSupport
import Foundation
import Glibc
import Suppression

/// Where the kit's sources are.
package struct FunctionKitSources {
    let suppression: String
    package let functionKit: String
    let shim: String

    /// The folder of the shipped functions, which are beside the shim. It ends with a slash.
    var shippedFolder: String {
        URL(filePath: shim).deletingLastPathComponent().path(percentEncoded: false)
    }

    /// QUELL_FUNCTION_KIT, else beside the binary, else the tree that it was built in.
    package static func find() throws(Failure) -> FunctionKitSources {
        let files = FileManager.default
        if let named = ProcessInfo.processInfo.environment["QUELL_FUNCTION_KIT"] {
            guard let found = FunctionKitSources(kit: named) else {
                throw Failure(
                    .configuration,
                    "QUELL_FUNCTION_KIT: \(named) lacks Suppression/, FunctionKit/ or shim.c"
                )
            }
            return found
        }
        var folder = try URL(filePath: program()).deletingLastPathComponent()
        for place in ["kit", "../share/quell/kit"] {
            let path = folder.appending(path: place).standardizedFileURL.path(percentEncoded: false)
            if let found = FunctionKitSources(kit: path) { return found }
        }
        // .build/x86_64-unknown-linux-gnu/release/quell: the tree is three folders up.
        for _ in 0..<5 {
            folder = folder.deletingLastPathComponent()
            let path = folder.path(percentEncoded: false)
            let found = FunctionKitSources(
                suppression: path + "Sources/Suppression",
                functionKit: path + "Sources/FunctionKit",
                shim: path + "Functions/shim.c"
            )
            if files.fileExists(atPath: found.shim),
                files.fileExists(atPath: found.functionKit)
            {
                return found
            }
        }
        throw Failure(
            .configuration,
            "FunctionKit's sources are not beside \(try program()); "
                + "set QUELL_FUNCTION_KIT to a folder with Suppression/, FunctionKit/ and shim.c"
        )
    }

    private init(suppression: String, functionKit: String, shim: String) {
        self.suppression = suppression
        self.functionKit = functionKit
        self.shim = shim
    }

    private init?(kit: String) {
        self.init(
            suppression: kit + "/Suppression",
            functionKit: kit + "/FunctionKit",
            shim: kit + "/shim.c"
        )
        for path in [suppression, functionKit, shim]
        where !FileManager.default.fileExists(atPath: path) { return nil }
    }

    /// The files of a function that Quell comes with, under another name where it may have one.
    package func shipped(
        _ model: String,
        as name: String
    ) throws(Failure) -> [(path: String, text: String)] {
        let names = ["cap", "check", "preferences", "unsubscribe", "webhook"]
        let folder = shippedFolder + model
        guard names.contains(model), let paths = FileManager.default.subpaths(atPath: folder) else {
            let all = (names + ScriptTemplates.examples).joined(separator: ", ")
            throw Failure(.usage, "\(model): choose one of \(all)")
        }
        var files: [(path: String, text: String)] = []
        for path in paths.sorted() where !path.hasPrefix(".") {
            // Folders have no contents, and encoded requests belong to the function's own tests.
            guard !path.hasSuffix(".req"), !path.hasSuffix(".res"),
                let bytes = FileManager.default.contents(atPath: "\(folder)/\(path)")
            else { continue }
            var text = String(decoding: bytes, as: UTF8.self)
            // A page has the name of its kind.
            if !["preferences", "unsubscribe"].contains(model) {
                text = text.replacing("/f/\(model)/", with: "/f/\(name)/")
                    .replacing("\nname: \(model)\n", with: "\nname: \(name)\n")
            }
            files.append((path, text))
        }
        return files + [(".gitignore", "/.build/\n")]
    }

    /// The running program, whatever it was called as.
    package static func program() throws(Failure) -> String {
        do {
            return try FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe")
        } catch { throw Failure(.internal, "/proc/self/exe cannot be read; mount /proc") }
    }
}

/// The toolchain, and what it builds.
package struct Toolchain {
    /// Bytes of a module that is read; a manifest allows fewer.
    package static let moduleBytes = 16_777_216
    private let bin: String
    private let kit: FunctionKitSources
    /// Whether the kit has object files that are linked too, as in releases up to 0.5.0.
    ///
    /// They double the first build's time, and make a module a little larger or smaller.
    private var linksKitObjects: Bool = false

    /// Finds swiftc in PATH and its neighbours beside it.
    package init() throws(Failure) {
        kit = try FunctionKitSources.find()
        guard let found = Toolchain.tools() else {
            throw Failure(
                .configuration,
                "no swiftc in PATH; install Swift 6.3 from swift.org, or write the function in "
                    + "TypeScript, which needs no compiler: `quell fn new NAME --language ts`"
            )
        }
        bin = found
        for tool in ["clang", "wasm-ld"]
        where !FileManager.default.isExecutableFile(atPath: bin + tool) {
            throw Failure(.configuration, "\(bin) has no \(tool); install the complete toolchain")
        }
    }

    /// The folder of the toolchain's programs, a slash at its end; nil where none is in PATH.
    static func tools() -> String? {
        let path = ProcessInfo.processInfo.environment["PATH"] ?? ""
        let found = path.split(separator: ":").map { "\($0)/swiftc" }.first {
            FileManager.default.isExecutableFile(atPath: $0)
        }
        return found.map {
            URL(filePath: $0).resolvingSymlinksInPath().deletingLastPathComponent()
                .path(percentEncoded: false)
        }
    }

    /// What a program prints; nil where it cannot be run, or fails.
    static func output(_ program: String, _ arguments: [String]) -> String? {
        guard let done = try? execute(program, arguments, withErrors: false), done.isSuccess else {
            return nil
        }
        return done.text
    }

    /// Runs a program in the caller's environment, and waits for it and for what it prints.
    static func execute(
        _ program: String,
        _ arguments: [String],
        withErrors: Bool,
        in folder: String? = nil
    ) throws -> (isSuccess: Bool, text: String) {
        let process = Process()
        process.executableURL = URL(filePath: program)
        process.arguments = arguments
        if let folder { process.currentDirectoryURL = URL(filePath: folder) }
        let pipe = Pipe()
        process.standardInput = FileHandle.nullDevice
        process.standardOutput = pipe
        if withErrors {
            process.standardError = pipe
        } else {
            process.standardError = FileHandle.nullDevice
        }
        try process.run()
        let said: Data = try pipe.fileHandleForReading.readToEnd() ?? Data()
        process.waitUntilExit()
        return (process.terminationStatus == 0, String(decoding: said, as: UTF8.self))
    }

    /// Builds a function; the compiler's own words are the error.
    ///
    /// - Returns: the module.
    package func build(
        folder: String,
        name: String,
        sources: String,
        stackBytes: Int,
        pages: Int,
        windows: (request: Int, response: Int),
        limitBytes: Int
    ) throws(Failure) -> [UInt8] {
        let out = folder + "/.build"
        let kit = try builtKit(under: out)
        try Toolchain.make(out)
        let inputs = try swiftFiles(sources) + EmbeddedFiles.generate(from: sources, into: out)
        let guest = "Guest_" + name.map { $0 == "-" ? "_" : "\($0)" }.joined()
        let object: [String] = ["-c", "-o", "\(out)/\(guest).o"]
        try compile(guest, object + inputs, kit: kit, into: out, from: folder)
        let shim = try builtShim(windows, kit: kit, into: out)
        let kitObjects: [String] =
            linksKitObjects ? ["\(kit)/FunctionKit.o", "\(kit)/Suppression.o"] : []
        let objects: [String] = ["\(out)/\(guest).o"] + kitObjects + [shim] + unicodeTables
        let wasm = "\(out)/\(name).wasm"
        // Twice the same module, once without its names.
        for (names, path) in [(["--strip-all"], wasm), ([], "\(out)/\(name).names")] {
            let words =
                [
                    "--no-entry", "--gc-sections", "--stack-first", "-z",
                    "stack-size=\(stackBytes)", "--initial-memory=\(pages * 65_536)",
                    "--max-memory=\(pages * 65_536)", "--export-memory",
                ] + objects + ["-o", path] + names
            do throws(Failure) {
                try run("wasm-ld", words)
            } catch { throw Toolchain.explained(error, folder, pages) }
        }
        let module: [UInt8] = try Files.read(wasm, limitBytes: Toolchain.moduleBytes)
        guard module.count > limitBytes, !linksKitObjects else { return module }
        // A module that was within its limit in an earlier release must still be.
        var earlier: Toolchain = self
        earlier.linksKitObjects = true
        return try earlier.build(
            folder: folder,
            name: name,
            sources: sources,
            stackBytes: stackBytes,
            pages: pages,
            windows: windows,
            limitBytes: limitBytes
        )
    }

    /// Makes a folder, and those above it.
    package static func make(_ folder: String) throws(Failure) {
        do {
            try FileManager.default.createDirectory(
                atPath: folder,
                withIntermediateDirectories: true
            )
        } catch { throw Failure(.configuration, "\(folder): cannot be created; check the folder") }
    }

    /// What the linker says of a module whose constants alone fill its memory, as the manifest
    /// calls it.
    private static func explained(_ failure: Failure, _ folder: String, _ pages: Int) -> Failure {
        let words = "initial memory too small, "
        guard let found = failure.description.range(of: words),
            let bytes = Int(failure.description[found.upperBound...].prefix { $0.isNumber })
        else { return failure }
        return Failure(
            .configuration,
            "\(folder)/function.yaml: limits.memory_pages: is \(pages) and the module begins with "
                + "\(bytes) bytes; write \(bytes / 65_536 + 1) or more"
        )
    }

    /// What comparing and hashing Strings takes; of an archive only that is linked which is used.
    private var unicodeTables: [String] {
        let folder = bin + "../lib/swift/embedded/wasm32-unknown-none-wasm"
        let path = folder + "/libswiftUnicodeDataTables.a"
        return FileManager.default.fileExists(atPath: path) ? [path] : []
    }

    /// Builds the kit unless it was built before, from the same sources with the same toolchain.
    ///
    /// Made beside its place and renamed: of two builds at once one wins, and both are right.
    private func builtKit(under out: String) throws(Failure) -> String {
        let place = "\(Toolchain.cache(out))/kit-\(try stamp())"
        if FileManager.default.fileExists(atPath: place) { return place }
        let beside = "\(place).\(getpid())"
        try Toolchain.make(beside)
        if isatty(STDERR_FILENO) == 1 {
            let note: String = "Compiling FunctionKit; later builds of Swift functions reuse it\n"
            FileHandle.standardError.write(Data(note.utf8))
        }
        // Objects are optional: Embedded Swift compiles what a function uses into its own object.
        for (name, folder) in [("Suppression", kit.suppression), ("FunctionKit", kit.functionKit)] {
            let object: [String] = linksKitObjects ? ["-c", "-o", "\(beside)/\(name).o"] : []
            try compile(
                name,
                object + (try swiftFiles(folder)),
                kit: beside,
                into: beside,
                from: folder,
                as: "quell/\(name)"
            )
        }
        try compileShim([], beside + "/shim.o")
        if unsafe rename(beside, place) == 0 { return place }
        guard FileManager.default.fileExists(atPath: place) else {
            throw Failure(.configuration, "\(place): cannot be created; check the folder")
        }
        return beside
    }

    /// The kit's shim, or one with larger windows where the manifest asks for them.
    private func builtShim(
        _ windows: (request: Int, response: Int),
        kit: String,
        into out: String
    ) throws(Failure) -> String {
        let usual = FunctionProject.usualWindows
        guard windows.request > usual.request || windows.response > usual.response else {
            return kit + "/shim.o"
        }
        try compileShim(
            [
                "-DIN_BYTES=\(max(windows.request, usual.request))",
                "-DOUT_BYTES=\(max(windows.response, usual.response))",
            ],
            out + "/shim.o"
        )
        return out + "/shim.o"
    }

    private func compileShim(_ sizes: [String], _ object: String) throws(Failure) {
        try run(
            "clang",
            [
                "--target=wasm32-unknown-unknown", "-Os", "-fno-builtin", "-ffreestanding",
                "-Wall", "-g",
            ] + (isStrict ? ["-Werror"] : []) + sizes + ["-c", kit.shim, "-o", object]
        )
    }

    /// XDG_CACHE_HOME, else ~/.cache, else the function's own folder.
    static func cache(_ out: String) -> String {
        let environment = ProcessInfo.processInfo.environment
        if let named = environment["XDG_CACHE_HOME"], named.hasPrefix("/") {
            return named + "/quell"
        }
        if let home = environment["HOME"], FileManager.default.isWritableFile(atPath: home) {
            return home + "/.cache/quell"
        }
        return out
    }

    /// Names what the kit is built from: the toolchain, and every file by size and time.
    private func stamp() throws(Failure) -> String {
        var lines = [bin, linksKitObjects ? "with objects" : "without objects"]
        let files = try swiftFiles(kit.suppression) + (try swiftFiles(kit.functionKit))
        for path in files + [kit.shim] {
            do {
                let facts = try FileManager.default.attributesOfItem(atPath: path)
                let time = (facts[.modificationDate] as? Date)?.timeIntervalSince1970 ?? 0
                lines.append("\(path) \(facts[.size] ?? 0) \(time)")
            } catch { throw Failure(.configuration, "\(path): cannot be read") }
        }
        return String(FNV1a(lines.joined(separator: "\n").utf8).value, radix: 16)
    }

    private func compile(
        _ module: String,
        _ inputs: [String],
        kit: String,
        into objects: String,
        from folder: String,
        as place: String = "."
    ) throws(Failure) {
        try run(
            "swiftc",
            [
                "-target", "wasm32-unknown-none-wasm", "-enable-experimental-feature", "Embedded",
                "-enable-experimental-feature", "Extern", "-wmo", "-Osize", "-parse-as-library",
                "-swift-version", "6", "-strict-memory-safety", "-Werror", "StrictMemorySafety",
                "-enable-upcoming-feature", "ExistentialAny",
                "-enable-upcoming-feature", "MemberImportVisibility",
                "-enable-upcoming-feature", "InternalImportsByDefault",
                "-Xfrontend", "-disable-stack-protector",
                "-Xfrontend", "-disable-incremental-llvm-codegen",
                // Or names of files begin with the folder in which somebody typed the command.
                "-g", "-file-prefix-map", "\(folder)=\(place)", "-file-compilation-dir", "/",
                "-I", kit, "-module-name", module,
                "-emit-module", "-emit-module-path", "\(objects)/\(module).swiftmodule",
            ] + (isStrict ? ["-warnings-as-errors"] : []) + inputs
        )
    }

    private func swiftFiles(_ folder: String) throws(Failure) -> [String] {
        let names: [String]
        do {
            names = try FileManager.default.contentsOfDirectory(atPath: folder)
        } catch { throw Failure(.configuration, "\(folder): cannot be read; check that it exists") }
        let files = names.filter { $0.hasSuffix(".swift") }.sorted {
            $0.utf8.lexicographicallyPrecedes($1.utf8)
        }
        guard !files.isEmpty else {
            throw Failure(.configuration, "\(folder): has no .swift file; write one")
        }
        return files.map { "\(folder)/\($0)" }
    }

    /// Whether every warning is an error. Otherwise a newer compiler could stop an unchanged build.
    private var isStrict: Bool {
        ProcessInfo.processInfo.environment["QUELL_STRICT"]?.isEmpty == false
    }

    private func run(_ tool: String, _ arguments: [String]) throws(Failure) {
        let done: (isSuccess: Bool, text: String)
        do {
            done = try Toolchain.execute(bin + tool, arguments, withErrors: true)
        } catch { throw Failure(.internal, "\(bin)\(tool) cannot be run: \(error)") }
        guard done.isSuccess else { throw Failure(.configuration, "\(tool) says:\n\(done.text)") }
        if !done.text.isEmpty { note("\(tool) says:\n\(done.text)") }
    }
}
