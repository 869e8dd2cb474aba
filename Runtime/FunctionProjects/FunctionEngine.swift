// Whether functions can run on this machine: asked by `quell doctor`, before somebody needs them.

import Foundation
import FunctionHost

/// The engine that runs functions, as it lies on the disk.
public enum FunctionEngine {
    /// What is wrong with the one that lies beside a program; nil when it is there and whole.
    public static func problem(program: String) -> String? {
        guard let library = library(beside: program) else {
            return "the WebAssembly engine is missing; install Quell again"
        }
        do throws(LoadError) {
            try verify(library)
            return nil
        } catch { return error.description }
    }

    /// The library that a program would load.
    static func library(beside program: String) -> EngineLibrary? {
        let override: String? = ProcessInfo.processInfo.environment["QUELL_WASM_ENGINE"]
        return EngineLibrary.find(executable: program, override: override)
    }

    /// Verifies the library, and remembers the result if the user has a cache folder.
    static func verify(_ library: EngineLibrary) throws(LoadError) {
        let cache: String = Toolchain.cache("")
        guard !cache.isEmpty else { return try library.verify() }
        try library.verify(rememberingIn: cache + "/verified-engine")
    }
}
