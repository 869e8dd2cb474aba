// The command line as a whole: how `--help` groups it, and which commands print JSON.

import ArgumentParser
import CommandSupport
import Testing

@testable import quell

struct HelpTests {
    /// Every visible command without subcommands, with the words that a user types.
    private func leaves(
        of command: any ParsableCommand.Type,
        _ path: [String] = []
    ) -> [(name: String, command: any ParsableCommand.Type)] {
        let below = command.configuration.subcommands
        if below.isEmpty { return [(path.joined(separator: " "), command)] }
        return below.filter { $0.configuration.shouldDisplay }
            .flatMap { leaves(of: $0, path + [$0._commandName]) }
    }

    @Test("every command that prints a result takes --json")
    func json() {
        let all = leaves(of: Quell.self)
        #expect(all.count > 90)
        let without = all.filter { !$0.command.helpMessage().contains("\n  --json ") }
        // These set up or run nodes, and print only instructions and logs.
        #expect(Set(without.map(\.name)) == ["init", "serve", "dev start", "dev stop"])
    }

    @Test("every command's help has an example that the command accepts")
    func examples() throws {
        for (name, command) in leaves(of: Quell.self) {
            let own: String = Quell.helpMessage(for: command, columns: 200)
            let help: String = CommandTree.addingExamples(to: own)
            #expect(help.contains("EXAMPLE") && help.contains("quell \(name)"), "\(name)")
            // Without any written example, the bare command is shown.
            guard help != own, help.contains("EXAMPLE\n  quell \(name)\n") else { continue }
            _ = try command.parse([])
        }
    }

    @Test("a table aligns its columns, drops empty ones and escapes its cells")
    func table() {
        var table: Table = Table(["Name", "Unused", "State"], empty: "None.")
        #expect(table.alignedLines == ["None."] && table.pipedLines.isEmpty)
        table.add(["a\nb\u{1b}", "", "on"], piped: "old")
        table.add(remark: "x\ny", piped: nil)
        table.add(["c\td"])
        let lines: [String] = [
            "NAME        STATE", #"a\nb\u001b  on"#, #"  x\ny"#, #"c\td        -"#,
        ]
        #expect(table.alignedLines == lines)
        #expect(table.pipedLines == ["old", #"c\td"#])
    }

    @Test("every visible command is in a group, and the everyday commands come first")
    func groups() throws {
        for command in Quell.configuration.ungroupedSubcommands {
            #expect(!command.configuration.shouldDisplay, "\(command)")
        }
        let first = try #require(Quell.configuration.groupedSubcommands.first)
        let names: [String] = first.subcommands.map { $0._commandName }
        #expect(Set(names).isSuperset(of: ["check", "fn", "repair"]))
    }

    @Test(
        "the help shows the new name of an option, and the old name is still accepted",
        arguments: [
            ("max-offline", "dark-after"), ("max-offline-action", "after-dark"),
            ("write-policy", "policy"), ("storage-mode", "holds"), ("worker-threads", "loops"),
            ("postfix-listen", "mail-listen"),
        ]
    )
    func aliases(name: String, alias: String) throws {
        let help = Serve.helpMessage()
        #expect(help.contains("--\(name) "))
        #expect(!help.contains("--\(alias) "))
        _ = try Serve.parse(["--\(name)", "x"])
        _ = try Serve.parse(["--\(alias)", "x"])
    }
}
