// Work that may end the process that does it: trying an engine, compiling a stranger's module.
//
// The program runs itself with a hidden verb. The child gets the standard descriptors and no
// others, no variables but the engine's identity and, when it compiles, little processor time and
// address space; it says what is wrong on its standard error, which goes to a file, and by how it
// ends.

import ChildProcess
import Foundation
import Glibc
import Synchronization

/// A child process, from its start to its end.
struct Child {
    /// Absolute path of a program that knows `Child.verb`.
    let program: String
    /// A folder of ours, for the child's last words.
    let folder: String

    /// The hidden verb; its first argument is what to do.
    static let verb = "function-child"

    /// Runs a child and waits for it.
    func run(_ arguments: [String], millis: Int = Limits.childMillis) throws(LoadError) {
        let words = folder + "/child-\(UInt64.random(in: .min ... .max)).txt"
        defer { unsafe unlink(words) }
        let pid = try start([program, Child.verb] + arguments, words)
        var status: Int32 = 0
        for _ in 0..<(millis / 5) {
            let ended = unsafe waitpid(pid, &status, WNOHANG)
            if ended == pid {
                if status == 0 { return }
                throw .engine(lastWords(words, status))
            }
            guard ended == 0 else { throw .engine("the child process was lost") }
            usleep(5_000)
        }
        kill(pid, SIGKILL)
        _ = unsafe waitpid(pid, &status, 0)
        throw .engine("the child process took over \(millis / 1_000) s")
    }

    private func lastWords(_ path: String, _ status: Int32) -> String {
        let said = FileManager.default.contents(atPath: path) ?? Data()
        let text = String(decoding: said.prefix(Limits.childWordsBytes), as: UTF8.self)
        let line = text.split(separator: "\n").first.map { line in
            // As the program begins what it says to people; whoever shows this does so again.
            String(line.hasPrefix("quell: ") ? line.dropFirst(7) : line)
        }
        let signal = status & 0x7f
        if signal != 0 {
            return "a child process ended by signal \(signal): \(line ?? "no output")"
        }
        return line ?? "a child process exited with status \(status >> 8)"
    }

    private func start(_ command: [String], _ words: String) throws(LoadError) -> pid_t {
        let verified: String = EngineLibrary.verifiedFile.withLock { $0 }
        do {
            return try ChildProcess.start(
                program,
                arguments: command,
                environment: [
                    "\(EngineLibrary.digestVariable)=\(EngineLibrary.requiredDigest)",
                    "\(EngineLibrary.verifiedVariable)=\(verified)",
                ],
                streams: .creating(words)
            )
        } catch { throw .engine("\(program): cannot be started as a child process") }
    }
}

/// What the hidden verb does.
public enum ChildWork {
    /// Runs one piece of work; its failure is the child's last word.
    ///
    ///     precompile PROGRAM
    ///     probe LIBRARY PROFILE SLOTS RESERVED-BYTES
    ///     compile LIBRARY PROFILE WASM CODE
    ///     compile-engine LIBRARY PROFILE WASM CODE
    ///     script-cost LIBRARY wide ARTIFACT CACHE ISOLATION CALLS
    ///     cost LIBRARY wide WASM REQUEST ISOLATION MILLISECONDS
    ///
    /// - Returns: what the work says; only the two measurements say anything.
    public static func run(_ words: [String]) throws(LoadError) -> String? {
        if words.count == 2, words[0] == "precompile" {
            try InstalledEngine(beside: words[1]).precompile()
            return nil
        }
        guard words.count >= 3, let profile = Profile(rawValue: words[2]),
            let library = EngineLibrary.find(executable: "/", override: words[1])
        else { throw .engine("called with invalid arguments") }
        let verified: String? = ProcessInfo.processInfo.environment[EngineLibrary.verifiedVariable]
        EngineLibrary.verifiedFile.withLock { $0 = verified ?? "" }
        switch (words[0], words.count) {
        case ("probe", 5):
            guard let slots = Int(words[3]), let bytes = Int(words[4]) else {
                throw .engine("invalid number of slots or bytes")
            }
            try reserve(bytes)
            try library.load()
            try EngineProbe.run(profile, slots: slots)
        case ("script-cost", 7):
            guard let isolation = Isolation(rawValue: words[5]), let calls = Int(words[6]),
                calls > 0
            else { throw .engine("invalid isolation mode or number of calls") }
            return try CallCost.measure(
                artifact: words[3],
                library: library,
                cache: words[4],
                isolation: isolation,
                calls: calls
            )
        case ("compile", 5), ("compile-engine", 5):
            limit(words[0] == "compile" ? Limits.compileSeconds : Limits.engineCompileSeconds)
            try library.load()
            try compile(from: words[3], to: words[4], profile)
        case ("cost", 7):
            guard let isolation = Isolation(rawValue: words[5]), let millis = Int(words[6])
            else { throw .engine("invalid isolation mode or time limit") }
            try library.load()
            let nanos = try CallCost.measure(
                module: words[3],
                request: words[4],
                isolation: isolation,
                millis: millis
            )
            return "\(nanos)"
        default: throw .engine("called with invalid arguments")
        }
        return nil
    }

    /// Takes as much address space as the node has taken: the pool must fit beside that.
    private static func reserve(_ bytes: Int) throws(LoadError) {
        let flags = MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE
        guard unsafe mmap(nil, bytes, PROT_NONE, flags, -1, 0) != MAP_FAILED else {
            throw .engine("cannot reserve \(bytes >> 30) GiB of address space")
        }
    }

    private static func limit(_ most: UInt) {
        var seconds = rlimit(rlim_cur: most, rlim_max: most)
        var address = rlimit(
            rlim_cur: Limits.compileAddressBytes,
            rlim_max: Limits.compileAddressBytes
        )
        // Lowering one's own limits cannot fail.
        _ = unsafe setrlimit(__rlimit_resource_t(RLIMIT_CPU.rawValue), &seconds)
        _ = unsafe setrlimit(__rlimit_resource_t(RLIMIT_AS.rawValue), &address)
    }

    private static func compile(
        from source: String,
        to target: String,
        _ profile: Profile
    ) throws(LoadError) {
        guard let wasm = FileManager.default.contents(atPath: source) else {
            throw .engine("\(source): cannot be read")
        }
        let engine = try Engine(profile: profile, slots: 0, compiles: true)
        let code = try Compiler.compile(Array(wasm), engine)
        guard FileManager.default.createFile(atPath: target, contents: Data(code)) else {
            throw .engine("\(target): cannot be written")
        }
    }
}
