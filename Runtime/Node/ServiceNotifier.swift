// Tells systemd that the node has started, and that it still runs (sd_notify(3), without its
// library).
//
// systemd starts the watchdog's timer with the first message. Nothing is sent before the node
// responds, so a start may take as long as the data needs.

import Foundation
import Glibc

/// The node loop's connection to the service manager; does nothing if there is none.
struct ServiceNotifier {
    private let path: String?
    /// The ticks between two signs of life; nil without a watchdog.
    private let periodTicks: UInt64?
    private var silentTicks: UInt64 = 0
    private(set) var hasStarted: Bool = false

    init(environment: [String: String] = ProcessInfo.processInfo.environment) {
        path = environment["NOTIFY_SOCKET"]
        let isOwn: Bool = environment["WATCHDOG_PID"].map { Int32($0) == getpid() } ?? true
        let micros: UInt64? = environment["WATCHDOG_USEC"].flatMap { UInt64($0) }
        periodTicks = (isOwn ? micros : nil).map {
            min($0 / 4 / (Limits.tickMillis * 1_000), Limits.watchdogTicks)
        }
    }

    /// Ends the wait of `systemctl start`; call it again until `hasStarted`.
    mutating func reportStart() { hasStarted = send("READY=1") }

    /// Call this in each tick in which the node works.
    mutating func reportLife() {
        guard hasStarted, let periodTicks else { return }
        silentTicks += 1
        guard silentTicks >= periodTicks else { return }
        silentTicks = 0
        _ = send("WATCHDOG=1")
    }

    /// Returns false if the service manager's queue is full, for which the node loop must not wait.
    private func send(_ message: String) -> Bool {
        guard let path else { return true }
        var address = sockaddr_un()
        address.sun_family = sa_family_t(AF_UNIX)
        var name = Array(path.utf8)
        guard let first = name.first, name.count < MemoryLayout.size(ofValue: address.sun_path)
        else { return true }
        if first == UInt8(ascii: "@") { name[0] = 0 }  // an abstract socket
        unsafe withUnsafeMutableBytes(of: &address.sun_path) { unsafe $0.copyBytes(from: name) }
        // The socket is kept open, because clients can use up the process's descriptors.
        guard let socket: Int32 = ServiceNotifier.socket else { return true }
        let bytes = Array(message.utf8)
        let count = socklen_t(MemoryLayout<sa_family_t>.size + name.count)
        // The service manager has its own timeouts for a message that does not arrive.
        return unsafe withUnsafePointer(to: &address) { pointer in
            unsafe pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                unsafe sendto(socket, bytes, bytes.count, Int32(MSG_DONTWAIT), $0, count) >= 0
                    || errno != EAGAIN
            }
        }
    }

    private static let socket: Int32? = {
        let kind: Int32 = Int32(SOCK_DGRAM.rawValue) | Int32(SOCK_CLOEXEC.rawValue)
        let descriptor: Int32 = Glibc.socket(AF_UNIX, kind, 0)
        return descriptor < 0 ? nil : descriptor
    }()
}
