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
    /// Skips rows that are older than a consent; nil, only those whose date is the opt-out's.
    let skipResubscribed: Bool?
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

    /// The options that change what a row does, each as `NAME=VALUE`.
    ///
    /// An interrupted import keeps its ID only if they are the same. Defaults are left out, so that
    /// a new option does not change the identity of an import that does not use it.
    var identity: [String] {
        func flag(_ isSet: Bool) -> String? { isSet ? "true" : nil }
        let named: KeyValuePairs<String, String?> = [
            "stream": stream, "topic": topic, "reason": reason, "column": column,
            "ref-column": refColumn, "stream-column": choices.streamColumn,
            "topic-column": choices.topicColumn, "format": format?.rawValue,
            "encoding": choices.encoding, "all": flag(choices.takesAll),
            "contacts": flag(hasSubscribers), "no-strict": flag(!choices.isStrict),
            "skip-never-subscribed": choices.skipsNeverSubscribed?.description,
            "skip-resubscribed": skipResubscribed?.description,
            "allow-erasure": flag(choices.allowsErasure),
            "domain-rules": flag(choices.takesDomainRules), "undo": undo,
        ]
        let condition: String = choices.isExclusive ? "only" : "where"
        var all: [String] = named.compactMap { name, value in value.map { "\(name)=\($0)" } }
        all += choices.conditions.map { "\(condition)=\($0)" }
        return all + choices.ignoredColumns.map { "ignore-column=\($0)" }
    }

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
        skipResubscribed: Bool?,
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
