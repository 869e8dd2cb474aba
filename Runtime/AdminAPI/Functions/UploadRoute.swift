// Publishes an artifact with large lookup tables in pieces, so that no turn of the node loop copies
// or hashes more than one piece.
//
//     POST /v1/functions?offset=0               the first 384 KiB -> {"name","digest","bytes"}
//     POST /v1/functions?offset=N&digest=D      the next piece    -> the same
//
// `bytes` is the size of the whole file, and `missing` is added until all of it has arrived. The
// first piece contains the manifest and the signatures, so a version that the cluster would refuse
// is refused before its tables are sent. The functions' thread verifies the tables.

import Cluster
import FunctionHost
import NodeAPI
import NodeCatalog
import Servers
import Suppression
import Wire

/// An artifact of which the first pieces have arrived.
struct Upload {
    let head: Artifact
    /// The tenant of the function or of the deploy key; nil for the operator's upload.
    let tenant: String?
    var bytes: [UInt8]
    var lastNanos: UInt64
}

extension AdminService {
    /// Takes a whole artifact, or a piece of one.
    func publishFunction(
        _ call: Call,
        by asker: FunctionAsker,
        _ exchange: Exchange,
        into answer: inout HTTPAnswer
    ) throws -> Disposition {
        let isPiece: Bool = call.parameter("offset") != nil
        guard let offset = isPiece ? Int(try parameter(call, "offset")) : 0, offset >= 0 else {
            throw Refused(.badRequest, "`offset` is not a number of bytes.")
        }
        let head: Artifact = try offset == 0 ? artifact(call.body) : uploaded(call, to: offset)
        let (end, total): (Int, Int) = (offset + call.body.count, head.bytesCount)
        // The cluster's keys and limits may change during an upload.
        let digest: ArtifactDigest? =
            offset == 0 || end == total
            ? try admit(head, by: asker) : ArtifactDigest(hex: try parameter(call, "digest"))
        try authorize(asker, head.manifest.spec.name, new: head.manifest)
        guard let digest, end == total || isPiece && end < total else {
            throw Refused(.badRequest, "not an artifact: the file is truncated or damaged.")
        }
        var bytes: [UInt8] = isPiece ? uploads.removeValue(forKey: digest)?.bytes ?? [] : []
        // Tenants' functions have places of their own, so that they cannot hold up the operator's.
        let tenant: String? =
            FunctionName(head.manifest.spec.name).tenant
            ?? (asker.isForAllTenants ? nil : asker.tenantName)
        let rivals: [String?] = uploads.values.map(\.tenant)
            .filter { ($0 == nil) == (tenant == nil) }
        let places: TenantPlaces = TenantPlaces(count: Limits.uploadsCount)
        guard end == total || offset > 0 || places.hasRoom(for: tenant, takers: rivals) else {
            throw Refused(.unavailable, "Too many uploads are in progress; try again.")
        }
        // A client may repeat a piece whose response it has missed.
        bytes.removeLast(bytes.count - offset)
        bytes.reserveCapacity(total)
        bytes += call.body
        guard end < total else {
            guard deploys.publish(bytes, head, digest, for: exchange) else {
                throw Refused(.unavailable, "Too many function operations are queued; try again.")
            }
            return .later
        }
        uploads[digest] =
            Upload(head: head, tenant: tenant, bytes: bytes, lastNanos: now().bootNanos)
        AdminAnswer.object { json in
            json.field("name", head.manifest.spec.name)
            json.field("digest", hexText(digest.bytes))
            json.field("bytes", total)
            json.field("missing", total - end)
        }.write(into: &answer)
        return .answered
    }

    /// Frees the uploads whose clients have stopped sending.
    package func expireUploads(now: UInt64) {
        guard !uploads.isEmpty else { return }
        uploads = uploads.filter { now < $0.value.lastNanos + Limits.uploadIdleNanos }
    }

    private func artifact(_ bytes: [UInt8]) throws -> Artifact {
        do throws(LoadError) {
            return try Artifact(head: bytes)
        } catch { throw Refused(.badRequest, "\(error.description).") }
    }

    /// The artifact that a later piece belongs to.
    private func uploaded(_ call: Call, to offset: Int) throws -> Artifact {
        guard let digest = ArtifactDigest(hex: try parameter(call, "digest")),
            let upload = uploads[digest], offset <= upload.bytes.count
        else {
            throw Refused(
                .conflict,
                "This node lacks the earlier pieces. Send all pieces to one node, from offset 0."
            )
        }
        return upload.head
    }
}
