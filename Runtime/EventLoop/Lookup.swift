// Host names to addresses: the system's resolver, on a thread of libuv's and never on the loop's.
//
//     Lookup ──► getaddrinfo, another thread ──► found(addresses), on the loop's thread
//
// Nothing is remembered here: whoever dials looks up again each time, so that a name may move while
// nodes run. A question that is under way cannot be cut off, and a loop closes only after it; hence
// `boundLookups`.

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

/// One question to the resolver.
@safe
public final class Lookup {
    private let request: UnsafeMutablePointer<uv_getaddrinfo_t>
    private var found: ((Result<[String], LoopError>) -> Void)?

    /// Asks for the addresses of a host.
    ///
    /// - Parameters:
    ///   - loop: where the answer comes; it closes only after that.
    ///   - host: a name, or a literal.
    ///   - found: called once on the loop's thread, with at least one literal or the resolver's
    ///     error; never after `cancel`.
    /// - Throws: `.outOfFiles`, `.addressInvalid` for a name that is too long.
    public init(
        on loop: Loop,
        host: String,
        _ found: @escaping (Result<[String], LoopError>) -> Void
    ) throws(LoopError) {
        let request = unsafe allocate(uv_getaddrinfo_t())
        // One answer an address, not one for each kind of socket.
        var hints = unsafe addrinfo()
        unsafe hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
        let code = unsafe uv_getaddrinfo(
            loop.raw,
            request,
            { request, status, list in
                guard let request = unsafe request, let kept = unsafe request.pointee.data else {
                    return
                }
                let lookup = unsafe Unmanaged<Lookup>.fromOpaque(kept).takeRetainedValue()
                let hosts = unsafe Lookup.hosts(list)
                unsafe uv_freeaddrinfo(list)
                unsafe request.deallocate()
                lookup.end(status, hosts)
            },
            host,
            nil,
            &hints
        )
        if code < 0 { unsafe request.deallocate() }
        try check("uv_getaddrinfo", code, place: host)
        unsafe self.request = request
        self.found = found
        unsafe request.pointee.data = Unmanaged.passRetained(self).toOpaque()
    }

    /// Wants no answer any more.
    public func cancel() {
        guard found != nil else { return }
        found = nil
        // Refused once a thread has begun it; it then ends by itself.
        let raw = unsafe UnsafeMutableRawPointer(request).assumingMemoryBound(to: uv_req_t.self)
        _ = unsafe uv_cancel(raw)
    }

    private func end(_ status: Int32, _ hosts: [String]) {
        guard let found else { return }
        self.found = nil
        guard status == 0, !hosts.isEmpty else {
            return found(.failure(.other(call: "getaddrinfo", code: status)))
        }
        found(.success(hosts))
    }

    /// The resolver's order is kept: it knows what is near.
    private static func hosts(_ list: UnsafeMutablePointer<addrinfo>?) -> [String] {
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
        return hosts
    }
}

@available(*, unavailable) extension Lookup: Sendable {}
