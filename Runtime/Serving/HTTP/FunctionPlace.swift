// Which function a path means: `/f/NAME/...`, or a path of its own (FunctionRoute.swift).
//
//     GET /f/greet/Ada           greet, base `/f/greet/`, path `Ada`
//     GET /pages/Ada             greet, base `/pages/`, path `Ada`, where its manifest has /pages/*
//     GET /preferences/TOKEN     as /u/TOKEN?preferences, where that of `preferences` has
//                                /preferences/*
//     POST /anything/TOKEN       as /u/TOKEN, below any prefix that is or was allowed
//
// The node's own routes come first, so none is ever covered, whatever a manifest says. Links stand
// in mail for years: below a prefix they open whatever serves and is allowed by now, and no
// function of another kind is told one.

import FunctionHost
import NodeAPI
import NodeCatalog
import Token
import Wire
import WorkerCore

/// A link as a request's path names it.
struct LinkPlace {
    /// Bytes of the path before the token.
    let base: Int
    /// Whether the path itself asks for the page of preferences.
    let isPreferences: Bool
}

extension PublicService {
    /// The function that a path means; nil for a path that is no function's.
    func place(of path: Span<UInt8>) -> FunctionPlace? {
        guard path.starts(with: "/f/") else {
            return worker.functions.place(of: path, below: worker.catalog.prefixes)
        }
        var name: [UInt8] = []
        for index in 3..<path.count {
            if path[index] == UInt8(ascii: "/") { break }
            name.append(path[index])
        }
        return FunctionPlace(name: name, base: min(3 + name.count + 1, path.count))
    }

    /// The link that a path means; nil where it is none.
    func link(at path: Span<UInt8>) -> LinkPlace? {
        if path.starts(with: "/u/") { return LinkPlace(base: 3, isPreferences: false) }
        return isBelowPrefix(path) ? link(at: path, place(of: path)) : nil
    }

    /// The same below a prefix, where the path means this function.
    private func link(at path: Span<UInt8>, _ place: FunctionPlace?) -> LinkPlace? {
        let name: String? = place.map {
            FunctionName(String(decoding: $0.name, as: UTF8.self)).local
        }
        let isPreferences: Bool = name == FunctionSpec.preferences.name
        if let place, isPreferences || name == FunctionSpec.unsubscribe.name {
            return LinkPlace(base: place.base, isPreferences: isPreferences)
        }
        var base = path.count
        while base > 0, path[base - 1] != UInt8(ascii: "/") { base -= 1 }
        let last = path.extracting(base..<path.count)
        let isToken = LinkToken.tenant(of: last) != nil || !MangledLink.candidates(last).isEmpty
        // Another system's token can have the length of Quell's.
        if isToken, let place, worker.functions.callerTenant(place.name) != nil,
            case let token = last.indices.map({ last[$0] }), worker.opened(token) == nil,
            !worker.siteLacksKey(ofLink: token)
        {
            return nil
        }
        return isToken ? LinkPlace(base: base, isPreferences: false) : nil
    }

    /// The same of a request's head; no function is called like the empty name.
    func functionName(_ head: borrowing RequestHead, _ bytes: Span<UInt8>) -> [UInt8] {
        place(of: bytes.extracting(head.path.range))?.name ?? []
    }

    /// The route that a request means: the node's own, else a link's or a function's.
    func route(_ head: borrowing RequestHead, _ bytes: Span<UInt8>) throws(Refused) -> PublicRoute {
        let path = bytes.extracting(head.path.range)
        if let own = PublicRoute.find(path, head.method) { return own }
        guard isBelowPrefix(path) else { throw .noPath }
        let place = place(of: path)
        if link(at: path, place) != nil { return .optOut }
        if place != nil { return head.method == .options ? .functionMethods : .function }
        // It may be the path of a function that has not come yet.
        guard !worker.functions.lacksOne else {
            throw Refused(
                .unavailable,
                "This node has not received every function yet; try another node."
            )
        }
        if worker.isLimitedSite { throw .atSite("tell whether another tenant has this path") }
        throw .noPath
    }

    /// Whether functions may have a path like this one, or once might.
    private func isBelowPrefix(_ path: Span<UInt8>) -> Bool {
        for route in worker.catalog.linkRoutes where route.base(of: path) != nil { return true }
        return false
    }
}
