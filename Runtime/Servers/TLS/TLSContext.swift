// The certificates and protocol settings that the TLS listeners of a node share.
//
// A context never changes. A reload creates another one, and each connection keeps the context
// with which it began.

internal import CTLSServer
internal import Glibc

/// The contents of a PEM file, with its path for error messages.
package struct PEMFile: Equatable, Sendable {
    package let path: String
    package let bytes: [UInt8]

    package init(path: String, bytes: [UInt8]) {
        self.path = path
        self.bytes = bytes
    }
}

/// A certificate or key cannot be used; the text names the file and the cause.
package struct TLSError: Error, CustomStringConvertible {
    package let description: String
}

/// Certificates with their keys, and the authorities of client certificates.
package final class TLSContext: Sendable {
    /// A certificate's file and the validity of its whole chain, in seconds since 1970.
    package struct Certificate: Sendable {
        package let file: PEMFile
        package let notBefore: Int64
        package let notAfter: Int64
        /// An intermediate expires before the certificate itself.
        package let isCutShort: Bool
    }

    /// The default certificate comes first.
    package let certificates: [Certificate]
    /// The C object's address; OpenSSL allows any thread to create sessions from it.
    private let address: UInt

    /// Parses the files and checks that each key matches its certificate.
    package init(
        chains: [PEMFile],
        keys: [PEMFile],
        clientAuthorities: PEMFile?,
        requiresTLS13: Bool
    ) throws(TLSError) {
        guard let raw = unsafe quell_context_new(requiresTLS13) else {
            throw TLSError(description: "OpenSSL cannot be initialized; check openssl.cnf")
        }
        var found: [Certificate] = []
        do throws(TLSError) {
            for (chain, key) in zip(chains, keys) {
                found.append(unsafe try TLSContext.add(chain, key, to: raw))
            }
            if let file = clientAuthorities,
                let cause = unsafe quell_context_trust(raw, file.bytes, file.bytes.count)
            {
                throw TLSError(description: "\(file.path): \(unsafe String(cString: cause))")
            }
        } catch {
            unsafe quell_context_free(raw)
            throw error
        }
        certificates = found
        address = UInt(bitPattern: raw)
    }

    deinit { unsafe quell_context_free(raw) }

    var raw: OpaquePointer? { unsafe OpaquePointer(bitPattern: address) }

    private static func add(
        _ chain: PEMFile,
        _ key: PEMFile,
        to raw: OpaquePointer
    ) throws(TLSError) -> Certificate {
        var found = quell_certificate()
        let (pem, secret) = (chain.bytes, key.bytes)
        if let cause = unsafe quell_context_add(raw, pem, pem.count, secret, secret.count, &found) {
            let text: String = unsafe String(cString: cause)
            guard found.is_key_fault else { throw TLSError(description: "\(chain.path): \(text)") }
            if text.contains("does not match") {
                throw TLSError(
                    description: "\(key.path) does not match the first certificate in \(chain.path)"
                )
            }
            let advice: String =
                key.path == chain.path
                ? "; set tls_key if the key has its own file" : " (tls_key of \(chain.path))"
            throw TLSError(description: "\(key.path): \(text)\(advice)")
        }
        return Certificate(
            file: chain,
            notBefore: found.not_before,
            notAfter: found.not_after,
            isCutShort: found.is_cut_short
        )
    }

    /// Creates an authority, a certificate for localhost that it has signed, and its key, as PEM.
    package static func createLocal() -> (authority: [UInt8], chain: [UInt8], key: [UInt8])? {
        guard let text = unsafe quell_local_certificates(Limits.localCertificateDays) else {
            return nil
        }
        defer { unsafe free(text) }
        let whole: String = unsafe String(cString: text)
        let parts: [[UInt8]] = whole.utf8.split(separator: 0x0C).map(Array.init)
        return (parts[0], parts[1], parts[2])
    }
}
