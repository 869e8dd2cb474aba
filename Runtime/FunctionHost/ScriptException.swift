// An exception that a script did not catch, read from the engine's report.
//
//     TypeError                            the name
//     cannot read property 'x' of null     the message
//     at <bundle>:12:9                     the stack, innermost first
//
// A script can put a request's content into all three. `summary`, which nodes keep, therefore has
// only a name from a fixed list and a position from the artifact's own line table.

/// What is known about an uncaught exception.
struct ScriptException {
    private static let knownNames: Set<Substring> = [
        "AggregateError", "AssertionError", "Error", "EvalError", "InternalError",
        "InvalidCharacterError", "RangeError", "ReferenceError", "SyntaxError", "TypeError",
        "URIError",
    ]

    /// How the failure is counted.
    let failure: CallFailure
    /// Type and position, such as `TypeError at src/index.ts:12`; nothing from the request.
    let summary: String
    /// The same with the message; only for fixtures, tests, the top level and `quell dev`.
    let withMessage: String

    init(_ report: [UInt8], _ lines: SourceLines) {
        let parts = report.prefix { $0 != 0 }.split(
            separator: 0x0a,
            omittingEmptySubsequences: false
        )
        .map { Substring(decoding: $0, as: UTF8.self) }
        let name = parts.first ?? ""
        let message = parts.dropFirst().first ?? ""
        let place: String = lines.place(ofFrames: parts.dropFirst(2))
        switch (name, message) {
        case ("InternalError", "out of memory"):
            failure = .trap
            summary = "out of memory\(place); raise `memory_pages`"
            withMessage = summary
        case ("InternalError", "stack overflow"):
            failure = .stack
            summary = "too deep a recursion\(place)"
            withMessage = summary
        default:
            failure = .trap
            summary = (Self.knownNames.contains(name) ? name : "exception") + place
            withMessage = message.isEmpty ? summary : "\(summary): \(message)"
        }
    }
}
