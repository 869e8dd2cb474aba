// Changes on their way into the suppression list of an e-mail service.
//
//     stops this mail for good ──► owed ──► its address is known ──► the service has it
//                                   ▲──── not known: when the addresses change; refused: later
//
// Without `--repair`, no address is removed from the list, so pauses are not added to it either.

import Client
import Cluster
package import CommandSupport
import Foundation
import Glibc

/// The suppression list of an e-mail service.
package final class ServiceList: Destination {
    /// Seconds for which a reported hard bounce waits: so long it may yet go on probation.
    private static let bounceSeconds: TimeInterval = 660
    /// Seconds until what was refused is tried again: the fault may be the account's.
    private static let refusedSeconds: TimeInterval = 600
    /// Seconds between two such tries, so that they leave room for new opt-outs.
    private static let retrySeconds: TimeInterval = 2
    /// Seconds without reaching the end of the feed after which the forwarder is lagging.
    private static let lagSeconds: TimeInterval = 600
    /// Seconds between searches for stored addresses; a backfill makes no feed entry.
    private static let searchSeconds: TimeInterval = 600
    /// With more additions waiting, repair skips their look-ups.
    private static let bulkCount: Int = 1_000
    /// A batch of this many lines is probably followed by more.
    private static let backlogCount: Int = 100

    let repair: ListRepair?
    let book: AddressBook
    private let files: RepairFiles
    private let service: MailService
    private let mail: NamedMail
    private var lifted: LiftedAddresses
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
    private var isBulk: Bool = false
    private var saidCount: Int = 0
    private var reporter: StatusReporter
    private let started: Date = Date()
    /// Owed recipients whose stored addresses are being searched.
    private var unknown: [String] = []
    private var nextSearch: Date = .distantPast
    /// Recipients who may have resubscribed to a topic, and so not belong on the list.
    private var excepted: Set<String> = []

    package let marksCount: Int = 1_000
    package let takesExceptions: Bool = true
    package var owedCount: Int { owed.marks.count }
    package var hasWork: Bool { !owed.marks.isEmpty || book.isOutdated }
    /// Whether it has work to do between changes.
    var isBusy: Bool { repair != nil || !unknown.isEmpty }
    /// Whether the feed has been read to its end since the start.
    var hasCaughtUp: Bool { current >= started }

    /// The recipients that are still to be added.
    var owedRecipients: Set<RecipientHash> {
        Set(due.keys.lazy.map { RecipientHash(hex: $0.person) })
    }

    package init(
        _ service: MailService,
        _ book: AddressBook,
        scope: ListScope,
        state: String,
        repair options: ListRepair.Options?
    ) throws(Failure) {
        // The file stays open, and so locked, until the process exits.
        let lock: Int32 = unsafe open(state + ".lock", O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
        if lock >= 0, lockf(lock, F_TLOCK, 0) != 0, errno == EAGAIN || errno == EACCES {
            throw Failure(.passing, "another forwarder uses --state \(state)")
        }
        self.service = service
        self.book = book
        mail = scope.mail
        files = RepairFiles(state: state)
        lifted = try LiftedAddresses(state: state, doors: book.doors)
        owed = try OwedMarks(path: state + ".owed", list: scope.name)
        permanent = try OwedMarks(path: state + ".permanent", list: "permanent")
        let id: UInt32 = try StatusReporter.savedID(state: state)
        reporter = StatusReporter(id: id, service: service, scope: scope, nodes: book.doors)
        if let options {
            repair = try ListRepair(service, book, scope: scope, state: state, options: options)
        } else {
            repair = nil
            // A later repair would take the entries that are added now for the provider's own.
            files.remove(state + ".entries")
        }
        due = owed.marks
        if due.count <= Self.bulkCount { excepted = Set(due.keys.map(\.person)) }
        try book.read()
        report()
    }

    func report() {
        var status: ForwarderStatus = repair?.status ?? ForwarderStatus()
        status.isLagging = max(current, started).timeIntervalSinceNow < -ServiceList.lagSeconds
        reporter.report(status)
    }

    func isErased(_ person: String) -> Bool { lifted.isErased(person) }

    package func forget(_ people: Set<String>) throws(Failure) {
        for person in people { book.store(nil, for: person) }
        try files.forget(people)
        try lifted.forget(people)
    }

    package func caughtUp() { current = Date() }

    package func settled() { isNoted = false }

    package func deliver(_ marks: [[UInt8]], place: String) throws -> Delivery {
        let lines: [FeedLine] = isNoted ? [] : try marks.map(FeedLine.init)
        if lines.contains(where: { $0.domain != nil }) { book.expectDomains() }
        if book.isOutdated {
            // Those who are known do not wait for a file that is being replaced.
            do { try book.read() } catch { note("quell: \(error)") }
            due.merge(owed.marks) { known, _ in known }
        }
        // While a batch is retried, the feed cannot report that addresses were turned off.
        if isNoted { book.confirmStoredAddresses() } else { try owe(lines) }
        isNoted = true
        searchStoredAddresses()
        // Only the following batches can show whether these additions are part of a bulk.
        if repair != nil, marks.count >= Self.backlogCount, due.count <= Self.bulkCount {
            return .taken
        }
        do throws(Failure) { try dropExcepted() } catch { return .later("\(error)") }
        var all: [OwedMark] = []
        for (mark, time) in due where time <= current {
            if book[mark.person].isEmpty { due[mark] = nil } else { all.append(mark) }
            // A round adds a pause whose address appears before it ends.
            if due[mark] == nil, repair != nil, mark.has("pause") { owed.remove(mark) }
        }
        let permanentOnes: [OwedMark] = all.filter { !$0.has("pause") }
        // A bulk stays one until it is done, also if a request fails in between.
        if permanentOnes.count > Self.bulkCount { isBulk = true }
        let bulk: [OwedMark] = repair == nil ? all : isBulk ? permanentOnes : []
        for some in Array(Set(all).subtracting(bulk)).pieces(of: service.lookUpCount) {
            if let later = try list(some[...], inBulk: false) { return later }
        }
        for some in bulk.pieces(of: service.addressesCount) {
            if let later = try list(some[...], inBulk: true) { return later }
        }
        isBulk = false
        guard !lines.isEmpty || !all.isEmpty || saidCount == 0 else { return .taken }
        let unknownCount = owed.marks.keys.count { due[$0] == nil && !book.isDomain($0.person) }
        if unknownCount > saidCount {
            let source: String =
                book.path ?? "Quell; see `quell addresses fill`, or --addresses for erased ones"
            note("quell: \(unknownCount) records wait for their addresses to appear in \(source)")
        }
        saidCount = unknownCount
        return .taken
    }

    private func searchStoredAddresses() {
        var isFound: Bool = false
        if unknown.isEmpty, book.usesStoredAddresses, Date() >= nextSearch {
            nextSearch = Date() + ServiceList.searchSeconds
            unknown = Set(owed.marks.keys.map(\.person)).filter { book[$0].isEmpty }.sorted(by: >)
            isFound = true
        }
        do throws(Failure) {
            if try book.fetch(&unknown) { isFound = true }
        } catch {
            unknown = []
            note("quell: cannot read the stored addresses: \(error)")
        }
        guard isFound else { return }
        due.merge(owed.marks.filter { !book.isDomain($0.key.person) }) { known, _ in known }
    }

    /// The feed lists a suppression and its exceptions separately; the history joins them.
    private func dropExcepted() throws(Failure) {
        guard let quell = repair?.quell, !excepted.isEmpty else { return }
        let marks: [OwedMark] =
            due.filter { $0.value <= current && excepted.contains($0.key.person) }
            .keys.filter { !book[$0.person].isEmpty }
        let histories = try quell.histories(of: marks.map { book[$0.person][0] })
        for (mark, history) in zip(marks, histories) where !quell.facts(history, for: nil).isWanted
        {
            owed.remove(mark)
            due[mark] = nil
        }
        try owed.keep()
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
            if let address = line.address { book.store(address, for: line.person) }
            if repair != nil, line.active == true { excepted.insert(line.person) }
            if repair != nil, line.reason == "pause" {
                if line.suppressed { owed.insert(mark, from: Date()) } else { owed.remove(mark) }
                due[mark] = line.suppressed ? .distantPast : nil
            } else if line.suppressed, mail.isPermanentlyStopped(by: line.record) {
                let isReported = mark.isBounce && ["mail", "function"].contains(line.source)
                owed.insert(mark, from: Date() + (isReported ? ServiceList.bounceSeconds : 0))
                due[mark] = isReported ? owed.marks[mark] : .distantPast
                if line.record.mayExpire { permanent.insert(mark, from: Date()) }
                ended.removeAll { $0 == mark }
            } else if line.active != false, wasTaken(line) {
                // The end of a domain rule says nothing about the opt-outs of its addresses.
                if repair == nil, line.domain == nil, !lifted.isErased(line.person) {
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
    private func list(_ marks: ArraySlice<OwedMark>, inBulk: Bool) throws -> Delivery? {
        let pairs = marks.flatMap { book.people(RecipientHash(hex: $0.person)).map { ($0, $1) } }
        let people: [String: RecipientHash] = Dictionary(pairs) { one, _ in one }
        let addresses: [String] = people.keys.sorted()
        let isBounce: Bool = marks.allSatisfy(\.isBounce)
        // One bad spelling of a person must not keep the good one off the list.
        let step = marks.count == 1 ? 1 : inBulk ? service.addressesCount : service.lookUpCount
        var again: Date?
        for first in stride(from: 0, to: addresses.count, by: step) {
            let some = Array(addresses[first...].prefix(step))
            let named = Dictionary(uniqueKeysWithValues: some.map { ($0, people[$0] ?? 0) })
            report()
            switch try repair?.notes.add(named, isBounce: isBounce, inBulk: inBulk)
                ?? service.add(some, isBounce: isBounce)
            {
            case .listed: continue
            case .later(let why, let seconds): return .later(why, afterSeconds: seconds)
            case .refused where marks.count > 1:
                // One bad address must not keep the others off the list.
                let half = marks.count / 2
                return try list(marks.prefix(half), inBulk: inBulk)
                    ?? list(marks.dropFirst(half), inBulk: inBulk)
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
