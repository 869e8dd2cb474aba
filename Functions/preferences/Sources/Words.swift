// Fills the sentences of WordsEnglish.swift: a line a sentence, in the order of `Sentence`, with
// the sender's name at {1} and a list or a date at {2}. The node translates the sentences that it
// knows, and `quell pages --words` adds translations for others.
//
// Computed, not stored: a stored string would be made on the guest's arena at its first use and be
// gone after the call. `StaticString` lies in the data segment.

import FunctionKit

/// A line of the text.
enum Sentence: Int {
    case title, intro, topicsLegend, topicsButton, unchanged, moreTopics
    case stopped, cannotResume, signUp, stateUnknown, alreadyAll, blocked, paused, endPause
    case pauseTitle, pauseList, pauseSender, pauseButton
    case allTitle, allButton, forwarded
    case done, doneTopics, donePauseList, donePauseSender, doneAll, doneRest
    case undoWhy, undo, undone, undoneWhat, undoneStopped
    case tooLate, tooLateWhy, broken, askSender, back
}

/// The names that a sentence may have places for.
struct Names {
    let sender: [UInt8]
    let list: [UInt8]
}

/// The sentences of the pages.
struct Words {
    /// The page follows the press of a button.
    var isResult: Bool = false

    /// The sentence as HTML.
    ///
    /// - Parameters:
    ///   - names: what stands at its places; escaped here.
    ///   - isBold: whether names stand out; not inside of buttons and titles.
    func html(_ sentence: Sentence, _ names: Names? = nil, isBold: Bool = false) -> [UInt8] {
        var out: [UInt8] = []
        Words.english.withUTF8Buffer { bytes in
            var at = 0
            for _ in 0..<sentence.rawValue {
                while at < bytes.count, unsafe bytes[at] != 0x0a { at += 1 }
                at += 1
            }
            while at < bytes.count, unsafe bytes[at] != 0x0a {
                if let names, at + 2 < bytes.count, unsafe bytes[at] == 0x7b {
                    let name = unsafe bytes[at + 1] == 0x31 ? names.sender : names.list
                    // Direction of its own: a Latin name in Arabic text, or the reverse.
                    out.append(isBold ? "<b dir=\"auto\">" : "<bdi>")
                    out.append(escaped: name)
                    out.append(isBold ? "</b>" : "</bdi>")
                    at += 3
                } else {
                    unsafe out.append(bytes[at])
                    at += 1
                }
            }
        }
        return out
    }

    /// The sentence as a paragraph, its names standing out.
    func paragraph(_ sentence: Sentence, _ names: Names?) -> [UInt8] {
        var out: [UInt8] = []
        out.append("<p>")
        out.append(contentsOf: html(sentence, names, isBold: true))
        out.append("</p>")
        return out
    }

    /// A whole page.
    func page(_ status: UInt16, _ title: Sentence, _ content: [UInt8]) -> Response {
        var language: [UInt8] = []
        language.append("en")
        return Document.answer(
            status,
            language: language,
            title: html(title),
            delaysClicks: isResult,
            content
        )
    }
}
