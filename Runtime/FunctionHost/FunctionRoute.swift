// Paths of a function's own: `/pages/offer`, or `/pages/*` for that path and all below it.
//
//     GET /pages/shoes/7     offer      /pages/offer
//                            shop       /pages/shoes/*  ─► base `/pages/shoes/`, path `7`
//                            pages      /pages/*            less specific: not asked
//
// A manifest names them, and they count below the prefixes that an admin has allowed. A path is
// compared byte by byte, as it came. Quell's own paths are looked up first, and no route can be
// written that begins as they do, today or in a later release.

/// One of a function's own paths.
public struct FunctionRoute: Hashable, Sendable {
    /// The path without `/*`.
    public let path: String
    /// Whether all below it is meant as well.
    public let isOpen: Bool

    /// Reads `/pages/offer` or `/pages/*`; nil for what is no path, or is one of Quell's own.
    public init?(_ pattern: String) {
        isOpen = pattern.hasSuffix("/*")
        path = isOpen ? String(pattern.dropLast(2)) : pattern
        guard FunctionRoute.isPath(path) else { return nil }
    }

    /// As a manifest has it.
    public var pattern: String { isOpen ? path + "/*" : path }

    /// Whether it may be a route's path, or a prefix for routes: segments of letters, digits and
    /// `-._~`, the first one not Quell's.
    public static func isPath(_ text: String) -> Bool {
        let segments = text.split(separator: "/", omittingEmptySubsequences: false)
        guard segments.count > 1, segments[0].isEmpty, text.utf8.count <= Limits.routeBytes else {
            return false
        }
        let isPlain = segments.dropFirst().allSatisfy { segment in
            !["", ".", ".."].contains(segment) && segment.utf8.allSatisfy(isUnreserved)
        }
        return isPlain && !isOwn(segments[1].lowercased())
    }

    /// First segments that are Quell's: `u`, `f` and other single letters, `v1` and later versions,
    /// and what probes and monitoring ask.
    private static func isOwn(_ segment: String) -> Bool {
        let isVersion = segment.first == "v" && segment.dropFirst().allSatisfy(\.isNumber)
        let probes = ["healthz", "livez", "readyz", "startupz", "statusz", "metrics"]
        return segment.utf8.count < 2 || isVersion || probes.contains(segment)
    }

    private static func isUnreserved(_ byte: UInt8) -> Bool {
        switch byte {
        case 0x30...0x39, 0x41...0x5a, 0x61...0x7a, 0x2d, 0x2e, 0x5f, 0x7e: true
        default: false
        }
    }

    /// Whether it lies below a prefix that an admin has allowed.
    public func isBelow(_ prefix: String) -> Bool {
        !prefix.isEmpty && (path == prefix || path.hasPrefix(prefix + "/"))
    }

    /// Bytes of a request's path that are the route's; nil where the route is another.
    ///
    /// What follows them is the `path` that the handler reads.
    public func base(of asked: Span<UInt8>) -> Int? {
        let own = path.utf8
        guard asked.count >= own.count else { return nil }
        for (index, byte) in own.enumerated() where asked[index] != byte { return nil }
        if asked.count == own.count { return own.count }
        return isOpen && asked[own.count] == UInt8(ascii: "/") ? own.count + 1 : nil
    }

    /// Whether this one answers where both could: the longer one, and of two the one path alone.
    public func isMoreSpecific(than other: FunctionRoute) -> Bool {
        let (own, others) = (path.utf8.count, other.path.utf8.count)
        return own != others ? own > others : !isOpen && other.isOpen
    }
}

extension Sequence<FunctionRoute> {
    /// The route that a path means: the most specific one, with how many bytes of the path are its.
    public func place(of asked: Span<UInt8>) -> (route: FunctionRoute, base: Int)? {
        var best: (route: FunctionRoute, base: Int)?
        for route in self {
            guard let base = route.base(of: asked) else { continue }
            if let best, !route.isMoreSpecific(than: best.route) { continue }
            best = (route, base)
        }
        return best
    }
}
