// A version of a function: verified, compiled, tried once, ready to be instantiated by every loop.

import FunctionKit
import Synchronization

/// Where a module's window is: constant for the module, asked once.
struct Window: Sendable {
    let request: Int
    let requestBytes: Int
    let response: Int
    let responseBytes: Int

    /// Reads the 32 bytes that `quell_io` points to, and believes none of them.
    init(_ memory: Span<UInt8>, at address: Int) throws(LoadError) {
        guard address >= 0, address <= memory.count - 32 else {
            throw .wrongABI("`quell_io` points outside the memory")
        }
        func word(_ index: Int) -> Int {
            (0..<4).reduce(0) { $0 | Int(memory[address + 4 * index + $1]) << (8 * $1) }
        }
        request = word(0)
        requestBytes = word(1)
        response = word(2)
        responseBytes = word(3)
        guard requestBytes >= Abi.requestHeaderBytes, responseBytes > 0,
            request + requestBytes <= memory.count, response + responseBytes <= memory.count
        else { throw .wrongABI("the window is not inside the memory") }
    }
}

/// One version.
public final class FunctionVersion: Sendable {
    /// Its rules.
    public let spec: FunctionSpec
    /// SHA-256 of the artifact, or of the module where there is none, in hexadecimal digits.
    public let digest: String
    /// What it must answer before it serves.
    public let smoke: [SmokeRequest]
    /// The methods that it takes at /f/NAME/.
    public let methods: [FunctionMethod]
    /// What happens when it fails.
    public let failure: FailurePolicy
    /// Who may ask it, and what it is told.
    public let grants: Grants
    /// The artifact of a function of kind `forward`, which forwarders download; otherwise empty.
    public let file: [UInt8]
    /// What it has done so far.
    public let tally = Tally()
    /// What it has said.
    public let log = LogRing()
    /// What has gone wrong in it.
    public let faults = FaultBook()
    /// Its exceptions with their messages, which can contain addresses.
    ///
    /// Only the nodes of `quell dev` have this log, and never for a rule that sees addresses.
    package let debugLog: LogRing?
    let module: CompiledModule
    let window: Window
    /// The loaded script; nil for a WebAssembly module.
    let script: Script?
    let tables: [LookupTable]
    private let changed: Mutex<[String]> = Mutex([])

    /// The fixtures of a deployed script that fail with this release's JavaScript engine.
    package var changedFixtures: [String] {
        get { changed.withLock { $0 } }
        set { changed.withLock { $0 = newValue } }
    }

    /// Whether only an operator may replace it with the previous version.
    ///
    /// That version may lack a rule, or acknowledge and ignore an opt-out that this one stores. A
    /// page is not pinned, because the node stores the link's opt-out itself.
    public var isPinned: Bool {
        spec.kind == .check || spec.kind == .http && spec.stagedEffects > 0 && !grants.usesPrevious
    }

    /// SHA-256 of a script's memory image, which is the same on all nodes of one release.
    package var imageDigest: String? { script?.digest }

    /// Makes a version of a module that `ModuleScan` let pass, by asking it for its ABI.
    convenience init(
        _ module: CompiledModule,
        _ spec: FunctionSpec,
        digest: String
    ) throws(LoadError) {
        try self.init(module, spec, digest: digest, smoke: [], methods: [], failure: .builtIn)
    }

    /// The same with what a manifest adds.
    init(
        _ module: CompiledModule,
        _ spec: FunctionSpec,
        digest: String,
        smoke: [SmokeRequest],
        methods: [FunctionMethod],
        failure: FailurePolicy,
        file: [UInt8] = [],
        grants: Grants = Grants(),
        script: Script? = nil,
        tables: [LookupTable] = [],
        keepsDebugLog: Bool = false
    ) throws(LoadError) {
        debugLog = keepsDebugLog && !grants.seesAddress ? LogRing() : nil
        self.file = file
        self.script = script
        self.tables = tables
        self.grants = grants
        self.smoke = smoke
        self.methods = methods
        self.failure = failure
        self.module = module
        self.spec = spec
        self.digest = digest
        if let script {
            window = script.window
            return
        }
        let linkage = try Linkage(module, spec, LogRing(), tables: tables)
        let (abi, memory, address) = try FunctionVersion.ask(linkage, spec)
        guard abi == Abi.version else {
            throw .wrongABI("`quell_abi` returns \(abi), not \(Abi.version)")
        }
        window = try Window(memory.span, at: Int(address))
    }

    private static func ask(
        _ linkage: Linkage,
        _ spec: FunctionSpec
    ) throws(LoadError) -> (abi: Int32, memory: [UInt8], address: Int32) {
        do throws(CallFailure) {
            let limits = CallLimits(spec)
            let trial = try Instance(linkage, limits)
            let abi = try trial.number("quell_abi", limits)
            let address = try trial.number("quell_io", limits)
            return (abi, trial.image(), address)
        } catch {
            throw .wrongABI("the call for its ABI version failed: \(error.word)")
        }
    }
}
