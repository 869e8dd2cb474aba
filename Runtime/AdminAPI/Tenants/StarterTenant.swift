// `POST /v1/tenants` with `starter`: a tenant that is ready to send, in one write.
//
//     marketing        a marketing stream
//     transactional    an essential stream without topics, so no unsubscribe stops password resets
//     app              an API key that checks recipients and creates links

import Address
import Cluster
import NodeAPI
import NodeCatalog
import Servers
import Suppression
import Token
import Wire

extension AdminService {
    private static let starterKeyName: String = "app"

    /// Writes a tenant together with its first streams and API key.
    ///
    /// A tenant that is in use is refused, because making its stream essential would change what
    /// its recipients' links do.
    func addStarter(
        _ id: TenantID,
        _ own: Setting,
        linkKeys: [(Setting, final: Bool)],
        _ request: ItemRequest,
        fields: (inout JSONWriter) -> Void
    ) throws -> Disposition {
        try catalog.require(.essentialStreams)
        let keyName: String = AdminService.starterKeyName
        let key: ApiKey = ApiKey.random()
        let scopes: KeyScopes = [.check, .link]
        let marketing: StreamID = try Names.streamID(of: id, "marketing")
        let transactional: StreamID = try Names.streamID(of: id, "transactional")
        let parts: [Setting] = [
            .stream(id, marketing, name: "marketing", streamClass: .marketing),
            .stream(id, transactional, name: "transactional", streamClass: .transactional),
            .tenantValue(id, .essential(transactional, isOn: true)),
            .key(id, name: keyName, hash: key.hash, scopes: scopes),
        ]
        var settings: [(Setting, final: Bool)] = [(own, final: false)]
        settings += linkKeys
        for part in parts { settings.append((part, final: false)) }

        let isPresent: Bool = state(of: TenantItem(id)) == .present
        let knownKey: KnownKey? = catalog.key(of: id, named: keyName)
        // The first attempt got a 503, so its caller has not seen the key yet.
        if isPresent, knownKey?.isRevoked == false, let unsaid = unsaidKeys.answer(own.registerName)
        {
            let names: [[UInt8]] = settings.map { $0.0.registerName }
            return try confirm(names, by: request.admin, request.exchange, unsaid)
        }
        guard isPresent, knownKey == nil, catalog.tenant(id)?.streams.all.isEmpty ?? true else {
            throw Refused(
                .conflict,
                "A tenant with this name is already set up, or was deleted, so nothing was "
                    + "changed. Choose another name, or use `quell stream add` and `quell key add`."
            )
        }
        var reply: [UInt8] = []
        reply.appendJSON { json in
            json.beginObject()
            fields(&json)
            json.strings("streams", ["marketing", "transactional"])
            json.field("key_name", keyName)
            json.field("key", key.text)
            json.strings("scopes", scopes.words)
            json.endObject()
        }
        let answer: AdminAnswer = .key(reply, name: own.registerName)
        return try set(settings, by: request.admin, request.exchange, answer)
    }
}
