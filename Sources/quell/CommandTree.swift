// What every command gets from its place among the others: aliases, suggestions and examples.

import ArgumentParser
import NodeConfig

/// A command line, read as far as its words name commands.
struct CommandTree {
    private typealias Command = any ParsableCommand.Type

    private static let tenantHint: String =
        "this command has no --tenant. Commands such as `check` use the tenant of their API key, "
        + "from QUELL_API_KEY or `quell context add`"

    private static let aliases: [[String]] = [["list", "ls"], ["rm", "remove", "delete"]]
    /// Words that are only suggested, because the command may not do what the user expects.
    private static let related: [String: String] = [
        "unsubscribe": "suppress", "resubscribe": "consent", "create": "add", "revoke": "rm",
        "nodes": "members", "function": "fn", "functions": "fn", "list": "keys", "ls": "keys",
    ]

    /// The arguments, with each alias replaced by the command's name.
    private(set) var arguments: [String]
    private var commands: [Command] = [Quell.self]
    /// The word that is in the place of a subcommand, and names none.
    private var unknown: String?

    init(_ typed: [String]) {
        arguments = typed
        for (at, word) in typed.enumerated() {
            let below: [Command] = commands[commands.count - 1].configuration.subcommands
            guard !below.isEmpty, !word.hasPrefix("-") else { return }
            if word == "help" { continue }
            let names: [String] = CommandTree.aliases.first { $0.contains(word) } ?? [word]
            guard let next = below.first(where: { names.contains($0._commandName) }) else {
                unknown = word
                return
            }
            arguments[at] = next._commandName
            commands.append(next)
        }
    }

    private var path: String { commands.map { $0._commandName }.joined(separator: " ") }

    private var visible: [Command] {
        commands[commands.count - 1].configuration.subcommands.filter {
            $0.configuration.shouldDisplay
        }
    }

    /// The error message for a mistyped command; nil if all commands are known.
    var complaint: String? {
        guard let unknown else { return nil }
        let word: String = CommandTree.related[unknown] ?? unknown.lowercased()
        var distances: [(name: String, distance: Int)] = []
        for command in visible {
            let name: String = command._commandName
            // Two swapped letters are one mistake, but an edit distance of two.
            let isClose: Bool =
                name.sorted() == word.sorted() || word.count > 2 && name.hasPrefix(word)
            distances.append((name, min(editDistance(name, word), isClose ? 1 : Int.max)))
            if command.configuration.subcommands.contains(where: { $0._commandName == word }) {
                distances.append(("\(name) \(word)", 0))
            }
        }
        let least: Int = min(distances.map { $0.distance }.min() ?? 0, word.count > 4 ? 2 : 1)
        let nearest: [String] = distances.filter { $0.distance == least }.map {
            "`\(path) \($0.name)`"
        }
        let hint: String =
            (1...3).contains(nearest.count)
            ? "did you mean \(nearest.joined(separator: " or "))?"
            : "`\(path) --help` lists the commands"
        return "unknown command `\(unknown)`; \(hint)"
    }

    /// The message for a mistyped option that the parser's error does not name.
    ///
    /// The parser reports a missing option first, even if a typing mistake is the cause.
    func mistypedOption(notNamedIn error: String) -> String? {
        guard visible.isEmpty, let command = commands.last else { return nil }
        let help: String = Quell.helpMessage(for: command, includeHidden: true)
        let options: Substring = help.split(separator: "\nUSAGE: ").last ?? ""
        let known: [String] = options.matches(of: /--[a-z0-9-]+/).map { String($0.output) }
        for word in arguments.prefix(while: { $0 != "--" }) where word.hasPrefix("--") {
            let typed: String = String(word.prefix { $0 != "=" })
            if typed == "--tenant", !known.contains(typed) { return CommandTree.tenantHint }
            guard !known.contains(typed), !error.contains("'\(typed)'"),
                let meant = known.min(by: { editDistance($0, typed) < editDistance($1, typed) }),
                editDistance(meant, typed) <= 2
            else { continue }
            return "unknown option `\(typed)`; did you mean `\(meant)`?"
        }
        return nil
    }

    /// A help page with examples: if it has none, those of its group or of its subcommands.
    static func addingExamples(to help: String) -> String {
        guard help.hasPrefix("OVERVIEW: "), !help.contains("EXAMPLE"),
            let usage = help.firstRange(of: "\nUSAGE: quell ")
        else { return help }
        let words: [Substring] = help[usage.upperBound...].split { $0.isWhitespace }
        let tree: CommandTree = CommandTree(words.map { String($0) })
        var lines: [String] = []
        for command in tree.commands + tree.visible {
            let text: String = command.configuration.discussion.replacing(/\\\n\s*/, with: "")
            lines += text.split(separator: "\n").map { String($0) }.filter {
                "\($0) ".hasPrefix("  \(tree.path) ")
            }
        }
        if lines.isEmpty { lines = ["  \(tree.path)"] }
        let examples: String = lines.joined(separator: "\n")
        return "\(help[..<usage.lowerBound])\nEXAMPLE\n\(examples)\n\(help[usage.lowerBound...])"
    }
}
