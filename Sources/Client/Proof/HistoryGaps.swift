// What a regulator asks of a history: whether mail was allowed again after an opt-out, and when.

internal import Client
internal import Suppression
internal import Wire

extension PersonHistory {
    /// For each end of an opt-out, a line that says for how long its mail was allowed again.
    public var gaps: [String] {
        var said: [String] = []
        for one in lines where !one.isConsent && !one.stands && !one.reason.hasSuffix("_bounce") {
            let line: String = "\(one.stream ?? "?"):\(one.topic ?? "?")\t\(gap(after: one))"
            if !said.contains(line) { said.append(line) }
        }
        for one in lines.flatMap(\.exceptions) {
            let time: String = one.millis.map { Timestamp.text(millis: $0) } ?? "an unknown time"
            let line: String =
                "\(one.stream ?? "?"):\(one.topic ?? "?")\tmay have been allowed from \(time), "
                + "when the recipient took this topic back"
            if !said.contains(line) { said.append(line) }
        }
        return said
    }

    /// Whether a suppression that was removed at an unknown time was still there at a moment.
    ///
    /// A complete history has every consent, and only a later consent to its record removes it.
    /// Otherwise, one that a later write replaced lasted at least until the record's next change.
    func outlasts(_ one: HistoryLine, millis: UInt64) -> Bool {
        let written: UInt64 = one.writtenMillis
        let isWhole: Bool = wholeSince.flatMap(Timestamp.parse) ?? .max <= written
        guard one.lifted == nil, isWhole || !one.isLifted else { return false }
        let record: [String?] = [one.stream, one.topic, one.reason, one.domain]
        let later: [HistoryLine] = lines.filter { (line: HistoryLine) -> Bool in
            guard [line.stream, line.topic, line.reason, line.domain] == record else {
                return false
            }
            if line.isConsent { return line.at == nil || line.millis >= written }
            return !isWhole && line.writtenMillis > written
        }
        return later.map(\.writtenMillis).min() ?? 0 > millis
    }

    /// When a consent came between a click and its replay, if one did.
    ///
    /// Mail was allowed from then until the replay was written.
    func interruption(of one: HistoryLine) -> UInt64? {
        guard one.written != nil, !one.isImported else { return nil }
        let written: UInt64 = one.writtenMillis
        let consents: [HistoryLine] = lines.filter { (line: HistoryLine) -> Bool in
            guard line.isConsent, line.millis >= one.millis, line.millis <= written else {
                return false
            }
            return [(line.stream, one.stream), (line.topic, one.topic)].allSatisfy {
                $0 == $1 || $0 == "*" || $1 == "*"
            }
        }
        return consents.map(\.millis).min()
    }

    /// From when Quell denied mail because of a suppression.
    private func deniedFrom(_ one: HistoryLine) -> UInt64 {
        one.isImported ? one.millis : one.writtenMillis
    }

    private func gap(after one: HistoryLine) -> String {
        guard let end = one.freeMillis else { return "may have been allowed, from an unknown time" }
        let from: String = Timestamp.text(millis: end)
        // What had not ended by then, as far as is known.
        let others: [HistoryLine] = lines.filter { !$0.isConsent && $0.freeMillis ?? .max > end }
        let whole: [HistoryLine] = others.filter { $0.covers(one) }
        let then: [HistoryLine] = whole.filter { deniedFrom($0) <= end }
        // A list's date says nothing of when it came.
        if then.contains(where: { $0.source != "import" && ($0.stands || $0.endMillis != nil) }) {
            return "stayed denied at \(from), by another mark"
        }
        guard then.isEmpty, !isTruncated, end >= expiredBefore.flatMap(Timestamp.parse) ?? 0 else {
            return "may have been allowed from \(from); when another mark came or went is not kept"
        }
        let next: HistoryLine? = whole.min { deniedFrom($0) < deniedFrom($1) }
        let until: UInt64 = next.map { deniedFrom($0) } ?? .max
        let isPartly: Bool = others.contains { deniedFrom($0) < until && $0.meets(one) }
        let but: String = isPartly ? ", but for what other marks stop" : ""
        guard let next else { return "allowed again since \(from)\(but)" }
        let later: String = next.source == "import" ? " or until its list came" : ""
        return "allowed again from \(from) to \(Timestamp.text(millis: until))\(later)\(but)"
    }
}

extension HistoryLine {
    var writtenMillis: UInt64 { written.flatMap(Timestamp.parse) ?? millis }

    /// When a suppression ends, or was lifted before that; nil for never, and where no node knows.
    var endMillis: UInt64? {
        // Lifted at an unknown time, before its own end.
        if !stands, lifted == nil, isLifted { return nil }
        return [lifted, until].compactMap { $0.flatMap(Timestamp.parse) }.min()
    }

    /// From when checks allow again: they go on denying for a minute behind a mark's own end.
    fileprivate var freeMillis: UInt64? {
        guard let end = endMillis else { return nil }
        let late: UInt64 = end + Limits.expirySlackSeconds * 1_000
        return min(lifted.flatMap(Timestamp.parse) ?? late, late)
    }

    /// Whether it was removed, or has an exception, at a time that no node knows.
    var hasUndatedEnd: Bool {
        !stands && endMillis == nil || exceptions.contains { $0.millis == nil }
    }

    /// Whether this suppression, once written, stopped some of this mail at a moment.
    ///
    /// With `surely`, a consent or an exception at an unknown time counts as earlier than that.
    /// `isPresent` says that no consent had removed it by then.
    func stops(
        _ mail: NamedMail,
        atMillis millis: UInt64,
        surely: Bool,
        isPresent: Bool = false
    ) -> Bool {
        func isPast(_ time: UInt64?) -> Bool { time.map { $0 <= millis } ?? surely }
        if !isPresent, isLifted || !stands && until == nil, isPast(lifted.flatMap(Timestamp.parse))
        {
            return false
        }
        var record: NamedRecord = self.record(until: until)
        record.exceptions = exceptions.filter { isPast($0.millis) }.map { ($0.stream, $0.topic) }
        return mail.isStopped(by: record, atMillis: millis)
    }

    /// Whether it stops all mail that the other stops, whenever its exceptions came.
    fileprivate func covers(_ other: HistoryLine) -> Bool {
        var record: NamedRecord = self.record(until: nil)
        record.exceptions = exceptions.map { ($0.stream, $0.topic) }
        let strictest: StreamClass = other.record(until: nil).reason.strictestClass
        return other.mail(isTransactional: strictest == .transactional).isWhollyStopped(by: record)
    }

    /// Whether it stops some of it.
    fileprivate func meets(_ other: HistoryLine) -> Bool {
        other.mail(isTransactional: false).isStopped(by: record(until: nil))
    }

    private func mail(isTransactional: Bool) -> NamedMail {
        NamedMail(stream: stream ?? "?", topic: topic ?? "?", isTransactional: isTransactional)
    }
}
