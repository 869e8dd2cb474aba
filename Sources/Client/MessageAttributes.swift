// The attributes that a sender passes to the cluster's rules with a check.

internal import Wire

/// Values for the rules, such as a country; an address has the shared ones and its own.
public struct MessageAttributes: Sendable {
    private let shared: [String: String]
    private let each: [[String: String]]?

    /// `each` has an entry for every address, in their order.
    public init(_ shared: [String: String] = [:], each: [[String: String]]? = nil) {
        self.shared = shared
        self.each = each
    }

    /// Whether there are none.
    public var isEmpty: Bool { shared.isEmpty && each == nil }

    /// Whether they can belong to this many addresses.
    public func fits(_ count: Int) -> Bool { each == nil || each?.count == count }

    /// How many addresses one request may have, so that a node accepts its size.
    public var batchCount: Int {
        each == nil ? ClientLimits.batchAddressesCount : ClientLimits.batchAddressesCount / 20
    }

    /// The shared ones, and these for each address.
    package func adding(each: [[String: String]]) -> MessageAttributes {
        MessageAttributes(shared, each: each)
    }

    /// Those of the addresses at some positions.
    public func picking(_ positions: some Sequence<Int>) -> MessageAttributes {
        MessageAttributes(shared, each: each.map { all in positions.map { all[$0] } })
    }

    /// Writes the member `attributes`, unless there are none.
    func write(into json: inout JSONWriter) {
        guard !isEmpty else { return }
        json.key("attributes")
        if each != nil { json.beginArray() }
        for own in each ?? [[:]] {
            json.beginObject()
            for (name, value) in shared.merging(own, uniquingKeysWith: { $1 }) {
                json.key(name)
                json.string(value)
            }
            json.endObject()
        }
        if each != nil { json.endArray() }
    }
}
