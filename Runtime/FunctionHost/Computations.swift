// The imports that compute something for a guest: hashes, signatures and the bounce classifier.
//
// They read nothing but their arguments, so a function needs no permission for them. The build
// lists those that it uses in the manifest.
// Docs/reference/abi.md specifies the arguments.

import CWasmtime
import Crypto
import Foundation
import FunctionKit
import Token

extension Limits {
    /// Bytes that `verify` costs beside its message, at a nanosecond each: RSA with 4,096 bits.
    fileprivate static let verificationBytes: Int = 200_000
    /// Bytes of a public key: RSA with 4,096 bits takes 550 with the usual exponent.
    fileprivate static let publicKeyBytes: Int = 560
    /// Bytes of an RSA signature, which is as long as its key: 1,024 to 4,096 bits.
    fileprivate static let rsaSignatureBytes: ClosedRange<Int> = 128...512
}

extension Capability {
    /// The number of its i32 parameters.
    var parametersCount: Int {
        switch self {
        case .log: 3
        case .digest: 4
        case .hmac, .classifyBounce, .lookup: 6
        case .verify: 7
        }
    }

    /// The computations that a module imports, or that a script mentions.
    static func used(by code: [UInt8], isScript: Bool) -> Set<Capability> {
        let bytes: Data = Data(code)
        func has(_ text: String) -> Bool { bytes.range(of: Data(text.utf8)) != nil }
        guard isScript else {
            // An import is the names of its module and its function, each behind its length.
            let imported: [Capability] = [.digest, .hmac, .verify, .classifyBounce].filter {
                has("\u{6}quell1\(UnicodeScalar(UInt8($0.rawValue.utf8.count)))\($0.rawValue)")
            }
            return Set(imported)
        }
        var used: Set<Capability> = has("crypto") && has("subtle") ? [.digest, .hmac] : []
        if !used.isEmpty, ScriptLevel(code).importsPublicKey { used.insert(.verify) }
        if has("classifyBounce") { used.insert(.classifyBounce) }
        return used
    }
}

/// Runs one of these imports; returns the trap to raise, or nil.
func compute(
    _ capability: Capability,
    _ env: UnsafeMutableRawPointer?,
    _ caller: OpaquePointer?,
    _ values: UnsafeMutablePointer<wasmtime_val_raw_t>?
) -> OpaquePointer? {
    guard let env = unsafe env, let values = unsafe values else {
        return unsafe wasmtime_trap_new_code(UInt8(QUELL_TRAP_UNREACHABLE))
    }
    let host: HostContext = unsafe Unmanaged<HostContext>.fromOpaque(env).takeUnretainedValue()
    let arguments: [Int] = (0..<capability.parametersCount).map {
        unsafe Int(UInt32(bitPattern: values[$0].i32))
    }
    let call = unsafe Computation(host: host, memory: host.memory(of: caller), arguments: arguments)
    do {
        let result: Int =
            switch capability {
            case .classifyBounce: try call.classifyBounce()
            case .verify: try call.verify()
            default: try call.hash(hasKey: capability == .hmac)
            }
        unsafe values[0].i64 = Int64(UInt32(truncatingIfNeeded: result))
        return nil
    } catch {
        let code: Int = error == .deadline ? Int(QUELL_TRAP_INTERRUPT) : Int(QUELL_TRAP_BOUNDS)
        return unsafe wasmtime_trap_new_code(UInt8(code))
    }
}

/// One call from a guest, whose addresses and lengths are all checked.
@safe private struct Computation {
    private static let classifier: BounceClassifier = BounceClassifier()

    let host: HostContext
    let memory: UnsafeMutableRawBufferPointer
    let arguments: [Int]

    /// Writes the digest or the HMAC; returns its length, or -1 for an unknown algorithm.
    func hash(hasKey: Bool) throws(CallFailure) -> Int {
        let key: Range<Int>? = hasKey ? try input(at: 1) : nil
        let message: Range<Int> = try input(at: hasKey ? 3 : 1)
        guard host.mayCompute(bytes: message.count + (key?.count ?? 0)) else { throw .deadline }
        let result: [UInt8]
        switch SecureHash(rawValue: Int32(clamping: arguments[0])) {
        case .sha1: result = hash(Insecure.SHA1.self, message, key)
        case .sha256: result = hash(SHA256.self, message, key)
        case .sha384: result = hash(SHA384.self, message, key)
        case .sha512: result = hash(SHA512.self, message, key)
        case nil: return -1
        }
        let output: Range<Int> = try place(arguments[arguments.count - 1], result.count)
        unsafe UnsafeMutableRawBufferPointer(rebasing: memory[output]).copyBytes(from: result)
        return result.count
    }

    /// Returns 1 if the key has signed the message, 0 if not, or -1 for an unknown algorithm.
    func verify() throws(CallFailure) -> Int {
        let places: [Range<Int>] = [try input(at: 1), try input(at: 3), try input(at: 5)]
        guard host.mayCompute(bytes: Limits.verificationBytes + 2 * places[2].count) else {
            throw .deadline
        }
        guard let algorithm = SignatureAlgorithm(rawValue: Int32(clamping: arguments[0])) else {
            return -1
        }
        guard places[0].count <= Limits.publicKeyBytes,
            places[1].count <= Limits.rsaSignatureBytes.upperBound
        else { return 0 }
        let key: [UInt8] = unsafe Array(memory[places[0]])
        let signature: [UInt8] = unsafe Array(memory[places[1]])
        let message: [UInt8] = unsafe Array(memory[places[2]])
        let isValid: Bool =
            switch algorithm {
            case .ed25519: ServiceSignature.isValid(ed25519: signature, over: message, key: key)
            case .ecdsaP256: ServiceSignature.isValid(p256: signature, over: message, key: key)
            case .rsaPKCS1:
                Limits.rsaSignatureBytes.contains(signature.count)
                    && ServiceSignature.isValid(rsa: signature, over: message, der: key)
            }
        return isValid ? 1 : 0
    }

    /// Returns the raw value of the bounce's class.
    func classifyBounce() throws(CallFailure) -> Int {
        let most: Int = FunctionKit.Limits.diagnosticBytes
        let status: [UInt8] = unsafe Array(memory[try input(at: 0).prefix(most)])
        let diagnostic: [UInt8] = unsafe Array(memory[try input(at: 2).prefix(most)])
        let address: [UInt8] = unsafe Array(
            memory[try input(at: 4).prefix(Limits.bounceAddressBytes)]
        )
        guard host.mayCompute(bytes: status.count + diagnostic.count) else { throw .deadline }
        var classifier: BounceClassifier = Computation.classifier
        let found: BounceClass = classifier.classify(
            status: status.span,
            diagnostic: diagnostic.span,
            recipient: address.span
        )
        return Int(found.rawValue)
    }

    private func hash<Hash: HashFunction>(
        _: Hash.Type,
        _ message: Range<Int>,
        _ key: Range<Int>?
    ) -> [UInt8] {
        let bytes = unsafe UnsafeRawBufferPointer(rebasing: memory[message])
        guard let key else { return unsafe Array(Hash.hash(data: bytes)) }
        // HMAC pads its key with zeros, so one zero stands for the empty key.
        let secret: [UInt8] = key.isEmpty ? [0] : unsafe Array(memory[key])
        return unsafe Array(
            HMAC<Hash>.authenticationCode(for: bytes, using: SymmetricKey(data: secret))
        )
    }

    /// The bytes that two arguments name by address and length.
    private func input(at index: Int) throws(CallFailure) -> Range<Int> {
        try place(arguments[index], arguments[index + 1])
    }

    private func place(_ address: Int, _ count: Int) throws(CallFailure) -> Range<Int> {
        guard unsafe address + count <= memory.count else { throw .bounds }
        return address..<address + count
    }
}
