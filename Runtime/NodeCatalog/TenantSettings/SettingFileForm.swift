// How the fields of an admin route appear in the file of `quell settings`.

package import NodeAPI
package import Wire

/// The keys and values of one route's settings in a settings file.
package struct SettingFileForm: Sendable {
    /// Where the settings are in the file.
    package enum Keys: Sendable {
        /// Below this key of the tenant, stream or topic.
        case section(String)
        /// These keys of the tenant, stream or topic itself.
        case direct([String])
    }

    /// A value that the route would refuse.
    package typealias Invalid = Refused

    package let keys: Keys
    /// The member of the request and the response that has the settings; nil for the whole object.
    package var member: String?
    /// A POST replaces all settings of the route; otherwise it changes those that it names.
    package var replacesAll: Bool = false
    /// Returns a setting as the route takes it; for null, its default.
    ///
    /// It must accept the result of `write`, and a file's value, in which every scalar is text.
    package let read: @Sendable (_ name: String, _ value: JSONValue) throws(Invalid) -> JSONValue
    /// The reverse of `read`.
    package var write: @Sendable (_ value: JSONValue) -> JSONValue = { $0 }
    /// What the diff adds to a change from one of the route's values to another.
    package var warning: @Sendable (_ old: JSONValue, _ new: JSONValue) -> String? = { _, _ in nil }
    /// A change with a warning cannot be undone, but deletes nothing.
    package var isPermanent: Bool = false

    /// Domain rules are enabled in stages, and so are not a `TenantSetting`.
    package static let domainRules: SettingFileForm = SettingFileForm(
        keys: .direct(["domain_rules"]),
        read: readFlag,
        warning: { _, _ in "permanent; exports will need --match all" },
        isPermanent: true
    )
}

func readFlag(_ name: String, _ value: JSONValue) throws(Refused) -> JSONValue {
    if value.isNull { return .bool(false) }
    guard let flag = value.bool ?? value.string.flatMap({ Bool($0.lowercased()) }) else {
        throw Refused(.unprocessable, "`\(name)` must be true or false.")
    }
    return .bool(flag)
}
