// The command line as a whole: how `--help` groups it, and how it prints tables.

import ArgumentParser
import CommandSupport
import Testing

@testable import quell

struct HelpTests {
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
}
