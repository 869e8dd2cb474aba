// The function that a forwarder runs: the cluster's active version, in a node's sandbox.
//
//     before each batch: a node ──the artifact, if it is another──► compiled, its fixtures run
//
// Its secrets come from the forwarder's own file, so no node ever holds them.

import Client
package import CommandSupport
import Foundation
import FunctionHost
import FunctionKit

/// A deployed function of kind `forward`.
package final class ForwardFunction {
    /// Bytes of the file of secrets: more would not fit into a call.
    private static let secretsBytes: Int = 8_192

    let name: String
    private let nodes: Endpoints
    private let secretsFile: String?
    private let workshop: Workshop
    private var guest: Guest?
    private var secrets: NamedValues = NamedValues()
    /// The number of the last line of its log that was printed.
    private var printed: UInt64 = 0

    /// Starts the engine, and waits until a node has handed over the active version.
    ///
    /// - Parameters:
    ///   - name: of the function.
    ///   - nodes: their addresses and the API key.
    ///   - secretsFile: has a line `NAME=VALUE` for each secret that the manifest names.
    ///   - program: absolute path of this program, for the child that compiles.
    ///   - scratch: a folder for compiled code.
    /// - Throws: if there is no such function, or it cannot run here.
    package init(
        name: String,
        nodes: Endpoints,
        secretsFile: String?,
        program: String,
        scratch: String
    ) throws(Failure) {
        self.name = name
        self.nodes = nodes
        self.secretsFile = secretsFile
        let settings: FunctionSettings = FunctionSettings(
            program: program,
            engineOverride: ProcessInfo.processInfo.environment["QUELL_WASM_ENGINE"],
            modules: nil,
            cache: scratch,
            // A new key at each start: machine code that this process did not make is never run.
            cacheKey: (0..<32).map { _ in UInt8.random(in: .min ... .max) },
            loops: 1
        )
        do throws(LoadError) { workshop = try Workshop(settings) } catch {
            throw Failure(.configuration, "--function: \(error.description)")
        }
        while true {
            do throws(Failure) {
                try update()
                return
            } catch {
                guard error.code == .unreachable else { throw error }
                note("quell: \(error); retrying in 1 s")
                Thread.sleep(forTimeInterval: 1)
            }
        }
    }

    /// Switches to the version that is active now.
    ///
    /// - Throws: if that is unknown or cannot run. The function must not be called then: the
    ///   version before may have been banned.
    func update() throws(Failure) {
        guard let bytes = try download() else { return }
        let artifact: Artifact
        do throws(LoadError) { artifact = try Artifact(bytes: bytes) } catch {
            throw Failure(.configuration, "\(name): \(error.description)")
        }
        // Compiling takes seconds, so a missing secret is reported first.
        let given: NamedValues = try readSecrets(artifact.manifest.grants.secrets)
        let version: FunctionVersion
        do throws(LoadError) {
            version = try workshop.version(of: artifact, isDeployed: true)
        } catch { throw Failure(.configuration, "\(name): \(error.description)") }
        guard version.spec.kind == .forward else {
            throw Failure(.configuration, "\(name): --function needs a function of kind forward")
        }
        guard let ready = version.guest() else {
            throw Failure(.configuration, "\(name): its sandbox could not be started")
        }
        secrets = given
        (guest, printed) = (ready, 0)
        note("quell: running \(name) \(version.digest.prefix(12))")
    }

    /// The active artifact from the first node that has it; nil if it is the one that runs.
    private func download() throws(Failure) -> [UInt8]? {
        var failure: Failure = Failure(.unreachable, "no node address is configured")
        for address in nodes.ordered {
            do throws(ClientError) {
                return try QuellClient(address: address, key: nodes.key)
                    .forwardFunction(name, known: guest?.version.digest ?? "")
            } catch {
                if case .refused(404, _, let detail) = error {
                    throw Failure(.configuration, "--function \(name): \(detail)")
                }
                guard error.isPassing else { throw Failure(error) }
                failure = Failure(.unreachable, "\(error)")
            }
        }
        throw failure
    }

    private func readSecrets(_ names: [String]) throws(Failure) -> NamedValues {
        var values: [String: String] = [:]
        if let secretsFile {
            let text: String = try Files.text(secretsFile, limitBytes: Self.secretsBytes)
            for line in text.split(whereSeparator: \.isNewline) {
                let parts: [String] = line.split(separator: "=", maxSplits: 1).map {
                    $0.trimmingCharacters(in: .whitespaces)
                }
                if parts.count == 2, !parts[1].isEmpty { values[parts[0]] = parts[1] }
            }
        }
        var pairs: [(name: [UInt8], value: [UInt8])] = []
        for secret in names {
            guard let value = values[secret] else {
                throw Failure(
                    .configuration,
                    "\(name) needs the secret \(secret): pass --secret @FILE, with a line "
                        + "\(secret)=VALUE in UTF-8"
                )
            }
            pairs.append((Array(secret.utf8), Array(value.utf8)))
        }
        return NamedValues(pairs)
    }

    /// The requests that an entry of the feed becomes; prints what the function logs.
    func requests(for entry: [UInt8]) throws(CallFailure) -> [OutboundRequest] {
        let now: UInt64 = UInt64(Date().timeIntervalSince1970 * 1_000)
        guard let guest, let change = ForwardedChange(entry: entry, nowMillis: now) else {
            throw .unavailable
        }
        defer {
            for line in guest.version.log.lines where line.number > printed {
                note("\(name): \(line.text)")
                printed = line.number
            }
        }
        return try guest.forward(change, secrets: secrets)
    }

    /// Why the latest call failed.
    func words(for failure: CallFailure) -> String { guest?.words(for: failure) ?? failure.word }
}
