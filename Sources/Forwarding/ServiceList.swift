// Changes on their way into the suppression list of an e-mail service.
//
//     stops this mail for good ──► owed ──► its address is known ──► the service has it
//                                   ▲──── not known: when the addresses change; refused: later
//
// Nobody is taken off a list: it also has people who told the service itself, of which a consent
// here knows nothing. So what ends by itself is not put there either.

package import Client
package import CommandSupport
import Foundation

/// The suppression list of an e-mail service.
package final class ServiceList: Destination {
    /// Seconds for which a reported hard bounce waits: so long it may yet go on probation.
    private static let bounceSeconds: TimeInterval = 660
    /// Seconds until what was refused is tried again: the fault may be the account's.
    private static let refusedSeconds: TimeInterval = 600
    /// Seconds between two such tries, so that they leave room for new opt-outs.
    private static let retrySeconds: TimeInterval = 2
    /// Seconds between attempts to announce the forwarder, such as before an upgrade is finalized.
    private static let announceSeconds: TimeInterval = 10

    /// Returns whether the cluster has stored the announcement.
    package typealias Announcement = (QuellClient) throws(ClientError) -> Bool

    private let service: MailService
    private let mail: NamedMail
    private var lifted: LiftedAddresses
    private var book: AddressBook
    private var owed: OwedMarks
    /// Soft bounces and pauses that were taken because they never expire.
    ///
    /// The line that reports their removal no longer says so.
    private var permanent: OwedMarks
    /// Owed, and when each is worth a try.
    private var due: [OwedMark: Date] = [:]
    /// The batch is owed already: a repetition goes on where it stopped.
    private var isNoted: Bool = false
    /// When the feed was last read to its end: what waited beyond that may have been lifted.
    private var current: Date = .distantPast
    private var lastRetry: Date = .distantPast
    private var saidCount: Int = 0
    /// Tells the cluster about this forwarder; nil once the cluster has stored that.
    private var announcement: Announcement?
    private var nextAnnouncement: Date = .distantPast

    package let marksCount: Int = 1_000
    package let takesExceptions: Bool = true
    package var owedCount: Int { owed.marks.count }
    package var hasWork: Bool { !due.isEmpty || book.isOutdated }

    package init(
        _ service: MailService,
        _ book: AddressBook,
        mail: NamedMail,
        state: String,
        name: String,
        announcement: @escaping Announcement
    ) throws(Failure) {
        self.service = service
        self.book = book
        self.mail = mail
        lifted = try LiftedAddresses(state: state, doors: book.doors)
        owed = try OwedMarks(path: state + ".owed", list: name)
        permanent = try OwedMarks(path: state + ".permanent", list: "permanent")
        due = owed.marks
        self.announcement = announcement
        try self.book.read()
        announce()
    }

    /// A failure does not hold up opt-outs; until it succeeds, webhooks may store their echoes.
    private func announce() {
        guard let call = announcement, Date() >= nextAnnouncement else { return }
        do {
            if try book.doors.call(call) { announcement = nil }
        } catch { note("quell: cannot announce this forwarder yet: \(error)") }
        nextAnnouncement = Date() + ServiceList.announceSeconds
    }

    package func forget(_ people: Set<String>) throws(Failure) { try lifted.forget(people) }
    package func caughtUp() {
        current = Date()
        announce()
    }

    package func settled() { isNoted = false }

    package func deliver(_ marks: [[UInt8]], place: String) throws -> Delivery {
        let lines: [FeedLine] = isNoted ? [] : try marks.map(FeedLine.init)
        if lines.contains(where: { $0.domain != nil }) { book.expectDomains() }
        if book.isOutdated {
            // Those who are known do not wait for a file that is being replaced.
            do { try book.read() } catch { note("quell: \(error)") }
            due.merge(owed.marks) { known, _ in known }
        }
        if !isNoted { try owe(lines) }
        isNoted = true
        var all: [OwedMark] = []
        for (mark, time) in due where time <= current {
            if book[mark.person].isEmpty { due[mark] = nil } else { all.append(mark) }
        }
        for first in stride(from: 0, to: all.count, by: service.addressesCount) {
            if let later = try list(all[first...].prefix(service.addressesCount)) { return later }
        }
        let unknownCount = owed.marks.keys.count { due[$0] == nil && !book.isDomain($0.person) }
        if unknownCount > saidCount {
            note(
                "quell: \(unknownCount) records wait for their addresses to appear in \(book.path)"
            )
        }
        saidCount = unknownCount
        return .taken
    }

    private func owe(_ lines: [FeedLine]) throws {
        // The last line about a recipient's erasure says whether it is still active.
        var erasures: [String: Bool] = [:]
        for line in lines where line.reason == "erasure" { erasures[line.person] = line.suppressed }
        try lifted.readmit(erasures.filter { !$0.value }.map(\.key))
        var addresses: [String] = []
        var ended: [OwedMark] = []
        for line in lines where mail.isStopped(by: line.record) {
            let mark = OwedMark(line)
            if line.suppressed, mail.isPermanentlyStopped(by: line.record) {
                let isReported = mark.isBounce && ["mail", "function"].contains(line.source)
                owed.insert(mark, from: Date() + (isReported ? ServiceList.bounceSeconds : 0))
                due[mark] = isReported ? owed.marks[mark] : .distantPast
                if line.record.mayExpire { permanent.insert(mark, from: Date()) }
                ended.removeAll { $0 == mark }
            } else if line.active != false, wasTaken(line) {
                // The end of a domain rule says nothing about the opt-outs of its addresses.
                if line.domain == nil, !lifted.isErased(line.person) {
                    addresses += book[line.person]
                }
                owed.remove(mark)
                due[mark] = nil
                if line.record.mayExpire { ended.append(mark) }
            }
        }
        try permanent.keep()
        try owed.keep()
        try lifted.append(addresses)
        // Last, so that a batch that is repeated after a crash still finds them.
        for mark in ended { permanent.remove(mark) }
        try permanent.keep()
    }

    /// Whether the record that a line is about was meant for the list before this change.
    private func wasTaken(_ line: FeedLine) -> Bool {
        guard line.record.mayExpire else { return true }
        guard let reason = line.overridesReason else {
            return permanent.marks[OwedMark(line)] != nil
        }
        return permanent.marks.keys.contains { $0.person == line.person && $0.has(reason) }
    }

    /// Lists the people of some marks; says why where that must wait.
    private func list(_ marks: ArraySlice<OwedMark>) throws -> Delivery? {
        let addresses = Set(marks.flatMap { book[$0.person] }).sorted()
        // One bad spelling of a person must not keep the good one off the list.
        let step = marks.count == 1 ? 1 : service.addressesCount
        var again: Date?
        for first in stride(from: 0, to: addresses.count, by: step) {
            let some = Array(addresses[first...].prefix(step))
            switch try service.add(some, isBounce: marks.allSatisfy(\.isBounce)) {
            case .listed: continue
            case .later(let why, let seconds): return .later(why, afterSeconds: seconds)
            case .refused where marks.count > 1:
                // One bad address must not keep the others off the list.
                let half = marks.count / 2
                return try list(marks.prefix(half)) ?? list(marks.dropFirst(half))
            case .refused(let why):
                for mark in marks { note("quell: the service refuses \(mark.person): \(why)") }
                lastRetry = max(lastRetry + ServiceList.retrySeconds, Date())
                again = lastRetry + ServiceList.refusedSeconds
            }
        }
        for mark in marks {
            due[mark] = again
            // A domain rule stays owed, for the addresses that the file gains later.
            if again == nil, !book.isDomain(mark.person) { owed.remove(mark) }
        }
        try owed.keep()
        return nil
    }
}
