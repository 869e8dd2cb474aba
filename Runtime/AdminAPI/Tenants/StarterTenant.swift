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
    /// A tenant's first streams and API key, and the response that shows the key.
    func starter(
        for id: TenantID,
        fields: (inout JSONWriter) -> Void
    ) throws -> (settings: [Setting], reply: [UInt8], keyHash: [UInt8]) {
        let key: ApiKey = ApiKey.random()
        let marketing: StreamID = try Names.streamID(of: id, Starter.marketing)
        let transactional: StreamID = try Names.streamID(of: id, Starter.transactional)
        var reply: [UInt8] = []
        reply.appendJSON { json in
            json.beginObject()
            fields(&json)
            json.strings("streams", [Starter.marketing, Starter.transactional])
            json.field("key_name", Starter.keyName)
            json.field("key", key.text)
            json.strings("scopes", Starter.scopes.words)
            json.endObject()
        }
        let settings: [Setting] =
            Starter.settings(of: id, streams: (marketing, transactional), keyHash: key.hash)
        return (settings, reply, key.hash)
    }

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
        let (parts, reply, keyHash) = try starter(for: id, fields: fields)
        var settings: [(Setting, final: Bool)] = [(own, final: false)]
        settings += linkKeys
        for part in parts { settings.append((part, final: false)) }

        let isPresent: Bool = state(of: TenantItem(id)) == .present
        let knownKey: KnownKey? = catalog.key(of: id, named: Starter.keyName)
        // The first attempt got a 503, so its caller has not seen the key yet.
        if isPresent, let key = knownKey, !key.isRevoked, let unsaid = unsaidKeys.answer(key.hash) {
            let names: [[UInt8]] = settings.map { $0.0.registerName }
            return try confirm(names, by: request.admin, request.exchange, unsaid)
        }
        guard isPresent, knownKey == nil, catalog.tenant(id)?.streams.all.isEmpty ?? true,
            signatories.creator(of: id) == nil
        else {
            throw Refused(
                .conflict,
                "A tenant with this name is already set up, or was deleted, so nothing was "
                    + "changed. Choose another name, or use `quell stream add` and `quell key add`."
            )
        }
        let answer: AdminAnswer = .key(reply, hash: keyHash)
        return try set(settings, by: request.admin, request.exchange, answer)
    }
}
