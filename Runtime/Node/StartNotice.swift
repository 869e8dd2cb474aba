// What `systemctl start` waits for: that the node answers (sd_notify(3), without its library).

import Foundation
import Glibc

enum StartNotice {
    /// Says that the doors are open; nothing where nobody waits for it.
    static func send() {
        guard let path = ProcessInfo.processInfo.environment["NOTIFY_SOCKET"] else { return }
        var address = sockaddr_un()
        address.sun_family = sa_family_t(AF_UNIX)
        var name = Array(path.utf8)
        guard let first = name.first, name.count < MemoryLayout.size(ofValue: address.sun_path)
        else { return }
        if first == UInt8(ascii: "@") { name[0] = 0 }  // no file, but a name of the kernel's
        unsafe withUnsafeMutableBytes(of: &address.sun_path) { unsafe $0.copyBytes(from: name) }
        let socket = Glibc.socket(AF_UNIX, Int32(SOCK_DGRAM.rawValue), 0)
        guard socket >= 0 else { return }
        defer { close(socket) }
        let word = Array("READY=1".utf8)
        let count = socklen_t(MemoryLayout<sa_family_t>.size + name.count)
        // Whoever waits and does not hear it gives up by itself.
        _ = unsafe withUnsafePointer(to: &address) { pointer in
            unsafe pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                unsafe sendto(socket, word, word.count, 0, $0, count)
            }
        }
    }
}
