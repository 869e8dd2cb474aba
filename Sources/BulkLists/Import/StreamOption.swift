// What `--stream` means for an export, whose rows name their own streams.

import Client
import ClientBulk
import CommandSupport

/// The effect of `--stream` on one list.
struct StreamOption {
    /// The stream gets every opt-out, in addition to the row's own stream.
    private(set) var copiesRows: Bool = false
    private var namedStreams: Set<String> = []

    /// The list is no unedited export, so a row with an unknown stream goes to `--stream`.
    private var mayGuess: Bool = false

    /// No effect beyond the rows that name no stream.
    init() {}

    /// Reads as much of the list as the decision needs, and warns if the option has no effect.
    init(_ stream: String, _ pieces: inout ImportPieces, _ nodes: Endpoints) throws(Failure) {
        let hasHashedScopes: Bool
        (namedStreams, hasHashedScopes) = pieces.readAhead(for: stream)
        guard hasHashedScopes || !namedStreams.isEmpty else { return }
        let cause: String
        if hasHashedScopes {
            cause = "only the output of `quell export --addresses` can be copied to another stream"
        } else if namedStreams.contains(stream) {
            cause = "the export has rows of its own for that stream"
        } else if pieces.fault != nil {
            cause = "the export cannot be read to its end"
        } else if try !Self.canCopy(to: stream, nodes) {
            cause = "it could stop transactional mail"
        } else {
            copiesRows = true
            return
        }
        note(
            "quell: warning: each exported row keeps its stream and topic; --stream \(stream) has "
                + "no effect on rows whose stream exists, because \(cause)"
        )
    }

    private static func canCopy(to stream: String, _ nodes: Endpoints) throws(Failure) -> Bool {
        guard stream != "*" else { return false }
        var client: QuellClient?
        return try nodes.insist(&client, while: { true }) { open throws(ClientError) in
            try open.copiesRows(to: stream)
        }
    }

    /// Notes the streams that a piece names.
    mutating func see(_ piece: ListPiece) {
        guard piece.hasUncertainScopes else { return }
        mayGuess = true
        namedStreams.formUnion(piece.namedStreams)
    }

    /// Names the streams that an address export was stored in, and those that the tenant lacks.
    func report(written: Set<String>, known: Set<String>) {
        guard !written.isEmpty else { return }
        note("streams written: \(written.sorted().joined(separator: ", "))")
        // A stream that exists gets no record if its rows, such as bounces, apply to all mail.
        let unwritten: [String] = namedStreams.subtracting(written.union(known).union([""]))
            .sorted().map(Terminal.column)
        guard copiesRows || mayGuess, !unwritten.isEmpty else { return }
        note(
            "quell: warning: nothing was stored in these streams of the export: "
                + unwritten.joined(separator: ", ")
                + ". Their opt-outs were stored in --stream, or rejected. If this tenant will send "
                + "them, add them and import the file again."
        )
    }
}
