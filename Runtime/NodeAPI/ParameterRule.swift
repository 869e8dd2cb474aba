// Compares a request's parameters with its route's description, before the route runs.
//
//     a true `dry_run` on a writing route that has no dry run    400, and the route does not run
//     any other name that the description lacks                  the same
//
// No refusal may lose an opt-out, so the routes that store one get the refusal, and decide. Checks,
// the pages under `/u/` and functions are exempt.

import Wire

extension Route {
    /// False for checks, opt-outs, and what browsers and probes request.
    var refusesUnknownNames: Bool {
        switch path.description {
        case "/v1/check", "/v1/prepare", "/v1/observe": false
        case "/v1/suppressions", "/v1/preferences": methods.contains(Methods.get)
        default: path.description.starts(with: "/v1/")
        }
    }
}

/// The names that one route accepts, and whether it writes.
package struct ParameterRule: Sendable {
    private let queryNames: Set<String>
    private let bodyNames: Set<String>
    private let takesJSON: Bool
    private let takesNoBody: Bool
    private let writes: Bool
    private let refusesUnknownNames: Bool

    /// The rule of each route in a table; keep the result, as descriptions are costly to build.
    package static func all<Table: DescribedRoutes & Hashable>(
        of table: Table.Type
    ) -> [Table: ParameterRule] {
        var rules: [Table: ParameterRule] = [:]
        for route in table.all {
            let row: Route = route.row
            guard let method: HTTPMethod = row.methods.described.first?.method else { continue }
            rules[route] = ParameterRule(route.operation(method), row)
        }
        return rules
    }

    private init(_ operation: Operation, _ row: Route) {
        let onlyReads: Bool = row.methods.isSubset(of: [Methods.get, .head, .options])
        refusesUnknownNames = row.refusesUnknownNames
        queryNames = Set(operation.query.map(\.name))
        takesNoBody = operation.body.isEmpty
        takesJSON = operation.body.first?.type == "application/json"
        bodyNames = Set(operation.body.first?.shape.memberNames ?? [])
        writes = !onlyReads && !operation.storesNothing
    }

    /// Refuses an unknown name, and a dry run that the route would carry out.
    ///
    /// - Returns: the value of the header that lists unknown names; nil if there are none.
    package func check(_ call: inout Call) throws(Refused) -> String? {
        let query: [JSONMember] = ParameterRule.members(ofQuery: call.query)
        let body: [JSONMember] = members(ofBody: &call)
        if writes, (query + body).contains(where: \.asksForDryRun) {
            guard bodyNames.contains("dry_run") else {
                throw Refused(
                    .badRequest,
                    "This route has no dry run, so nothing was changed. To make the change, send "
                        + "the request without `dry_run`."
                )
            }
            guard body.contains(JSONMember(name: "dry_run", value: .bool(true))) else {
                throw Refused(
                    .badRequest,
                    "Nothing was changed. For a dry run, set `dry_run` to true in the JSON body."
                )
            }
        }
        let inQuery: [String] = ParameterRule.names(of: query, notIn: queryNames)
        let inBody: [String] = ParameterRule.names(of: body, notIn: bodyNames)
        func refusal(where isRefused: (String) -> Bool) -> Refused? {
            if let name = inQuery.first(where: isRefused) {
                return Refused(unknown: "query parameter", name, valid: queryNames)
            }
            guard let name = inBody.first(where: isRefused) else { return nil }
            return Refused(unknown: "field", name, valid: bodyNames)
        }
        guard let refused = refusal(where: { _ in true }) else { return nil }
        if refusesUnknownNames { throw refused }
        call.unknownName = refused
        call.unknownTopic = refusal(where: { $0.lowercased().firstRange(of: "topic") != nil })
        return ParameterRule.headerValue(inQuery + inBody)
    }

    /// A `dry_run` that gets this far is false, or asks a route that changes nothing.
    private static func names(of members: [JSONMember], notIn known: Set<String>) -> [String] {
        members.filter { !known.contains($0.name) && !$0.isNamedDryRun }.map(\.name)
    }

    private func members(ofBody call: inout Call) -> [JSONMember] {
        guard !call.body.isEmpty else { return [] }
        // The route itself refuses a body that is not JSON.
        if takesJSON { return call.parseJSON()?.members ?? [] }
        guard takesNoBody else { return [] }
        // The route ignores this body whatever its type, so a `dry_run` in it would be lost.
        if let json = try? JSONValue(parsing: call.body) { return json.members ?? [] }
        return ParameterRule.members(ofQuery: call.body)
    }

    private static func members(ofQuery text: [UInt8]) -> [JSONMember] {
        guard !text.isEmpty else { return [] }
        // Routes without parameters accept a malformed query, which must not hide a `dry_run`.
        let percent: UInt8 = UInt8(ascii: "%")
        guard let fields = QueryFields(text) ?? QueryFields(text.filter { $0 != percent }) else {
            return []
        }
        return fields.places.map { (place: QueryFields.Place) -> JSONMember in
            JSONMember(
                name: String(decoding: fields.name(place), as: UTF8.self),
                value: .string(String(decoding: fields.value(place), as: UTF8.self))
            )
        }
    }

    /// The first few names, with `?` for each character that no parameter's name has.
    fileprivate static func headerValue(_ names: [String]) -> String? {
        var shown: [String] = []
        for name in names where shown.count < Limits.unknownParametersCount {
            let characters: [Character] = name.prefix(Limits.unknownParameterBytes).map {
                (one: Character) -> Character in
                one.isASCII && (one.isLetter || one.isNumber || "_-.".contains(one)) ? one : "?"
            }
            let text: String = characters.isEmpty ? "?" : String(characters)
            if !shown.contains(text) { shown.append(text) }
        }
        return shown.isEmpty ? nil : shown.joined(separator: ", ")
    }
}

extension Refused {
    fileprivate init(unknown kind: String, _ name: String, valid: Set<String>) {
        let shown: String = ParameterRule.headerValue([name]) ?? "?"
        let list: String = valid.sorted().map { "`\($0)`" }.joined(separator: ", ")
        let choice: String = valid.isEmpty ? "this route has none" : "valid ones are \(list)"
        self.init(.badRequest, "`\(shown)` is an unknown \(kind); \(choice).")
    }
}

extension PublicRoute {
    private static let parameterRules: [PublicRoute: ParameterRule] = ParameterRule.all(
        of: PublicRoute.self
    )

    /// Nil for the routes that are exempt.
    package var parameterRule: ParameterRule? {
        switch self {
        case .check, .prepare, .observe, .optOut, .manage, .function, .functionMethods: nil
        default: PublicRoute.parameterRules[self]
        }
    }
}

extension Shape {
    /// The members of an object, or of any of several objects.
    fileprivate var memberNames: [String] {
        let own: [String] = json["properties"]?.members?.map(\.name) ?? []
        let alternatives: [JSONValue] = json["anyOf"]?.array ?? []
        return own + alternatives.flatMap { Shape(json: $0).memberNames }
    }
}
