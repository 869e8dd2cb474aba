// The house rules as a program: the whole tree against each rule.
//
// A rule between files that finds nobody who declares its facts is looking in the wrong folder, and
// fails.

import Testing

@Suite("The tree keeps the house rules")
struct TidyTests {
    let tree = Tree.ours

    /// What runs in production.
    var production: [SourceFile] { tree.swift(under: "Sources", "Runtime", "Functions") }

    func expectNone(_ findings: [Finding]) {
        for finding in findings { Issue.record("\(finding)") }
    }

    @Test("the tree was found")
    func found() {
        #expect(tree.files.contains { $0.path == "Package.swift" })
        #expect(production.contains { $0.path == "Sources/Suppression/Identity.swift" })
    }

    @Test("modules import what the table in Package.swift allows")
    func imports() {
        for file in production { expectNone(ImportTable.findings(in: file)) }
        expectNone(ImportTable.upwardImports(in: ImportTable.rows))
    }

    @Test("Docs/internals/architecture.md lists each module under its layer")
    func layers() throws {
        let page = try #require(tree.files.first { $0.path == "Docs/internals/architecture.md" })
        let sections: [Substring] = page.text.split(separator: "\n### ")
        for row in ImportTable.rows {
            let section: Substring? = sections.first { $0.hasPrefix(row.layer.name + "\n") }
            #expect(section?.contains("\n| `\(row.module)` |") == true, "\(row.module)")
        }
    }

    @Test("lines end by column 100")
    func width() {
        let endings = [".swift", ".c", ".h", ".py", ".sh", ".service", ".txt"]
        for file in tree.files where endings.contains(where: { file.path.hasSuffix($0) }) {
            expectNone(Rule.width(file))
        }
    }

    @Test("every source file opens by teaching")
    func header() {
        let endings = [".swift", ".c", ".h", ".py", ".sh", ".service"]
        for file in tree.files where file.path != "Package.swift" {
            if !endings.contains(where: { file.path.hasSuffix($0) }) { continue }
            expectNone(Rule.header(file))
        }
    }

    @Test("no error is swallowed and no race is hidden")
    func forms() {
        for file in production { expectNone(Rule.forms(file)) }
    }

    @Test("the libraries of the command line escape what they print")
    func printing() {
        for file in production where file.text.contains("print(") {
            expectNone(Rule.printing(file))
        }
    }

    // ArgumentParser derives a missing name by reflection, at every start and for every command.
    @Test("every command states its name")
    func commandNames() {
        for file in tree.swift(under: "Sources/quell") {
            for rest in file.text.split(separator: "CommandConfiguration(").dropFirst() {
                #expect(rest.drop(while: \.isWhitespace).hasPrefix("commandName:"), "\(file.path)")
            }
        }
    }

    @Test("only the listed files read a clock directly")
    func clocks() {
        for file in production where file.isUnder("Runtime", "Sources/Cluster") {
            expectNone(ClockReaders.findings(in: file))
        }
    }

    @Test("the rule about clocks finds a new reader, and a listed file that reads none")
    func clockRule() {
        let reader = SourceFile(path: "Runtime/A.swift", text: "let t = Clock.bootNanoseconds()")
        let former = SourceFile(path: "Runtime/EventLoop/RunningClock.swift", text: "let t = 1")
        #expect([reader, former].allSatisfy { ClockReaders.findings(in: $0).count == 1 })
    }

    @Test("only NodeTexts.swift matches a node's English")
    func nodeTexts() {
        let tools: [String] = ImportTable.rows.filter { $0.layer.name == "Tools" }.map(\.folder)
            .filter { $0.hasPrefix("Sources/") }
        let callers: [SourceFile] = tree.files.filter { file in
            file.isUnder("Runtime/CConsole/page") || tools.contains { file.isUnder($0) }
        }
        #expect(callers.contains { $0.path == "Sources/CommandSupport/Endpoints.swift" })
        #expect(callers.contains { $0.path == "Runtime/CConsole/page/requests.js" })
        for file in callers { expectNone(Rule.nodeTexts(file)) }
        let bad = SourceFile(path: "Sources/quell/A.swift", text: #"node.why?.contains("a b")"#)
        #expect(Rule.nodeTexts(bad).count == 1)
    }

    @Test("Docs/reference/http.md lists exactly the error codes")
    func errorCodes() throws {
        let source = try #require(tree.files.first { $0.path == "Sources/Wire/ErrorCode.swift" })
        let page = try #require(tree.files.first { $0.path == "Docs/reference/http.md" })
        let declared: [Substring] = source.lines.filter { $0.hasPrefix("    case ") }
            .map { $0.split(separator: "\"").last ?? "" }
        let listed: [Substring] = page.lines.drop { $0 != "### Error codes" }.dropFirst()
            .prefix { !$0.hasPrefix("#") }.filter { $0.hasPrefix("| `") }
            .map { $0.split(separator: "`")[1] }
        #expect(!declared.isEmpty)
        #expect(declared.sorted() == listed.sorted())
    }

    @Test("commands wait with Polling")
    func polling() {
        for file in tree.swift(under: "Sources/quell", "Sources/CommandSupport") {
            expectNone(Rule.polling(file))
        }
        #expect(Rule.polling(SourceFile(path: "A.swift", text: "usleep(5)")).count == 1)
    }

    @Test("names say what a thing is")
    func names() {
        for file in production { expectNone(Rule.names(file)) }
    }

    @Test("what is left to do names a decision")
    func todo() {
        for file in production { expectNone(Rule.todo(file)) }
    }

    @Test("a page has one title")
    func title() {
        for file in tree.files where file.path.hasSuffix(".md") { expectNone(Rule.title(file)) }
    }

    @Test("no file names a path of one machine")
    func machinePaths() {
        for file in tree.files { expectNone(Rule.machinePaths(file)) }
    }

    @Test("every limit is kept by somebody")
    func limits() {
        let homes = tree.matching(/(?:Sources|Runtime)\/(?:\w+\/)+Limits\w*\.swift/)
        #expect(homes.count > 5)
        let others = production.filter { file in !homes.contains { $0.path == file.path } }
        expectNone(Rule.limits(declaredIn: homes, usedIn: others))
    }

    @Test("every configuration key is in the manual, quell.example.yaml")
    func configKeys() {
        let homes = tree.matching(/Runtime\/NodeConfig\/Config\w*\.swift/)
        #expect(!homes.isEmpty)
        expectNone(
            Rule.configKeys(
                declaredIn: homes,
                example: tree.files.first { $0.path == "quell.example.yaml" }
            )
        )
    }

    @Test("every metric is explained in Docs/reference/metrics.md")
    func metrics() {
        let homes = tree.matching(/Runtime\/NodeShared\/(?:\w+\/)*Metrics\w*\.swift/)
        #expect(!homes.isEmpty)
        expectNone(
            Rule.metrics(
                declaredIn: homes,
                documents: tree.files.filter { $0.path == "Docs/reference/metrics.md" }
            )
        )
    }

    @Test("every section of the design that is cited is there")
    func sections() {
        let page = tree.files.first { $0.path == "Docs/internals/design.md" }
        expectNone(Rule.sections(citedIn: tree.files, page: page))
    }

    @Test("every module is in the list of Docs/internals/architecture.md")
    func modules() {
        let page = tree.files.first { $0.path == "Docs/internals/architecture.md" }
        expectNone(Rule.modules(of: tree.files, listedIn: page))
    }
}
