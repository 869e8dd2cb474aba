// When somebody was suppressed, as services and spreadsheets write it.
//
// The time decides whether an old opt-out stands against a newer consent, so it is never guessed.
// `03/04/2024` has two readings; the column tells which one holds, as soon as it has one value that
// only one of them allows:
//
//     05/06/2024   day first or month first
//     21/03/2024   day first                  -> 05/06/2024 is the fifth of June
//
// An order is ruled out by the calendar alone. A column that rules out all of them mixes them: then
// only values that have one reading by themselves are read.

internal import Wire

/// What the cell of a date says.
enum DateReading: Equatable {
    /// Nothing stands there.
    case none
    /// Milliseconds since 1970.
    case millis(UInt64)
    /// Something stands there that is no time, or may be more than one.
    case unreadable
}

/// The dates of one column: show it some or all of its cells, then read them.
struct DateColumn: Sendable {
    /// A time zone of UTC+14 is a day ahead, and clocks differ: two days.
    private static let slackMillis: UInt64 = 2 * 86_400_000

    /// From the first to the last second of a day.
    private static let dayMillis: UInt64 = 86_399_000

    private let latestMillis: UInt64
    private let isEnd: Bool
    private var ruledOut: DateOrders = []
    private var isNumeric = false

    /// Knows no cell yet.
    ///
    /// - Parameters:
    ///   - nowMillis: for times that have passed: what lies beyond tomorrow and a day is
    ///     unreadable. Left out, as for the end of a pause, any time up to the year 9999 is read.
    ///   - isEnd: the column says when something ends: a day alone counts to its last second.
    init(nowMillis: UInt64? = nil, isEnd: Bool = false) {
        self.isEnd = isEnd
        latestMillis = nowMillis.map { $0 + Self.slackMillis } ?? Timestamp.latestMillis
    }

    /// Whether more cells may tell more: the day and the month can still be taken for each other.
    var isOpen: Bool { isNumeric && !ruledOut.isSuperset(of: [.dayFirst, .monthFirst]) }

    /// Learns from a cell in which order the column writes day, month and year.
    mutating func observe(_ cell: Span<UInt8>) {
        guard let date = DateText(cell), date.isNumeric else { return }
        isNumeric = true
        let possible = possible(date)
        if !possible.isEmpty { ruledOut.formUnion(DateOrders.all.subtracting(possible)) }
    }

    /// Reads a cell; without a zone it is UTC, a day alone is its first moment, or its last second.
    func read(_ cell: Span<UInt8>) -> DateReading {
        if let millis = Timestamp.parse(cell) {
            return millis <= latestMillis ? .millis(millis) : .unreadable
        }
        if let millis = dayNumber(cell) {
            return millis <= latestMillis ? .millis(millis) : .unreadable
        }
        guard let date = DateText(cell) else {
            return CellWord.isNothing(cell) ? .none : .unreadable
        }
        if date.isZero { return .none }
        var orders = possible(date)
        if ruledOut != .all { orders.subtract(ruledOut) }
        var found: UInt64?
        for order in DateOrders.each where orders.contains(order) {
            guard let millis = date.millis(order) else { continue }
            if let found, found != millis { return .unreadable }
            found = millis
        }
        guard let found else { return .unreadable }
        return .millis(isEnd && date.isDay ? found + Self.dayMillis : found)
    }

    /// A spreadsheet's count of days since 30 December 1899, for the years 1990 to 2099.
    private func dayNumber(_ cell: Span<UInt8>) -> UInt64? {
        guard cell.count == 5 || cell.count > 6 && (cell[5] == 0x2E || cell[5] == 0x2C),
            let days = Double(String(cell.string.map { $0 == "," ? "." : $0 })),
            days >= 32_874, days < 73_051
        else { return nil }
        let seconds = UInt64((days - 25_569) * 86_400 + 0.5)
        return seconds * 1_000 + (isEnd && seconds % 86_400 == 0 ? Self.dayMillis : 0)
    }

    private func possible(_ date: DateText) -> DateOrders {
        var orders: DateOrders = []
        for order in DateOrders.each {
            if let millis = date.millis(order), millis <= latestMillis { orders.insert(order) }
        }
        return orders
    }
}

/// Orders in which three numbers can be a date.
struct DateOrders: OptionSet, Sendable {
    let rawValue: UInt8
    static let dayFirst = DateOrders(rawValue: 1)
    static let monthFirst = DateOrders(rawValue: 2)
    static let yearFirst = DateOrders(rawValue: 4)
    static let each: [DateOrders] = [.dayFirst, .monthFirst, .yearFirst]
    static let all: DateOrders = [.dayFirst, .monthFirst, .yearFirst]
}
