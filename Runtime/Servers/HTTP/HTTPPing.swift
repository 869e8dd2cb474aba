// OPTIONS of the whole server: "is anybody there?", answered by the framing without any route.
//
//     OPTIONS * HTTP/1.1        RFC 9110, 9.3.7: a ping
//     OPTIONS / HTTP/1.0        haproxy's `option httpchk`, unless it is told more
//
// It says that this process takes requests. Whether a node may serve is what /readyz says.

internal import Wire

extension RequestHead {
    /// Whether it is about the server and no resource; a path of one byte is `/` or `*`.
    var isPing: Bool { method == .options && path.count == 1 }
}

extension HTTPAnswer {
    /// Yes; on the admin port `/` is the console, which is read.
    mutating func pong() -> Disposition {
        start(.noContent)
        field("Allow", "GET, HEAD, OPTIONS")
        sendEmpty()
        return .answered
    }
}
