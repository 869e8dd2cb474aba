// The Maildir that holds the mail which Quell could not understand, for a person to read.
//
// The node acknowledges a message only after its file and the directory entry are on disk. The
// node never deletes a message. When the folder is full, the mail server keeps further ones.

import Disk
import Foundation
import Glibc
import Servers

/// Why a message was not stored.
struct ReviewError: Error {
    let text: String
}

/// Stores messages for review; only the mail thread calls it.
package struct ReviewFolder: Sendable {
    let path: String

    package init(_ path: String) { self.path = path }

    func store(_ mail: LMTPMail, cause: String) throws(ReviewError) {
        guard try prepare() < Limits.reviewMailsCount else {
            throw ReviewError(
                text: "it holds \(Limits.reviewMailsCount) messages; delete those you have read"
            )
        }
        let name = "\(Int(Date().timeIntervalSince1970)).\(UUID().uuidString).quell"
        do throws(DiskError) {
            try DurableFile.replace(
                "\(path)/new/\(name)",
                with: ReviewFolder.message(mail, cause: cause),
                mode: 0o640,
                draft: "\(path)/tmp/\(name)"
            )
        } catch { throw ReviewError(text: error.description) }
    }

    /// Creates the folders if necessary, and returns the number of messages.
    private func prepare() throws(ReviewError) -> Int {
        for folder in [path, "\(path)/tmp", "\(path)/new", "\(path)/cur"] {
            if unsafe mkdir(folder, 0o750) == 0 {
                do throws(DiskError) { try DurableFile.syncDirectory(of: folder + "/../") } catch {
                    throw ReviewError(text: error.description)
                }
            } else if errno != EEXIST {
                throw failure("mkdir")
            }
        }
        do {
            return try ["new", "cur"].reduce(0) {
                try $0 + FileManager.default.contentsOfDirectory(atPath: "\(path)/\($1)").count
            }
        } catch { throw ReviewError(text: "it cannot be listed") }
    }

    /// The message with its envelope, and with the line ends that Maildir uses.
    private static func message(_ mail: LMTPMail, cause: String) -> [UInt8] {
        func printable(_ address: [UInt8]) -> String {
            String(decoding: address.filter { $0 >= 0x20 && $0 != 0x7f }, as: UTF8.self)
        }
        let isCut = mail.content.count >= LMTPServer.contentBytes
        var head = "Return-Path: <\(printable(mail.sender))>\n"
        for recipient in mail.recipients { head += "Delivered-To: \(printable(recipient))\n" }
        head += "X-Quell-Review: \(cause)\(isCut ? "; truncated" : "")\n"
        var bytes = Array(head.utf8)
        for byte in mail.content {
            if byte == 0x0a, bytes.last == 0x0d { bytes.removeLast() }
            bytes.append(byte)
        }
        return bytes
    }

    private func failure(_ call: String) -> ReviewError {
        let cause = unsafe String(cString: strerror(errno))
        return ReviewError(text: "\(call): \(cause)")
    }
}
