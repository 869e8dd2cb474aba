// Changes on their way into the suppression list of an e-mail service.
//
//     stops this mail for good ──► owed ──► its address is known ──► the service has it
//                                   ▲──── not known, or refused: again when the addresses change
//
// Nobody is taken off a list: it also has people who told the service itself, of which a consent
// here knows nothing. So what ends by itself is not put there either.

import Client
import Foundation

/// The suppression list of an e-mail service.
final class ServiceList: Destination {
    private let service: MailService
    private let topic: String?
    private let isTransactional: Bool
    private let liftedPath: String
    private var book: AddressBook
    private var owed: OwedMarks
    /// Owed, and worth a try.
    private var due: Set<OwedMark>
    /// The batch is owed already: a repetition goes on where it stopped.
    private var isNoted: Bool = false
    private var saidCount: Int = 0

    let marksCount: Int = 1_000
    var owedCount: Int { owed.marks.count }
    var hasWork: Bool { !due.isEmpty || book.isOutdated }

    init(
        _ service: MailService,
        _ book: AddressBook,
        topic: String?,
        isTransactional: Bool,
        state: String
    ) throws(Failure) {
        self.service = service
        self.book = book
        self.topic = topic
        self.isTransactional = isTransactional
        liftedPath = state + ".lifted"
        owed = try OwedMarks(path: state + ".owed")
        due = owed.marks
        try self.book.read()
    }

    func settled() { isNoted = false }

    func deliver(_ marks: [[UInt8]], place: String) throws -> Delivery {
        if book.isOutdated {
            // Those who are known do not wait for a file that is being replaced.
            do { try book.read() } catch { note("quell: \(error)") }
            due = owed.marks
        }
        if !isNoted { try owe(marks.map(FeedLine.init)) }
        isNoted = true
        due = due.filter { !book[$0.person].isEmpty }
        let all = Array(due)
        for first in stride(from: 0, to: all.count, by: service.addressesCount) {
            if let why = try list(all[first...].prefix(service.addressesCount)) {
                return .later(why)
            }
        }
        if owedCount > saidCount {
            note("quell: \(owedCount) marks are not listed: refused, or not in \(book.path)")
        }
        saidCount = owedCount
        return .taken
    }

    private func owe(_ lines: [FeedLine]) throws {
        var lifted: [String] = []
        for line in lines where concerns(line) {
            let mark = OwedMark(line)
            if line.suppressed {
                owed.insert(mark)
                due.insert(mark)
            } else {
                owed.remove(mark)
                due.remove(mark)
                lifted += book[line.person]
            }
        }
        try owed.keep()
        if !lifted.isEmpty { try Files.append(liftedPath, lifted.flatMap { "\($0)\n".utf8 }) }
    }

    private func concerns(_ line: FeedLine) -> Bool {
        (topic == nil || line.topic == topic || line.topic == "*")
            && QuellClient.stopsForGood(line.reason, transactional: isTransactional)
    }

    /// Lists the people of some marks; says why where that must wait.
    private func list(_ marks: ArraySlice<OwedMark>) throws -> String? {
        let addresses = Set(marks.flatMap { book[$0.person] }).sorted()
        for first in stride(from: 0, to: addresses.count, by: service.addressesCount) {
            let some = Array(addresses[first...].prefix(service.addressesCount))
            switch try service.add(some, isBounce: marks.allSatisfy(\.isBounce)) {
            case .listed: continue
            case .later(let why): return why
            case .refused where marks.count > 1:
                // One bad address must not keep the others off the list.
                let half = marks.count / 2
                return try list(marks.prefix(half)) ?? list(marks.dropFirst(half))
            case .refused(let why):
                for mark in marks { note("quell: the service refuses \(mark.person): \(why)") }
                due.subtract(marks)
            }
        }
        for mark in marks where due.remove(mark) != nil { owed.remove(mark) }
        try owed.keep()
        return nil
    }
}
