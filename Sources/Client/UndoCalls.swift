// The call that takes a provider's wrong hard bounces back.

import Wire

/// What an undo has found.
public struct Undone: Sendable {
    /// Marks that stood for good.
    public let hardBounces: Int64
    /// Marks that would have ended by themselves.
    public let onProbation: Int64
    /// Hard bounces of that time that stay, for something else stands behind them.
    public let kept: Int64
    /// Marks of the domain that went on probation at another time, and stay there.
    public let outside: Int64
    /// What the histories call it; nil for a preview.
    public let operation: String?
    /// The answer as it came.
    public let json: String
}

extension QuellClient {
    /// Counts the reported bounces of a domain between two times, or takes them back.
    public func undo(
        reason: String,
        domain: String,
        from: String,
        to: String,
        applies: Bool
    ) throws(ClientError) -> Undone {
        let request = Request(post: "/v1/undo") { json in
            json.field("reason", reason)
            json.field("domain", domain)
            json.field("from", from)
            json.field("to", to)
            json.field("apply", applies)
        }
        let json = try ask(request)
        guard let hard = json["hard_bounces"]?.integer, let soft = json["on_probation"]?.integer,
            let kept = json["kept"]?.integer, let outside = json["outside"]?.integer
        else { throw unexpected("counts of bounces") }
        return Undone(
            hardBounces: hard,
            onProbation: soft,
            kept: kept,
            outside: outside,
            operation: json["operation"]?.string,
            json: json.text
        )
    }
}
