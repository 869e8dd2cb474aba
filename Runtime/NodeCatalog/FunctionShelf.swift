// Artifacts on this node's disk, and what serves.
//
//     functions/DIGEST.qfn    one artifact, as it was published
//     functions/shelf.txt     artifact DIGEST NAME PUBLISHED-MILLISECONDS
//                             running NAME GENERATION DIGEST (or -)
//
// Both are written beside, synced and renamed. The list is the truth: a file that it does not name
// was never finished, and a name without its file is fetched again. What runs is written down so
// that a node that starts alone serves what it served, whatever it hears later.

package import Cluster
import Disk
import Foundation
package import FunctionHost
import Glibc
import NodeConfig
import Suppression
import Token

/// The folder `functions` of a data directory.
package struct FunctionShelf: Sendable {
    package let folder: String

    package init(folder: String) {
        self.folder = folder
    }

    /// What a start finds.
    package struct Contents {
        package var artifacts: [(notice: ArtifactNotice, bytes: [UInt8])] = []
        package var running: [String: RunningVersion] = [:]
    }

    private var listPath: String { folder + "/shelf.txt" }

    private func path(_ digest: ArtifactDigest) -> String {
        "\(folder)/\(hexText(digest.bytes)).qfn"
    }

    /// Reads all of it; what is damaged is as good as not there.
    package func read() -> Contents {
        var contents = Contents()
        let list = FileManager.default.contents(atPath: listPath) ?? Data()
        for line in String(decoding: list, as: UTF8.self).split(separator: "\n") {
            let words = line.split(separator: " ").map(String.init)
            guard words.count == 4 else { continue }
            switch words[0] {
            case "artifact":
                guard let digest = ArtifactDigest(hex: words[1]), let millis = UInt64(words[3]),
                    let file = FileManager.default.contents(atPath: path(digest)).map({
                        [UInt8]($0)
                    }),
                    let bytes = UInt32(exactly: file.count),
                    bytes <= Cluster.Limits.artifactFileBytes,
                    holds(file, digest)
                else { continue }
                let notice = ArtifactNotice(
                    digest: digest,
                    name: words[2],
                    bytes: bytes,
                    publishedMillis: millis,
                    state: .preparing
                )
                contents.artifacts.append((notice, file))
            case "running":
                guard let generation = UInt64(words[2]) else { continue }
                contents.running[words[1]] = RunningVersion(
                    generation: generation,
                    digest: ArtifactDigest(hex: words[3])
                )
            default: continue
            }
        }
        return contents
    }

    /// Deletes the large files that a crash or damage has left off the list; only at a start.
    package func sweep() {
        guard let list else { return }
        let listed: String = String(decoding: list, as: UTF8.self)
        for name in (try? FileManager.default.contentsOfDirectory(atPath: folder)) ?? [] {
            let isUnlisted: Bool = name.hasSuffix(".qfn") && !listed.contains(name.dropLast(4))
            var facts: stat = stat()
            guard isUnlisted || name.hasSuffix(".qfn.tmp"),
                unsafe stat("\(folder)/\(name)", &facts) == 0,
                facts.st_size > Int(Cluster.Limits.artifactBytes)
            else { continue }
            unsafe unlink("\(folder)/\(name)")
        }
    }

    /// Files that another directory can begin with: the list, and the artifacts that it names.
    package func copied() -> [(name: String, bytes: [UInt8])] {
        guard let list = FileManager.default.contents(atPath: listPath) else { return [] }
        let artifacts = read().artifacts.map { notice, bytes in
            ("\(hexText(notice.digest.bytes)).qfn", bytes)
        }
        return [("shelf.txt", Array(list))] + artifacts
    }

    /// Puts such files into a directory that has none.
    package func fill(_ files: [(name: String, bytes: [UInt8])]) throws(LoadError) {
        for (name, bytes) in files {
            // Names come out of a file.
            let digest = name.hasSuffix(".qfn") ? ArtifactDigest(hex: "\(name.dropLast(4))") : nil
            guard digest != nil || name == "shelf.txt" else { continue }
            try write(bytes, to: folder + "/" + name)
        }
    }

    /// Whether these bytes are the artifact of this name. Others are not handed on, nor prepared as
    /// what they are not: the artifact is fetched again.
    private func holds(_ bytes: [UInt8], _ digest: ArtifactDigest) -> Bool {
        do throws(LoadError) {
            return try Artifact(bytes: bytes).digest == digest.bytes
        } catch { return false }
    }

    /// Keeps an artifact's file.
    package func keep(_ bytes: [UInt8], _ digest: ArtifactDigest) throws(LoadError) {
        try write(bytes, to: path(digest))
    }

    /// Whether an artifact's file has exactly these bytes.
    package func has(_ bytes: [UInt8], _ digest: ArtifactDigest) -> Bool {
        FileManager.default.contents(atPath: path(digest)) == Data(bytes)
    }

    /// The bytes of the list; nil if there is none.
    package var list: [UInt8]? { FileManager.default.contents(atPath: listPath).map { Array($0) } }

    /// Forgets an artifact's file; the list no longer names it.
    package func drop(_ digest: ArtifactDigest) { unsafe unlink(path(digest)) }

    /// Replaces the list.
    package func write(_ notices: [ArtifactNotice], _ running: [String: RunningVersion])
        throws(LoadError)
    {
        var lines = notices.map {
            "artifact \(hexText($0.digest.bytes)) \($0.name) \($0.publishedMillis)"
        }
        for (name, version) in running.sorted(by: { $0.key < $1.key }) {
            let digest = version.digest.map { hexText($0.bytes) } ?? "-"
            lines.append("running \(name) \(version.generation) \(digest)")
        }
        try write(Array((lines.joined(separator: "\n") + "\n").utf8), to: listPath)
    }

    private func write(_ bytes: [UInt8], to path: String) throws(LoadError) {
        do {
            try FileManager.default.createDirectory(
                atPath: folder,
                withIntermediateDirectories: true,
                attributes: [.posixPermissions: 0o700]
            )
        } catch { throw .engine("\(folder): cannot be created") }
        do throws(DiskError) {
            let file: DurableFile = try DurableFile(draft: path + ".tmp", mode: 0o600)
            #if FAULTS
                try file.write(Array(bytes.prefix(bytes.count / 2)))
                if path.hasSuffix(".qfn") { FaultPoint.artifactHalf.reach() }
                try file.write(Array(bytes.dropFirst(bytes.count / 2)))
            #else
                try file.write(bytes)
            #endif
            try file.commit(as: path)
        } catch { throw .engine(error.description) }
    }
}

extension ArtifactDigest {
    /// Reads 64 hexadecimal digits.
    package init?(hex text: String) {
        let digits = text.map(\.hexDigitValue)
        guard digits.count == 64, !digits.contains(nil) else { return nil }
        let halves = digits.compactMap { $0 }
        self.init(
            stride(from: 0, to: 64, by: 2).map { UInt8(halves[$0] << 4 | halves[$0 + 1]) }
        )
    }
}
