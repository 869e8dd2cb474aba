// Rules between files: one home per fact, and the fact is really used or explained elsewhere.

extension Rule {
    /// Every value of Limits is read by somebody; an unused bound is a bound that nobody keeps.
    static func limits(declaredIn homes: [SourceFile], usedIn files: [SourceFile]) -> [Finding] {
        let pattern = compiled(#"\bstatic\s+(?:let|var)\s+(\w+)"#)
        var used = Set(files.flatMap { words(in: $0.code.text[...]) })
        for line in homes.flatMap({ $0.code.lines }) {
            used.formUnion(words(in: line.replacing(pattern, with: "")[...]))
        }
        return declarations(pattern, in: homes).filter { !used.contains($0.name[...]) }.map {
            Finding(path: $0.path, line: $0.line, problem: "limit `\($0.name)` is never used")
        }
    }

    /// Every key of `enum ConfigKey: String` (`case x = "key_name"`) stands in the example file.
    static func configKeys(declaredIn homes: [SourceFile], example: SourceFile?) -> [Finding] {
        let pattern = compiled(#"^\s*case\s+\w+\s*=\s*"([\w.\-]+)""#)
        let manual = example?.text ?? ""
        let keyed = homes.filter { $0.text.contains("enum ConfigKey: String") }
        return declarations(pattern, in: keyed)
            .filter { !manual.contains(compiled(#"(?m)^\s*#?\s*\#($0.name):"#)) }
            .map {
                Finding(
                    path: $0.path,
                    line: $0.line,
                    problem: "key `\($0.name)` is not in quell.example.yaml"
                )
            }
    }

    /// Every metric has its alert, or its reason to have none, in Docs/reference/metrics.md.
    static func metrics(declaredIn homes: [SourceFile], documents: [SourceFile]) -> [Finding] {
        let pattern = compiled(#""(quell_[a-z0-9_]+)""#)
        let text = documents.map(\.text).joined(separator: "\n")
        return declarations(pattern, in: homes)
            .filter { !text.contains(compiled(#"\b\#($0.name)(?:_bucket|_sum|_count)?\b"#)) }
            .map {
                Finding(
                    path: $0.path,
                    line: $0.line,
                    problem: "metric `\($0.name)` is not in Docs/reference/metrics.md"
                )
            }
    }

    /// Every section that somebody cites, as in `DESIGN 6` or `DESIGN 10.2 and 4`, is on the page.
    static func sections(citedIn files: [SourceFile], page: SourceFile?) -> [Finding] {
        let heading = compiled(#"(?m)^#{2,3} (\d+(?:\.\d+)?)\.? "#)
        let number = #"\d+(?:\.\d+)?"#
        // A comment may break its line between the word and the number.
        let citation = compiled(
            #"\bDESIGN[\s/#*]+(?:section\s+)?(\#(number)(?:(?:, | and )\#(number))*)"#
        )
        let known = Set((page?.text ?? "").matches(of: heading).compactMap(\.output[1].substring))
        return files.filter { $0.text.mentions(["DESIGN"]) }.flatMap { file in
            file.text.matches(of: citation).flatMap { match in
                let cited = match.output[1].substring?.matches(of: compiled(number)) ?? []
                let line = 1 + file.text[..<match.range.lowerBound].count { $0 == "\n" }
                return cited.compactMap(\.output[0].substring).filter { !known.contains($0) }.map {
                    Finding(
                        path: file.path,
                        line: line,
                        problem: "section \($0) is not in Docs/internals/design.md"
                    )
                }
            }
        }
    }

    /// The rows of a page name every module of Sources and Runtime, and no other.
    ///
    /// A row may begin with several: `Token`, `Cipher`.
    static func modules(of files: [SourceFile], listedIn page: SourceFile?) -> [Finding] {
        var listed: Set<Substring> = []
        for row in page?.lines ?? [] where row.hasPrefix("| `") {
            let cell = row.split(separator: "|")[0]
            listed.formUnion(cell.split { "`, ".contains($0) })
        }
        let paths = files.filter { $0.isUnder("Sources", "Runtime") }
            .map { $0.path.split(separator: "/") }
        // The table also has the modules inside another's folder.
        let nested: [Substring] = ImportTable.rows
            .filter { row in files.contains { $0.isUnder(row.folder) } }.map { $0.module[...] }
        let modules: Set<Substring> = Set(paths.filter { $0.count > 2 }.map { $0[1] } + nested)
        return modules.symmetricDifference(listed).sorted().map {
            let problem = listed.contains($0) ? "is no module" : "is not in the list of modules"
            return Finding(
                path: "Docs/internals/architecture.md",
                line: 1,
                problem: "`\($0)` \(problem)"
            )
        }
    }

    /// What a regex calls words: a set of them is asked faster than a regex for each.
    private static func words(in code: Substring) -> [Substring] {
        code.utf8.split { byte in
            let lower = byte | 0x20
            return !(lower >= UInt8(ascii: "a") && lower <= UInt8(ascii: "z"))
                && !(byte >= UInt8(ascii: "0") && byte <= UInt8(ascii: "9"))
                && byte != UInt8(ascii: "_")
        }.map { Substring($0) }
    }

    private static func declarations(
        _ pattern: Regex<AnyRegexOutput>,
        in homes: [SourceFile]
    ) -> [(path: String, line: Int, name: String)] {
        homes.flatMap { file in
            file.lines.enumerated().flatMap { index, line in
                line.matches(of: pattern).compactMap { match in
                    match.output[1].substring.map { (file.path, index + 1, String($0)) }
                }
            }
        }
    }
}
