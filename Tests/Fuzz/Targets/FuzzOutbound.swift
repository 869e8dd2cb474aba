// The response of a `forward` function: reading it never traps, what is read can be written again,
// and no request that may be sent can break out of its line or of the forwarder's path.

import FunctionHost
import FunctionKit

enum FuzzOutbound {
    static func finding(_ bytes: [UInt8]) -> String? {
        guard let requests = try? Abi.decodeOutbound(bytes.span) else { return nil }
        guard let again = Abi.encode(outbound: requests),
            (try? Abi.decodeOutbound(again.span)) == requests
        else { return "the requests are written otherwise" }
        for request in requests where request.fault == nil {
            let head: [UInt8] =
                request.method + request.target
                + request.headers.pairs.flatMap { $0.name + $0.value }
            if head.contains(where: { $0 < 0x20 }) { return "a control character would be sent" }
            let path: ArraySlice<UInt8> = request.target.prefix { $0 != UInt8(ascii: "?") }
            if path.split(separator: 0x2f).contains([0x2e, 0x2e]) { return "a path leads upward" }
        }
        return nil
    }
}
