// What one cell says about a subscription, given the role of its column.

internal import Suppression

/// The reading of a cell in a column that may hold a subscription state.
struct CellState: Equatable, Sendable {
    enum Verdict: Sendable {
        case nothing, stop, allow
        /// The cell may stop or allow mail.
        case unknown
    }

    enum Form: Sendable {
        case empty, date, text
        /// Yes or no.
        case answer
        /// One or two letters or digits.
        case code
        /// A word that names a state, whether or not it counts in this column.
        case stopWord, allowWord
        /// A mail server's reply, such as `5.1.1`.
        case reply
    }

    /// What a cell of the column `channel` names.
    enum Channel: Sendable {
        case emailOrUnknown, other
        /// `phone` may be the channel that was stopped, or the way in which that was asked for.
        case unclear
    }

    private(set) var verdict: Verdict = .nothing
    private(set) var form: Form = .empty
    private(set) var reason: Reason?
    /// The cell shows a subscription itself; `valid` or `active` may describe something else.
    private(set) var isFirm: Bool = false
    /// The cell is empty, 0 or `false`; set only in a `related` column.
    private(set) var isBlank: Bool = false
    /// In a list of suppressions: the reason of a block that a bounce outranks.
    private(set) var listedBlock: Reason?
    /// A state column says "never subscribed"; under `reason`, those words explain an opt-out.
    private(set) var isNeverSubscribed: Bool = false
    /// A state column says "not subscribed".
    private(set) var isNotSubscribed: Bool = false
    /// A spreadsheet's `#REF!` or `#NAME?`.
    private(set) var isFormulaError: Bool = false
    private(set) var channel: Channel = .emailOrUnknown

    /// The cell is text that no table knows, which a column of dates or reasons takes for a stop.
    var isUnrecognized: Bool { form == .text || form == .code }

    /// The cell allows mail, or has a word that would in a status column.
    var suggestsSubscriber: Bool { verdict == .allow || form == .allowWord }

    init(_ cell: Span<UInt8>, _ kind: StateRole.Kind, reasonIfYes: Reason? = nil) {
        if kind == .stopDate || kind == .unclearDate {
            readDate(cell)
            if kind == .unclearDate, verdict == .stop { verdict = .unknown }
        } else if kind == .stopsIfYes, cell.count >= 2, cell[0] == UInt8(ascii: "["),
            cell[cell.count - 1] == UInt8(ascii: "]")
        {
            readSuppressions(cell.extracting(1..<cell.count - 1))
        } else {
            readWord(cell, kind)
            restrict(to: kind, cell)
            if verdict == .stop { reason = reason ?? reasonIfYes }
        }
        isFormulaError =
            cell.begins(with: [UInt8(ascii: "#")]) && "!?".utf8.contains(cell[cell.count - 1])
    }

    /// A date stops mail even if its day and month cannot be told apart.
    private mutating func readDate(_ cell: Span<UInt8>) {
        switch DateColumn().read(cell) {
        case .none: return
        case .millis: form = .date
        case .unreadable:
            if StatusCell.answer(cell) == false || StatusCell.read(cell) == .writable { return }
            form = Self.isDate(cell) ? .date : .text
        }
        verdict = .stop
    }

    /// A list of suppressions in one cell: `[]` or `["UNSUBSCRIBE","HARD_BOUNCE"]`.
    private mutating func readSuppressions(_ items: Span<UInt8>) {
        guard !trimmed(items, 0..<items.count).isEmpty else {
            (verdict, form, isFirm) = (.allow, .answer, true)
            return
        }
        (verdict, form) = (.stop, .stopWord)
        var reasons: [Reason] = []
        for item in items.string.split(separator: ",") {
            let text: String = String(item)
            if case .reason(let found) = ReasonCell.read(text.utf8.span) { reasons.append(found) }
        }
        reason = reasons.min { $0.precedence < $1.precedence }
        if reason == .hardBounce {
            listedBlock = [Reason.manual, .imported].first(where: reasons.contains)
        }
    }

    private mutating func readWord(_ cell: Span<UInt8>, _ kind: StateRole.Kind) {
        let reading: StatusReading
        switch kind {
        case .stopsIfYes, .fault: reading = StatusCell.read(cell, yes: .suppressed(nil))
        case .allowsIfYes: reading = StatusCell.read(cell, yes: .writable)
        default: reading = StatusCell.read(cell)
        }
        let isAnswer: Bool = StatusCell.answer(cell) != nil
        switch reading {
        case .none:
            // A check mark has no letters, but it is no blank.
            if cell.string.unicodeScalars.contains(where: { $0.value >= 0x2190 }) {
                (verdict, form) = (.unknown, .code)
            }
        case .writable:
            (verdict, form) = (.allow, isAnswer ? .answer : .allowWord)
            isFirm = isAnswer || StatusCell.isSubscribed(cell)
        case .suppressed(let found):
            let isReply: Bool = found != nil && MailAnswer.reason(cell) != nil
            (verdict, form) = (.stop, isAnswer ? .answer : isReply ? .reply : .stopWord)
            reason = found
            isNotSubscribed =
                found == nil && [.status, .region, .allowsIfYes].contains(kind)
                && CellWord.letters(cell) == "notsubscribed"
        case .unknown:
            let isCode: Bool = (1...2).contains(CellWord.letters(cell).count)
            (verdict, form) = (.unknown, isAnswer ? .answer : isCode ? .code : .text)
            if Self.isDate(cell) {
                (verdict, form) = (kind == .stopsIfYes || kind == .fault ? .stop : .nothing, .date)
            } else if DateText(cell)?.isZero == true {
                (verdict, form) = (.nothing, .empty)
            } else if kind != .hint, kind != .stopsIfYes, StatusCell.isEnded(cell) {
                (verdict, form) = (.stop, .stopWord)
                isNeverSubscribed =
                    [.status, .region, .allowsIfYes].contains(kind)
                    && StatusCell.isNeverSubscribed(cell)
            }
        }
    }

    /// Keeps a "never subscribed" cell from suppressing its row; the other cells still can.
    mutating func skipNeverSubscribed() { verdict = .allow }

    /// Reads a cell of the column `channel`.
    mutating func readChannel(_ cell: Span<UInt8>) {
        let letters: String = CellWord.letters(cell)
        if ["sms", "mms", "text", "push", "whatsapp"].contains(letters) {
            channel = .other
        } else if letters == "inapp" || StateRole.isAside(cell.string) {
            channel = .unclear
        }
    }

    /// Takes back what a column of this kind cannot say.
    private mutating func restrict(to kind: StateRole.Kind, _ cell: Span<UInt8>) {
        switch kind {
        case .status, .stopsIfYes, .allowsIfYes, .stopDate, .unclearDate: break
        case .region:
            // Oklahoma and Ontario.
            if verdict != .nothing, cell.count <= 2 { (verdict, form) = (.unknown, .text) }
        case .fault, .hint:
            if verdict != .stop { verdict = .nothing }
        case .stopReason:
            let isDenial: Bool = form == .empty || StatusCell.answer(cell) == false
            verdict = isDenial || verdict == .allow ? .nothing : .stop
        case .related, .unfamiliar, .ignored:
            isBlank = form == .empty || StatusCell.answer(cell) == false
            if StatusCell.isUnsubscribed(cell) || StatusCell.isComplaint(cell) { return }
            if StatusCell.hasLeft(cell) {
                (verdict, form, reason) = (.stop, .stopWord, .unsubscribe)
                return
            }
            verdict = form == .answer || form == .code ? .unknown : .nothing
            if form == .stopWord { form = .text }
            reason = nil
        }
    }

    private static func isDate(_ cell: Span<UInt8>) -> Bool {
        guard cell.count >= 6, let date = DateText(cell) else { return false }
        return DateOrders.each.contains { date.millis($0) != nil }
    }
}
