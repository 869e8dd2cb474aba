// `quell import --undo ID`: removes the suppressions that one import wrote.

import Client
import CommandSupport
import Suppression

struct ImportUndoByID {
    private let command: Import
    private let id: String

    /// Nil unless `--undo` has the form of an import ID.
    init?(_ command: Import) {
        guard let id = command.undo, id.utf8.count == 16, id.allSatisfy(\.isHexDigit) else {
            return nil
        }
        self.command = command
        self.id = id
    }

    func run() throws {
        guard !command.dryRun else {
            throw Failure(.usage, "--dry-run cannot preview an undo; nothing was changed")
        }
        // IDs are even. The node would take any other value for a time, and ask for the list.
        guard let number = UInt64(id, radix: 16), number > 0, number.isMultiple(of: 2) else {
            throw Failure(.usage, "--undo \(id): no import has this ID; check its last digit")
        }
        guard number != ImportID.several.raw else {
            throw Failure(
                .usage,
                "--undo \(id): this ID stands for the fifth and later imports of a record, which "
                    + "no undo removes; use `quell consent`"
            )
        }
        if command.path != nil {
            note("the ID selects the whole import; \(command.file) is not read")
        }
        var limits = ClientLimits()
        limits.answerMillis = 1_800_000  // the node reads every record of the tenant
        let doors: Endpoints = try command.target.publicDoors()
        let done: UndoneImport = try doors.call(limits: limits) { client throws(ClientError) in
            try client.undoImport(id: id)
        }
        let removed: String = Terminal.count(done.removed, "suppression") + " removed"
        let kept: String = Terminal.count(done.kept, "stays", "stay")
        let summary: String = "\(removed), \(kept) suppressed by another import or source"
        print(command.json ? done.json : summary)
        if done.damaged > 0 {
            let records: String = Terminal.count(done.damaged, "record")
            note("\(records) cannot be read; run `quell repair`, then undo again")
            finish(.unknown)
        }
        if done.kept > 0, !command.json {
            note("`quell show ADDRESS --history` says why; `quell consent` removes any suppression")
        }
        if done.removed + done.kept == 0 {
            note("this tenant has no active suppression from import \(id)")
        }
        if done.kept > 0 || done.removed == 0 { finish(.no) }
    }
}
