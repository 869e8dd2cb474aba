// The Maildir that holds the mail which Quell could not act on, for a person to read.
//
// The node acknowledges a message only after its file and the directory entry are on disk. Only
// an erasure deletes a message. When the folder is full, the mail server keeps further ones.

import Disk
import Foundation
import Glibc
import Mail
import Servers

/// Why a message was not stored.
struct ReviewError: Error {
    let text: String
}

/// Stores messages for review; only the mail thread calls it.
package struct ReviewFolder: Sendable {
    let path: String

    package init(_ path: String) { self.path = path }

    /// Stores a message if its owner has room; a file's name ends with its owner.
    func store(_ mail: LMTPMail, of owner: UInt64, cause: String) throws(ReviewError) {
        let ending: String = ".\(String(owner, radix: 16)).quell"
        let isOwn: [Bool] = try prepare().map { $0.prefix { $0 != ":" }.hasSuffix(ending) }
        guard TenantPlaces(count: Limits.reviewMailsCount).hasRoom(for: true, takers: isOwn) else {
            throw ReviewError(text: "it holds \(isOwn.count) messages; delete those you have read")
        }
        let name = "\(Int(Date().timeIntervalSince1970)).\(UUID().uuidString)\(ending)"
        do throws(DiskError) {
            try DurableFile.replace(
                "\(path)/new/\(name)",
                with: ReviewFolder.message(mail, cause: cause),
                mode: 0o640,
                draft: "\(path)/tmp/\(name)"
            )
        } catch { throw ReviewError(text: error.description) }
    }

    /// The files of all messages; none while the folder cannot be listed.
    func paths() -> [String] {
        ["\(path)/new", "\(path)/cur"].flatMap { (folder: String) -> [String] in
            let names: [String]? = try? FileManager.default.contentsOfDirectory(atPath: folder)
            return (names ?? []).map { "\(folder)/\($0)" }
        }
    }

    /// Reads what `store` wrote; a foreign file has no author, and an unreadable one gives nil.
    static func read(_ path: String, with reader: inout MailChild) -> ReviewedMail? {
        guard let attributes = try? FileManager.default.attributesOfItem(atPath: path),
            let stored = attributes[.modificationDate] as? Date,
            let contents = FileManager.default.contents(atPath: path)
        else { return nil }
        let bytes: [UInt8] = Array(contents)
        var mail: ReviewedMail = ReviewedMail(path: path)
        mail.storedMillis = UInt64(max(stored.timeIntervalSince1970, 0) * 1_000)
        var sender: [UInt8] = []
        for line in bytes.split(separator: 0x0a) {
            func value(after name: String) -> [UInt8]? {
                line.starts(with: name.utf8) ? Array(line.dropFirst(name.utf8.count)) : nil
            }
            if let text = value(after: "Return-Path: <") { sender = Array(text.dropLast()) }
            if let text = value(after: "Delivered-To: ") { mail.recipients.append(text) }
            guard let cause = value(after: "X-Quell-Review: ") else { continue }
            let content: [UInt8] =
                Array(bytes[line.endIndex...].dropFirst().prefix(LMTPServer.contentBytes))
            if !cause.starts(with: "unreadable".utf8),
                let reading = reader.read(content, isFromNobody: sender.isEmpty)
            {
                mail.reading = reading
            }
            if mail.reading.author.isEmpty { mail.reading.author = sender }
            return mail
        }
        return ReviewedMail(path: path)
    }

    /// Creates the folders if necessary, and returns the names of the messages.
    private func prepare() throws(ReviewError) -> [String] {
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
            return try ["new", "cur"].flatMap {
                try FileManager.default.contentsOfDirectory(atPath: "\(path)/\($0)")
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
