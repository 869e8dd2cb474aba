// An Excel workbook (ECMA-376): a zip archive of XML parts that refer to each other.
//
//     _rels/.rels ──► xl/workbook.xml ──► its relationships ──► sheets, shared strings, styles

/// The sheets of a workbook.
struct Workbook {
    private struct Relationship {
        let id: String
        /// The last component of its type, such as `worksheet`.
        let kind: String
        let path: String
    }

    private let archive: ZipArchive
    private let expansion: ByteBudget
    private let memory: ByteBudget = ByteBudget.memory()
    private var context: CellContext = CellContext()
    private var paths: [String] = []
    /// The names of the worksheets, hidden ones included, in the order of their tabs.
    private(set) var names: [String] = []

    /// Nil for an archive that is not an office document.
    init?(_ archive: ZipArchive, expansion: ByteBudget) throws(UnpackError) {
        if archive.names.first == "mimetype" || archive.index(of: "Index/Document.iwa") != nil {
            throw .unreadable("is an OpenDocument or Numbers file; save it as .xlsx or CSV")
        }
        guard archive.index(of: "_rels/.rels") != nil else {
            if archive.index(of: "[Content_Types].xml") == nil { return nil }
            throw .damaged("the workbook is incomplete")
        }
        self.archive = archive
        self.expansion = expansion
        guard let main = try relationships(of: "").first(where: { $0.kind == "officeDocument" }),
            main.path.hasSuffix(".xml")
        else { throw Workbook.otherDocument }
        let parts: [Relationship] = try relationships(of: main.path)
        try readSheetNames(main.path, parts)
        for part in parts {
            if part.kind == "sharedStrings" { try readStrings(part.path) }
            if part.kind == "styles" { try readStyles(part.path) }
        }
    }

    private static let otherDocument: UnpackError = .unreadable(
        "is an Office document, but not an .xlsx workbook; save it as .xlsx or CSV"
    )

    func sheet(_ index: Int) throws(UnpackError) -> Sheet {
        var sheet: Sheet = Sheet(context, expansion: expansion, memory: memory)
        try archive.readXML(entry(paths[index])) { event throws(UnpackError) in
            try sheet.take(event)
        }
        return sheet
    }

    private func entry(_ path: String) throws(UnpackError) -> Int {
        guard let index = archive.index(of: path) else { throw .damaged("\(path) is missing") }
        return index
    }

    /// What a part refers to; the empty path stands for the package itself.
    private func relationships(of path: String) throws(UnpackError) -> [Relationship] {
        var folder: [Substring] = path.split(separator: "/")
        let name: Substring = folder.popLast() ?? ""
        let list: String = (folder + ["_rels", name + ".rels"]).joined(separator: "/")
        var found: [Relationship] = []
        guard let index = archive.index(of: list) else { return found }
        try archive.readXML(index) { event throws(UnpackError) in
            guard case .open("Relationship", let attributes) = event,
                let target = attributes["Target"]
            else { return }
            var steps: [Substring] = target.hasPrefix("/") ? [] : folder
            for step in target.split(separator: "/") where step != "." {
                if step == ".." { _ = steps.popLast() } else { steps.append(step) }
            }
            let kind: Substring = attributes["Type"]?.split(separator: "/").last ?? ""
            let path: String = steps.joined(separator: "/")
            found.append(Relationship(id: attributes["Id"] ?? "", kind: String(kind), path: path))
            guard found.count <= Limits.partsCount else { throw .damaged("it has too many parts") }
        }
        return found
    }

    private mutating func readSheetNames(
        _ path: String,
        _ parts: [Relationship]
    ) throws(UnpackError) {
        var sheets: [XMLAttributes] = []
        var countsFrom1904: Bool = false
        var awaitsCalculation: Bool = false
        try archive.readXML(entry(path)) { event throws(UnpackError) in
            if case .open("sheet", let attributes) = event { sheets.append(attributes) }
            if case .open("workbookPr", let attributes) = event, attributes.isSet("date1904") {
                countsFrom1904 = true
            }
            if case .open("calcPr", let attributes) = event, attributes.isSet("fullCalcOnLoad") {
                awaitsCalculation = true
            }
            guard sheets.count <= Limits.partsCount else { throw .damaged("it has too many parts") }
        }
        context.countsFrom1904 = countsFrom1904
        context.awaitsCalculation = awaitsCalculation
        for sheet in sheets {
            guard let part = parts.first(where: { $0.id == sheet["id"] }) else {
                throw .damaged("a sheet is missing")
            }
            // The other kinds of tab are charts, dialogs and macros.
            guard part.kind == "worksheet" else { continue }
            names.append(sheet["name"] ?? "")
            paths.append(part.path)
        }
        if names.isEmpty { throw Workbook.otherDocument }
    }

    private mutating func readStrings(_ path: String) throws(UnpackError) {
        // Some programs name this part and omit it when no cell needs it.
        guard let index = archive.index(of: path) else { return }
        var strings: [String] = []
        var text: CellText = CellText()
        try archive.readXML(index) { [memory] event throws(UnpackError) in
            guard case .close("si") = event else { return try text.take(event) }
            let string: String = text.finish()
            try memory.spend(string.utf8.count + 16)
            strings.append(string)
        }
        context.strings = strings
    }

    private mutating func readStyles(_ path: String) throws(UnpackError) {
        var defined: [Int: NumberFormat] = [:]
        var used: [Int] = []
        var section: String = ""
        try archive.readXML(entry(path)) { [memory] event throws(UnpackError) in
            // The same elements also describe named styles and conditional formats.
            switch event {
            case .open(let name, _) where name == "numFmts" || name == "cellXfs": section = name
            case .close(let name) where name == section: section = ""
            case .open("numFmt", let attributes) where section == "numFmts":
                guard let id = attributes["numFmtId"].flatMap({ Int($0) }) else { return }
                try memory.spend(32)
                defined[id] = NumberFormat(code: attributes["formatCode"] ?? "")
            case .open("xf", let attributes) where section == "cellXfs":
                try memory.spend(32)
                used.append(attributes["numFmtId"].flatMap { Int($0) } ?? 0)
            default: break
            }
        }
        context.formats = used.map { defined[$0] ?? NumberFormat(builtIn: $0) }
    }
}
