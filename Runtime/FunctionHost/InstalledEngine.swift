// The JavaScript engine of this installation, and its machine code, which is compiled at install
// time so that a new node need not wait for the compiler.
//
//     javascript/engine.wasm
//     javascript/engine.code     machine code | SHA-256 of its inputs and the code, 32 B
//
// The code runs outside the sandbox, so only root or the program's owner may have written it.
// wasmtime refuses code for another processor; the node then compiles the engine itself.

import Crypto
import Disk
import Foundation
import Glibc

/// The engine's files beside a program.
struct InstalledEngine {
    let wasm: [UInt8]
    private let codePath: String
    private let program: String

    init(beside program: String) throws(LoadError) {
        for place in EngineLibrary.places(beside: program, folder: "javascript") {
            guard let file = FileManager.default.contents(atPath: place + "/engine.wasm") else {
                continue
            }
            (wasm, codePath, self.program) = (Array(file), place + "/engine.code", program)
            return
        }
        throw .engine(
            "this build of Quell has no JavaScript engine; install a package, or see what "
                + "`make build` reports"
        )
    }

    /// The machine code; nil if it is missing, outdated, damaged or not trusted.
    func code(_ profile: Profile) -> [UInt8]? {
        guard let handle = FileHandle(forReadingAtPath: codePath) else { return nil }
        var (file, own): (stat, stat) = (stat(), stat())
        guard unsafe fstat(handle.fileDescriptor, &file) == 0, unsafe stat(program, &own) == 0,
            file.st_uid == 0 || file.st_uid == own.st_uid, file.st_mode & 0o022 == 0,
            file.st_size <= Limits.codeBytes, let bytes = try? handle.readToEnd()
        else { return nil }
        let code: [UInt8] = Array(bytes.dropLast(SHA256.byteCount))
        return checksum(code, profile).elementsEqual(bytes.suffix(SHA256.byteCount)) ? code : nil
    }

    /// Compiles the engine for the usual profile, unless its code is current.
    func precompile() throws(LoadError) {
        guard code(.wide) == nil else { return }
        guard let library = EngineLibrary.find(executable: program, override: nil) else {
            throw .engine("no wasm engine; Scripts/setup.sh installs it")
        }
        try library.load()
        let engine: Engine = try Engine(profile: .wide, slots: 0, compiles: true)
        let code: [UInt8] = try Compiler.compile(wasm, engine)
        do throws(DiskError) {
            try DurableFile.replace(codePath, with: code + checksum(code, .wide), mode: 0o644)
        } catch { throw .engine("\(error)") }
    }

    private func checksum(_ code: [UInt8], _ profile: Profile) -> [UInt8] {
        var hash: SHA256 = SHA256()
        hash.update(data: Array((EngineLibrary.requiredDigest + Engine.words(profile)).utf8))
        hash.update(data: wasm)
        hash.update(data: code)
        return Array(hash.finalize())
    }
}
