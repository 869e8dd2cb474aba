// Host names to addresses, with the system's resolver.

internal import CUV
internal import Glibc

/// Whether a host can be a name to look up: labels of letters, digits, `-` and `_`, not all
/// numbers.
public func isHostName(_ host: String) -> Bool {
    let labels = host.utf8.split(separator: 0x2E, omittingEmptySubsequences: false)
    guard host.utf8.count <= Limits.hostNameBytes, let last = labels.last else { return false }
    // 10.0.0.300 is a slip of the pen and no name.
    guard last.contains(where: { $0 < 0x30 || $0 > 0x39 }) else { return false }
    return labels.allSatisfy { label in
        (1...63).contains(label.count) && label.first != 0x2D && label.last != 0x2D
            && label.allSatisfy {
                ($0 | 0x20) >= 0x61 && ($0 | 0x20) <= 0x7A || $0 >= 0x30 && $0 <= 0x39
                    || $0 == 0x2D || $0 == 0x5F
            }
    }
}

/// Has the resolver give up on a silent name server after 2 s, twice.
///
/// Before any thread is started. What the operator has set in RES_OPTIONS stands.
public func boundLookups() {
    // Fails for want of memory alone; the resolver's own bounds, 5 s each, hold then.
    _ = unsafe setenv("RES_OPTIONS", "timeout:2 attempts:2", 0)
}

/// Why a name has no address.
public enum LookupFailure: Error, Sendable {
    /// A name server says that the name does not exist, or has no address.
    case unknownName
    /// No name server gave a usable answer.
    case noAnswer
}

/// Returns at least one address of a host, in the resolver's order, which has the nearest first.
///
/// This blocks for as long as the resolver does, so a loop must run it in a `BlockingCall`.
public func lookUpAddresses(of host: String) -> Result<[String], LookupFailure> {
    // One entry for each address, not one for each kind of socket.
    var hints = unsafe addrinfo()
    unsafe hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
    var list: UnsafeMutablePointer<addrinfo>? = nil
    let code: Int32 = unsafe getaddrinfo(host, nil, &hints, &list)
    guard code == 0 else {
        let isUnanswered: Bool = [EAI_AGAIN, EAI_FAIL, EAI_SYSTEM, EAI_MEMORY].contains(code)
        return .failure(isUnanswered ? .noAnswer : .unknownName)
    }
    defer { unsafe freeaddrinfo(list) }
    var hosts: [String] = []
    var next = unsafe list
    while let entry = unsafe next, hosts.count < Limits.lookupAddressesCount {
        var text = [CChar](repeating: 0, count: Limits.addressTextBytes)
        let size = text.count
        if unsafe uv_ip_name(entry.pointee.ai_addr, &text, size) == 0 {
            let bytes = text.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }
            hosts.append(String(decoding: bytes, as: UTF8.self))
        }
        unsafe next = entry.pointee.ai_next
    }
    return hosts.isEmpty ? .failure(.unknownName) : .success(hosts)
}
