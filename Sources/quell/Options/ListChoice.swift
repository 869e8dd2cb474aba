// `--sheet` and `--entry`, for commands that read a list from a workbook or an archive.

import ArgumentParser
import CommandSupport

/// Which list to read from a file that holds several.
struct ListChoice: ParsableArguments {
    @Option(name: .long, help: "Sheet to read from an .xlsx workbook, by name or number.")
    var sheet: String?
    @Option(name: .long, help: "File to read from a .zip archive, by name or number.")
    var entry: String?
}

extension ListFile {
    /// Opens the sheet or entry that the flags choose.
    convenience init(
        _ path: String,
        _ choice: ListChoice,
        storesPipe: Bool = false
    ) throws(Failure) {
        try self.init(path, choice: (choice.sheet, choice.entry), storesPipe: storesPipe)
    }
}
