// Backups that a client downloads.
//
//     POST /v1/backup {"after"?,"increment"?}    starts one; the response has its ID
//     GET  /v1/backup/pieces?backup=ID&piece=N   the next piece; an empty one is the end

import Backups
import NodeAPI
import Servers
import Suppression
import Token
import Wire

extension AdminService {
    func beginBackup(_ call: Call, _ exchange: Exchange) throws -> Disposition {
        var (last, isIncrement): (BackupHead?, Bool) = (nil, false)
        if !call.body.isEmpty {
            let body = try call.json()
            guard body.members != nil else {
                throw Refused(
                    .badRequest,
                    "The body must be a JSON object; omit it for a full backup."
                )
            }
            last = try body.optional("after").map(AdminService.head)
            isIncrement = try body.flag("increment")
        }
        try backups.begin(after: last, isIncrement: isIncrement, exchange)
        return .later
    }

    func backupPiece(
        _ call: Call,
        by admin: AdminKey,
        _ exchange: Exchange,
        into answer: inout HTTPAnswer
    ) throws -> Disposition {
        let number: Int? = Int(String(decoding: call.parameter("piece") ?? [], as: UTF8.self))
        let id: [UInt8]? = call.parameter("backup")
        return try backups.give(piece: number, of: id, by: admin, exchange, into: &answer)
    }

    private static func head(_ hex: String) throws -> BackupHead {
        do throws(BackupFault) {
            return try BackupHead(whole: bytesOfHex(hex.utf8) ?? [])
        } catch {
            throw Refused(
                .unprocessable,
                "`after` must be the header of a backup in hexadecimal digits."
            )
        }
    }
}
