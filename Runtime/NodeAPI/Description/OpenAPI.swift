// /v1/openapi.json: each listener describes its own routes, in OpenAPI 3.1.
//
// Paths, methods and keys come from the table that serves them (Routes.swift); what goes in and out
// stands beside it in PublicOperations.swift and AdminOperations.swift, where the compiler asks for
// each new route. The text is made once a process, when somebody first asks.

import Cluster
import NodeConfig
import Servers
package import Wire

/// The description of one listener.
package enum OpenAPI {
    /// What the public listener answers.
    package static let publicText = text(
        of: PublicRoute.self,
        title: "Quell",
        summary: "Check recipients, record opt-outs, and create unsubscribe links."
    )

    /// Describes the routes of a table.
    package static func text<Table: DescribedRoutes>(
        of table: Table.Type,
        title: String,
        summary: String
    ) -> [UInt8] {
        var schemas: NamedSchemas = NamedSchemas()
        let paths: [JSONMember] = paths(of: table, &schemas)
        let problem = Shape(json: schemas.referring(Shape.problem.json, as: "Problem"))
        let used: [OperationTag] = table.all.map { OperationTag(of: $0.row.path) }
        let tags: [JSONValue] = OperationTag.all.filter(used.contains).map {
            .object(["name": .string($0.name), "description": .string($0.meaning)])
        }
        let document = JSONValue.object([
            "openapi": .string("3.1.0"),
            "info": .object([
                "title": .string(title), "version": .string(Version.number),
                "summary": .string(summary),
                "license": .object([
                    "name": .string("Apache-2.0"), "identifier": .string("Apache-2.0"),
                ]),
            ]),
            "tags": .array(tags),
            "paths": .object(paths),
            "components": .object([
                "securitySchemes": .object([
                    "key": .object([
                        "type": .string("http"), "scheme": .string("bearer"),
                        "description": .string(Table.keyMeaning),
                    ])
                ]),
                "schemas": .object(schemas.members),
                "responses": .object(refusals(of: table, problem)),
            ]),
        ])
        var bytes: [UInt8] = []
        bytes.appendJSON { $0.value(document) }
        return bytes
    }

    /// Rows of one path stand together in a description.
    private static func paths<Table: DescribedRoutes>(
        of table: Table.Type,
        _ schemas: inout NamedSchemas
    ) -> [JSONMember] {
        var paths: [(path: String, items: [JSONMember])] = []
        for route in table.all {
            let row = route.row
            let path = "\(row.path)"
            let items = row.methods.described.map { method, word in
                JSONMember(name: word, value: item(route, row, method, word, &schemas))
            }
            if let at = paths.firstIndex(where: { $0.path == path }) {
                paths[at].items += items
            } else {
                paths.append((path, places(in: path) + items))
            }
        }
        return paths.map { JSONMember(name: $0.path, value: .object($0.items)) }
    }

    /// The parameters that stand in a path.
    private static func places(in path: String) -> [JSONMember] {
        let names = path.split(separator: "/").filter { $0.first == "{" }
        guard !names.isEmpty else { return [] }
        let places = names.map { String($0.dropFirst().dropLast()) }.map { (name: String) in
            JSONValue.object([
                "name": .string(name), "in": .string("path"),
                "description": .string(Meanings.of(name, in: "Path") ?? ""),
                "required": .bool(true), "schema": Shape.text.json,
            ])
        }
        return [JSONMember(name: "parameters", value: .array(places))]
    }

    private static func item<Table: DescribedRoutes>(
        _ route: Table,
        _ row: Route,
        _ method: HTTPMethod,
        _ word: String,
        _ schemas: inout NamedSchemas
    ) -> JSONValue {
        var operation = route.operation(method)
        let stem: String = NamedSchemas.typeName("\(route)")
        if row.refusesUnknownNames {
            operation.body = operation.body.map { ($0.type, $0.shape.closed) }
        }
        operation.body = operation.body.map {
            ($0.type, Shape(json: schemas.referring($0.shape.json, as: stem + "Request")))
        }
        operation.answer = operation.answer.map {
            ($0.type, Shape(json: schemas.referring($0.shape.json, as: stem + "Response")))
        }
        var members = [
            JSONMember(name: "operationId", value: .string("\(route)-\(word)")),
            JSONMember(name: "tags", value: .array([.string(OperationTag(of: row.path).name)])),
            JSONMember(name: "summary", value: .string(operation.summary)),
            JSONMember(name: "security", value: row.access.security),
            JSONMember(name: "x-access", value: .string(operation.credential ?? row.access.words)),
        ]
        if let notes: String = Meanings.notes(on: "\(route)-\(word)") {
            members.append(JSONMember(name: "description", value: .string(notes)))
        }
        if row.allowsPlatform {
            members.append(JSONMember(name: "x-admin-roles", value: .array([.string("platform")])))
        }
        let parameters = operation.parameters(&schemas)
        if !parameters.isEmpty {
            members.append(JSONMember(name: "parameters", value: .array(parameters)))
        }
        if !operation.body.isEmpty {
            let body = JSONValue.object([
                "required": .bool(operation.needsBody), "content": content(operation.body),
            ])
            members.append(JSONMember(name: "requestBody", value: body))
        }
        let answers = operation.answers(to: method, row.access)
        members.append(JSONMember(name: "responses", value: .object(answers)))
        return .object(members)
    }

    /// Every refusal that some route has, once.
    private static func refusals<Table: DescribedRoutes>(
        of table: Table.Type,
        _ problem: Shape
    ) -> [JSONMember] {
        var codes: Set<Int> = []
        for route in table.all {
            for (method, _) in route.row.methods.described {
                codes.formUnion(route.operation(method).refusals(route.row.access).map(\.code))
            }
        }
        return codes.sorted().compactMap(HTTPStatus.init(code:)).map { status in
            JSONMember(
                name: "\(status.code)",
                value: .object([
                    "description": .string(status.reason),
                    "content": content([("application/problem+json", problem)]),
                ])
            )
        }
    }

    static func content(_ types: [(type: String, shape: Shape)]) -> JSONValue {
        .object(
            types.map { type, shape in
                JSONMember(name: type, value: .object(["schema": shape.json]))
            }
        )
    }
}

/// A table of routes whose operations are described.
package protocol DescribedRoutes: RouteTable {
    /// Which key this listener asks for.
    static var keyMeaning: String { get }
    /// What the route takes and answers by this method, which is one of its row's.
    func operation(_ method: HTTPMethod) -> Operation
}

extension Methods {
    /// Those that a description names, in its words.
    var described: [(method: HTTPMethod, word: String)] {
        let known: [(HTTPMethod, String)] = [
            (.get, "get"), (.head, "head"), (.options, "options"), (.post, "post"),
            (.put, "put"), (.delete, "delete"),
        ]
        return known.filter { contains($0.0) }
    }
}

extension Access {
    /// Who may ask, in OpenAPI's words: a scheme with the scopes that the key must have.
    fileprivate var security: JSONValue {
        switch self {
        case .anybody, .link: .array([])
        case .key(let scopes, let narrower):
            .array([scopes, narrower].compactMap { $0.map { Access.key(of: $0.words) } })
        case .staging(let scopes, let narrower):
            .array([.object([]), Access.key(of: scopes.words), Access.key(of: narrower.words)])
        case .admin, .viewing, .supporting, .listingAddresses, .deploying, .deployer, .signingUp:
            .array([Access.key(of: [])])
        }
    }

    /// The same for people; the manual shows it as each route's credential.
    fileprivate var words: String {
        switch self {
        case .anybody: "none"
        case .link: "the token in the link"
        case .key(let scopes, let narrower):
            "an API key of scope `\(scopes.words.joined(separator: "` and `"))`"
                + (narrower.map { " or `\($0.words[0])`" } ?? "")
        case .staging(let scopes, let narrower):
            "none, or if the function can suppress, a webhook signature or an API key of scope "
                + "`\(scopes.words[0])` or `\(narrower.words[0])`"
        case .admin: "an admin key"
        case .viewing: "an admin key, or an API key of scope `view` or `support` for its own tenant"
        case .supporting: "an admin key, or an API key of scope `support` for its own tenant"
        case .listingAddresses: "an API key of scope `addresses` with `view` or `support`"
        case .deploying: "an admin key, or an API key of scope `deploy` for that function"
        case .deployer:
            "an admin key, or an API key of scope `deploy` for that function; a trusted deployer "
                + "must have signed the version"
        case .signingUp: "an admin key, or an API key of scope `signup` for the tenants it creates"
        }
    }

    private static func key(of scopes: [String]) -> JSONValue {
        .object(["key": .array(scopes.map(JSONValue.string))])
    }
}

extension Operation {
    fileprivate func parameters(_ schemas: inout NamedSchemas) -> [JSONValue] {
        var fields = query.map { field in
            JSONValue.object([
                "name": .string(field.name), "in": .string("query"),
                "required": .bool(field.isRequired), "description": .string(field.meaning),
                "schema": schemas.referring(field.shape.json, as: field.name),
            ])
        }
        if isRepeatable {
            fields.append(
                .object([
                    "name": .string("Idempotency-Key"), "in": .string("header"),
                    "description": .string("For 24 hours, the same node ignores a repeat."),
                    "schema": Shape.text(atMost: Limits.idempotencyKeyBytes).json,
                ])
            )
        }
        return fields
    }

    /// What may be refused: by every route, for its key, for its body, and by itself.
    fileprivate func refusals(_ access: Access) -> [HTTPStatus] {
        var all: [HTTPStatus] = [.badRequest, .requestTimeout, .uriTooLong, .headTooLarge]
        switch access {
        case .anybody, .link: break
        case .key, .staging, .viewing, .supporting, .listingAddresses, .deploying, .deployer,
            .signingUp:
            all += [.unauthorized, .forbidden, .tooManyRequests, .unavailable]
        case .admin: all += [.unauthorized, .forbidden, .unavailable]
        }
        all.append(.contentTooLarge)
        if !body.isEmpty { all.append(.unsupportedMediaType) }
        for status in refusals where !all.contains(status) { all.append(status) }
        return all.sorted { $0.code < $1.code }
    }

    fileprivate func answers(to method: HTTPMethod, _ access: Access) -> [JSONMember] {
        let isBodiless = method == .head || answer.isEmpty
        var answers = [
            JSONMember(
                name: "\(success)",
                value: .object(
                    [JSONMember(name: "description", value: .string("Success."))]
                        + (isBodiless
                            ? [] : [JSONMember(name: "content", value: OpenAPI.content(answer))])
                )
            )
        ]
        for (status, type, meaning) in pages {
            let page = OpenAPI.content([(type, .text)])
            let members: KeyValuePairs<String, JSONValue> = [
                "description": .string(meaning), "content": page,
            ]
            answers.append(JSONMember(name: "\(status)", value: .object(members)))
        }
        if let (status, meaning) = partialAnswer {
            let members: KeyValuePairs<String, JSONValue> = [
                "description": .string(meaning), "content": OpenAPI.content(answer),
            ]
            answers.append(JSONMember(name: "\(status)", value: .object(members)))
        }
        if isFunctions {
            let value = JSONValue.object(["description": .string("The function's own response.")])
            answers.append(JSONMember(name: "default", value: value))
        }
        for status in refusals(access) where !pages.contains(where: { $0.status == status.code }) {
            let reference = Shape.reference("#/components/responses/\(status.code)")
            answers.append(JSONMember(name: "\(status.code)", value: reference.json))
        }
        return answers
    }
}

extension Shape {
    /// RFC 9457, as every refusal is written.
    fileprivate static let problem = object(
        ["type": .text, "title": .text, "status": .count, "detail": .text],
        optional: ["code": .errorCode, "ids": .list(.text)]
    )

    fileprivate static func reference(_ path: String) -> Shape { Shape(["$ref": .string(path)]) }
}
