// /v1/functions/prefixes: below which paths functions may have their own.
//
//     prefix/PATH       whether it is allowed; one that is no more may be allowed again
//     function/NAME     names a version, whose manifest has its paths
//
// An admin decides where on the node's public port functions may appear, whoever deploys them. Two
// functions never share a path: whoever activates the second is told whose it is.

import Cluster
import FunctionHost
import NodeAPI
import NodeCatalog
import Servers
import Suppression
import Token
import Wire

extension AdminService {
    func prefixes(into answer: inout HTTPAnswer) {
        list("prefixes", catalog.prefixes.sorted(), into: &answer) { path, json in
            json.field("prefix", path)
        }
    }

    func addPrefix(_ call: Call, by admin: AdminKey, _ exchange: Exchange) throws -> Disposition {
        let path = try call.json().required("prefix")
        guard FunctionRoute.isPath(path) else {
            throw Refused(
                .badRequest,
                "`prefix` must be a path such as /pages, and not one of Quell's own, such as /v1 "
                    + "and /f."
            )
        }
        let isRoom = catalog.prefixes.count < Limits.prefixesCount
        guard isRoom || catalog.prefixes.contains(path) else {
            throw Refused(.conflict, "\(Limits.prefixesCount) prefixes are allowed already.")
        }
        return try set(
            [(.prefix(path, isAllowed: true), final: false)],
            by: admin,
            exchange,
            AdminService.prefix(path, isAllowed: true)
        )
    }

    /// Ends all paths below it: functions answer at `/f/NAME/` as before, and links go on.
    func endPrefix(_ call: Call, by admin: AdminKey, _ exchange: Exchange) throws -> Disposition {
        let path = try parameter(call, "prefix")
        let setting = Setting.prefix(path, isAllowed: false)
        guard catalog.registers[setting.registerName] != nil else {
            throw Refused(
                .notFound,
                "This prefix is not allowed; `quell fn prefix list` shows those that are."
            )
        }
        let users: [FunctionVersion] = runningVersions.filter { version in
            version.grants.routes.contains { route in
                catalog.prefixes.filter(route.isBelow).elementsEqual([path])
            }
        }
        try refuseRemoval(of: "The prefix \(path)", usedBy: users.map(\.spec.name), call)
        return try set(
            [(setting, final: false)],
            by: admin,
            exchange,
            AdminService.prefix(path, isAllowed: false)
        )
    }

    /// Refuses a version with a path that is another function's, or not allowed.
    ///
    /// One that has served before (`isBack`) may again: a path that is allowed no more is silent
    /// then.
    func refuseTaken(
        by name: String,
        _ digest: ArtifactDigest,
        isBack: Bool
    ) throws(Refused) {
        let routes = deploys.grants(of: digest)?.routes ?? []
        guard !routes.isEmpty else { return }
        for route in routes where !isBack && !catalog.prefixes.contains(where: route.isBelow) {
            throw Refused(
                .conflict,
                "The path \(route.pattern) is not under an allowed prefix. An admin can allow it "
                    + "with `quell fn prefix add \(route.top)`. Nothing was activated."
            )
        }
        for (other, _) in catalog.activations where other.name != name {
            for case let known? in [other.digest, other.trial?.digest] {
                let taken = deploys.grants(of: known)?.routes ?? []
                guard let route = routes.first(where: taken.contains) else { continue }
                throw Refused(
                    .conflict,
                    "The path \(route.pattern) belongs to \(other.name). Nothing was activated."
                )
            }
        }
    }

    private static func prefix(_ path: String, isAllowed: Bool) -> AdminAnswer {
        .object { json in
            json.field("prefix", path)
            json.field("allowed", isAllowed)
        }
    }
}

extension FunctionRoute {
    /// Its first segment, as a prefix.
    fileprivate var top: String { "/" + path.dropFirst().prefix { $0 != "/" } }
}
