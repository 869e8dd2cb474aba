// Who may import whom: the table `layers` of Package.swift, as a program.
//
// A module is earned by a different import list, so the list is the module. Reading a row tells
// what can reach sockets, clocks or the disk; a stray import is how that stops being true.

/// The table, and what it says of one file.
enum ImportTable {
    /// A module's folder, its layer counted from the top, and the modules that it may import.
    struct Row {
        let folder: String
        let layer: (index: Int, name: String)
        let imports: Set<String>

        var module: String { folder.split(separator: "/").dropFirst().joined() }
    }

    static let rows: [Row] = rows(
        in: Tree.ours.files.first { $0.path == "Package.swift" }?.text ?? ""
    )

    /// The rows of a manifest's table.
    static func rows(in manifest: String) -> [Row] {
        guard let table = manifest.firstMatch(of: /(?s)\nlet layers.*?\n\]/) else { return [] }
        var layer: (index: Int, name: String) = (0, "")
        return table.output.matches(of: /"([\w\/]+)": (?:\[|"{1,3}([\w\s]*)")/).compactMap {
            guard let imports = $0.output.2 else {
                layer = (layer.index + 1, String($0.output.1))
                return nil
            }
            let names: [String] = imports.split(whereSeparator: \.isWhitespace).map(String.init)
            return Row(folder: String($0.output.1), layer: layer, imports: Set(names))
        }
    }

    /// The rows that name a module of a higher layer.
    static func upwardImports(in rows: [Row]) -> [Finding] {
        rows.flatMap { row in
            rows.filter { row.imports.contains($0.module) && $0.layer.index < row.layer.index }
                .map { higher in
                    let problem: String = "\(row.module) may not import \(higher.module), above it"
                    return Finding(path: "Package.swift", line: 1, problem: problem)
                }
        }
    }

    /// Every function sees what a handler sees, and nothing else.
    private static let functions: Set<String> = ["FunctionKit"]

    /// Imports of a file that its row does not name.
    static func findings(in file: SourceFile) -> [Finding] {
        let folder = file.path.split(separator: "/").prefix(2).joined(separator: "/")
        // A module inside another's folder comes after it in the table.
        let listed: Set<String>? = rows.last { file.isUnder($0.folder) }?.imports
        let row = file.isUnder("Functions") ? functions : listed
        guard let row else {
            return [
                Finding(path: file.path, line: 1, problem: "\(folder) has no row in Package.swift")
            ]
        }
        return imports(of: file).compactMap { line, module in
            let known = module == "FoundationEssentials" ? "Foundation" : module
            if row.contains(known) { return nil }
            return Finding(
                path: file.path,
                line: line,
                problem: "\(folder) may not import \(module)"
            )
        }
    }

    /// Line and module of every import, whatever stands before it.
    static func imports(of file: SourceFile) -> [(line: Int, module: String)] {
        let kinds = "(?:typealias|struct|class|enum|protocol|let|var|func)"
        let pattern =
            #"^\s*(?:@\w+(?:\([^)]*\))?\s+)*"#
            + #"(?:(?:public|package|internal|fileprivate|private)\s+)?"#
            + #"import\s+(?:\#(kinds)\s+)?(\w+)"#
        let regex = compiled(pattern)
        return file.code.lines.enumerated().compactMap { index, line in
            guard line.mentions(["import"]) else { return nil }
            return line.firstMatch(of: regex).flatMap { match in
                match.output[1].substring.map { (index + 1, String($0)) }
            }
        }
    }
}

/// A regex from a literal of ours; a wrong one is a programmer's error.
func compiled(_ pattern: String) -> Regex<AnyRegexOutput> {
    do {
        // The default boundary is Unicode's, which sees one word in `Limits.peers`.
        return try Regex(pattern).wordBoundaryKind(.simple)
    } catch {
        preconditionFailure("\(pattern): \(error)")
    }
}
