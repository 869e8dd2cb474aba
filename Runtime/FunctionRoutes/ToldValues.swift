// What a function at /f/NAME/ is told besides the request: headers and secrets that a manifest
// names.
//
// A request may go to several versions, what serves, one on trial and the one before. So what any
// of them names is gathered here, and each is told its own part alone (Grants.swift).

import FunctionHost
import FunctionKit
import NodeAPI
import NodeCatalog
import Token
import Wire
import WorkerCore

extension FunctionService {
    /// Adds to a request what versions of a function want to see.
    ///
    /// Secrets are the tenant's, or else everybody's; without a key there is no tenant.
    func tell(
        _ request: inout Request,
        of function: [UInt8],
        _ tenant: KnownTenant?,
        _ head: borrowing RequestHead,
        _ bytes: Span<UInt8>
    ) {
        let grants = functions.grants(function)
        guard grants.contains(where: { !$0.headers.isEmpty || !$0.secrets.isEmpty }) else { return }
        var headers: [(name: [UInt8], value: [UInt8])] = []
        for name in Set(grants.flatMap(\.headers)).sorted() {
            let found = head.values(of: name, in: bytes)
            // One header in several lines is one list (RFC 9110, 5.3).
            guard !found.isEmpty else { continue }
            if name == "authorization", found.contains(where: KeyForms.occur(inAuthorization:)) {
                functions.note(function, "withheld `Authorization`, which held a Quell key")
                continue
            }
            headers.append((Array(name.utf8), Array(found.joined(separator: [0x2c, 0x20]))))
        }
        let secrets = Set(grants.flatMap(\.secrets)).sorted().compactMap { name in
            let value = tenant?.secrets[name] ?? worker.catalog.sharedSecrets[name]
            if value == nil { functions.note(function, unset(name, for: tenant)) }
            return value.map { (name: Array(name.utf8), value: $0) }
        }
        if !headers.isEmpty { request.headers = NamedValues(headers) }
        if !secrets.isEmpty { request.variables = NamedValues(secrets) }
    }

    private func unset(_ secret: String, for tenant: KnownTenant?) -> String {
        let name = tenant.map { String(decoding: $0.name, as: UTF8.self) }
        return "\(secret) is not set for \(name ?? "requests without a key"): "
            + "quell fn secret set \(secret) --tenant \(name ?? "'*'")"
    }
}
