// The options of an import, independent of how the command line spells them.

import Client
package import ClientBulk

/// What to import, and how to read it.
package struct ImportOptions {
    /// The path of the list as plain text.
    let file: String
    /// The stream of rows that name none.
    let stream: String?
    /// The topic of rows that name none.
    let topic: String
    /// The reason of rows that name none.
    let reason: String?
    /// The address column; nil detects it.
    let column: String?
    /// The column of external IDs.
    let refColumn: String?
    /// Nil detects the format.
    let format: ListReader.Format?
    /// Which rows are opt-outs.
    let choices: RowChoices
    /// The list also contains subscribers, so every row needs a state.
    let hasSubscribers: Bool
    /// Skips rows that are older than the recipient's consent.
    let skipResubscribed: Bool
    /// The start time of an import of this list that is to be undone.
    let undo: String?
    /// Ignores the progress of an interrupted run.
    let restart: Bool
    /// The number of rows that are sent unsorted.
    let sortBehind: Int
    /// Prints the summary as JSON.
    let json: Bool
    /// The build of the program; only the same build resumes an interrupted run.
    let build: (version: String, commit: String)

    /// Takes every option, so that a caller cannot forget one.
    package init(
        file: String,
        stream: String?,
        topic: String,
        reason: String?,
        column: String?,
        refColumn: String?,
        format: ListReader.Format?,
        choices: RowChoices,
        hasSubscribers: Bool,
        skipResubscribed: Bool,
        undo: String?,
        restart: Bool,
        sortBehind: Int,
        json: Bool,
        build: (version: String, commit: String)
    ) {
        self.file = file
        self.stream = stream
        self.topic = topic
        self.reason = reason
        self.column = column
        self.refColumn = refColumn
        self.format = format
        self.choices = choices
        self.hasSubscribers = hasSubscribers
        self.skipResubscribed = skipResubscribed
        self.undo = undo
        self.restart = restart
        self.sortBehind = sortBehind
        self.json = json
        self.build = build
    }
}
