// Rules for the code that calls a node: it acts on error codes, and waits with `Polling`.

extension Rule {
    /// The file for a node's texts, and those that match the texts of other programs or their own.
    private static let textReaders: Set<String> = [
        "Sources/Client/NodeTexts.swift",
        "Sources/Client/ClientError.swift",
        "Sources/Client/Feed/RedisStream.swift",
        "Sources/Client/Transport/TLSSession.swift",
    ]

    /// No caller searches or compares a value whose name says that it holds a node's message.
    static func nodeTexts(_ file: SourceFile) -> [Finding] {
        guard !textReaders.contains(file.path) else { return [] }
        let names: [String] = [
            "why", "detail", "problem", "next", "complaint", "description", "error.message",
        ]
        let searches: [String] = [
            ".contains(", ".hasPrefix(", ".hasSuffix(", ".firstRange(", ".range(", ".starts(",
            ".prefixMatch(", ".firstMatch(", ".wholeMatch(", ".includes(", ".startsWith(",
            ".endsWith(", " == \"", " === \"", " != \"", " !== \"",
        ]
        let uses: [String] = names.flatMap { name in
            searches.flatMap { [name + $0, name + "?" + $0] }
        }
        guard file.text.mentions(uses) else { return [] }
        return file.lines.enumerated().filter { $0.element.mentions(uses) }.map {
            Finding(
                path: file.path,
                line: $0.offset + 1,
                problem: "matches a message; use an `ErrorCode`, or move this to NodeTexts.swift"
            )
        }
    }

    /// A command never sleeps in a loop of its own.
    static func polling(_ file: SourceFile) -> [Finding] {
        guard file.code.text.mentions(["sleep("]) else { return [] }
        return file.code.lines.enumerated().filter { $0.element.mentions(["sleep("]) }.map {
            Finding(path: file.path, line: $0.offset + 1, problem: "sleeps; use `Polling`")
        }
    }
}
