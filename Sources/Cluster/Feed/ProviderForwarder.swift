// Which suppressions `quell forward --service` copies to a provider, which may echo them.
//
// A forwarder has no key that can sign a setting, so its announcement is an unsigned register.
// Each forwarder has its own register; two that start together cannot overwrite each other.
//
//     forwarder/TENANT/SERVICE/STREAM/TOPIC/CLASS/ID  1, or empty after its removal
//     forwarder/TENANT/none                           empty: an operator has confirmed the list
//     forwarder-status/TENANT/SERVICE/...             ForwarderStatus.swift

package import Suppression

/// A forwarder to the suppression list of an email provider.
package struct ProviderForwarder: Equatable, Sendable {
    /// The providers to which Quell can forward.
    package enum Service: String, CaseIterable, Sendable {
        case ses, sendgrid, mailgun, postmark
    }

    package let service: Service
    package let scope: Scope
    /// The class of mail to which the provider applies its list.
    package let streamClass: StreamClass
    /// Distinguishes forwarders of the same mail, such as those to two accounts.
    package var id: UInt32 = 0

    /// Without a scope and a class, the forwarder copies everything that any forwarder can.
    package init(
        _ service: Service,
        scope: Scope = .tenant,
        _ streamClass: StreamClass = .marketing
    ) {
        self.service = service
        self.scope = scope
        self.streamClass = streamClass
    }

    /// Nil unless the register announces a forwarder that has not been removed.
    package init?(_ register: Register) {
        let words: [String] = ProviderForwarder.words(register)
        guard words.count == 7, words[0] == "forwarder", !register.value.isEmpty,
            let service = Service(rawValue: words[2]),
            let stream = UInt32(words[3]), let topic = UInt32(words[4]),
            let id = UInt32(words[6]),
            let streamClass = UInt8(words[5]).flatMap(StreamClass.init(rawValue:))
        else { return nil }
        let scope = Scope(stream: StreamID(raw: stream), topic: TopicID(raw: topic))
        self.init(service, scope: scope, streamClass)
        self.id = id
    }

    /// The tenant of a register about forwarders; nil for any other register.
    package static func tenant(of register: Register) -> TenantID? {
        words(register).dropFirst().first.flatMap { UInt64($0, radix: 16) }.map {
            TenantID(raw: $0)
        }
    }

    /// The name of a forwarder's register; for nil, that of the operator's confirmation.
    package static func registerName(_ forwarder: ProviderForwarder?, of tenant: TenantID)
        -> [UInt8]
    {
        let own: String? = forwarder.map {
            "\($0.service)/\($0.scope.stream.raw)/\($0.scope.topic.raw)/\($0.streamClass.rawValue)"
                + "/\($0.id)"
        }
        return Array("forwarder/\(hexText(tenant.raw))/\(own ?? "none")".utf8)
    }

    /// The name of the register with this forwarder's last report.
    package func statusName(of tenant: TenantID) -> [UInt8] {
        Array("forwarder-status".utf8)
            + Self.registerName(self, of: tenant).drop { $0 != UInt8(ascii: "/") }
    }

    /// Whether this forwarder lists the recipient because of a record: it stops the forwarder's
    /// mail, and never expires.
    package func copies(_ key: MarkKey, in known: RecipientRecords) -> Bool {
        known.ruling(on: scope, streamClass).stops.contains {
            $0.key == key && $0.untilSeconds == nil
        }
    }

    /// Whether this forwarder would copy a record under this key that never expires.
    package func mayCopy(_ key: MarkKey) -> Bool {
        !key.reason.holdsOnlyConsents
            && Query(person: key.person, scope: scope, streamClass: streamClass)
                .isConcerned(by: key)
    }

    private static func words(_ register: Register) -> [String] {
        guard register.name.starts(with: "forwarder".utf8) else { return [] }
        return register.name.split(separator: UInt8(ascii: "/"))
            .map { String(decoding: $0, as: UTF8.self) }
    }
}
