// Turns a zip archive or an Excel workbook into the text of one list.
//
// Where a file holds several lists, the user has to choose. Reading the first would lose opt-outs,
// and reading all would suppress the subscribers that providers export beside the unsubscribed.
// The whole list is unpacked and its checksum verified before any row is used.

public import Scratch

/// The list in an archive or a workbook.
public struct PackedList {
    /// The list as text.
    public private(set) var text: ScratchFile
    /// The entry and the sheet that it came from.
    public private(set) var origin: [String] = []
    /// What was left out or may surprise the user; each follows the file's name in a message.
    public private(set) var notices: [String] = []

    /// Unpacks a file; nil if it is neither an archive nor a workbook.
    ///
    /// - Parameters:
    ///   - path: the file; `-` is standard input.
    ///   - entry: the file to read from an archive, by name or by number from 1.
    ///   - sheet: the sheet to read from a workbook, by name or by number from 1.
    /// - Throws: if the file is damaged or too large, or has several lists and none is chosen.
    public init?(path: String, entry: String?, sheet: String?) throws(UnpackError) {
        guard ZipArchive.isArchive(path) else {
            if sheet != nil { throw .choose(.sheet, names: [], asked: sheet) }
            if entry != nil { throw .choose(.entry, names: [], asked: entry) }
            return nil
        }
        let copy: ScratchFile? = path == "-" ? try ScratchFile.ofStandardInput() : nil
        defer { withExtendedLifetime(copy) {} }
        let file: String = copy?.path ?? path
        let budget: ByteBudget = ByteBudget.expansion(of: regularFileBytes(file) ?? 0)
        let archive: ZipArchive = try ZipArchive(path: file, budget: budget)
        text = try ScratchFile()
        if let workbook = try Workbook(archive, expansion: budget) {
            if entry != nil { throw .choose(.entry, names: [], asked: entry) }
            try read(workbook, sheet: sheet, budget)
        } else {
            try read(archive, entry: entry, sheet: sheet, budget)
        }
    }

    private mutating func read(
        _ archive: ZipArchive,
        entry: String?,
        sheet: String?,
        _ budget: ByteBudget
    ) throws(UnpackError) {
        let files: [Int] = archive.names.indices.filter { PackedList.isFile(archive.names[$0]) }
        let names: [String] = files.map { archive.names[$0] }
        guard !files.isEmpty else { throw .unreadable("is a zip archive without files") }
        var chosen: Int = 0
        if let entry {
            chosen = try UnpackError.Part.entry.index(of: entry, in: names)
        } else if files.count > 1 {
            throw .choose(.entry, names: names, asked: nil)
        }
        origin.append(names[chosen])
        let unpacked: ScratchFile = text
        try archive.read(files[chosen]) { block throws(UnpackError) in try unpacked.append(block) }
        try unpacked.flush()
        guard ZipArchive.isArchive(unpacked.path) else {
            if sheet != nil { throw .choose(.sheet, names: [], asked: sheet) }
            return
        }
        let inner: ZipArchive = try ZipArchive(path: unpacked.path, budget: budget)
        guard let workbook = try Workbook(inner, expansion: budget) else {
            throw .unreadable("contains another zip archive; unpack the outer one first")
        }
        text = try ScratchFile()
        try read(workbook, sheet: sheet, budget)
        withExtendedLifetime(unpacked) {}
    }

    private mutating func read(
        _ workbook: Workbook,
        sheet asked: String?,
        _ budget: ByteBudget
    ) throws(UnpackError) {
        var indices: [Int] = Array(workbook.names.indices)
        if let asked { indices = [try UnpackError.Part.sheet.index(of: asked, in: workbook.names)] }
        var filled: [(name: String, sheet: Sheet)] = []
        for index in indices {
            let sheet: Sheet = try workbook.sheet(index)
            if !sheet.isEmpty { filled.append((workbook.names[index], sheet)) }
        }
        guard !filled.isEmpty else { throw .unreadable("has no cells to read") }
        var lists: [Int] = filled.indices.filter {
            filled[$0].sheet.mayNameRecipients || filled[$0].sheet.uncalculated != nil
        }
        if lists.isEmpty { lists = Array(filled.indices) }
        guard lists.count == 1 else {
            throw .choose(.sheet, names: workbook.names, asked: nil)
        }
        let (name, sheet) = filled[lists[0]]
        if let (row, column) = sheet.uncalculated {
            throw .unreadable(
                "has a formula without a stored result in row \(row), column \(column) of "
                    + "`\(name)`; open the workbook in a spreadsheet program and save it"
            )
        }
        origin.append(name)
        for index in filled.indices where index != lists[0] {
            notices.append("the sheet `\(filled[index].name)` has no addresses and is not read")
        }
        if sheet.hiddenRowsCount > 0 {
            notices.append("\(sheet.hiddenRowsCount) hidden or filtered rows are read as well")
        }
        let output: ScratchFile = text
        try sheet.write { bytes throws(UnpackError) in
            try budget.spend(bytes.count)
            try output.append(bytes)
        }
        try output.flush()
    }

    /// False for folders, and for the metadata that macOS and Windows add to an archive.
    private static func isFile(_ path: String) -> Bool {
        guard !path.hasSuffix("/"), let name = path.split(separator: "/").last else { return false }
        return !path.hasPrefix("__MACOSX/") && !name.hasPrefix("._")
            && ![".DS_Store", "Thumbs.db", "desktop.ini"].contains(name)
    }
}
