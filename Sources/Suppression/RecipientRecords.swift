// The one rule: is this mail stopped at a given time, why, and until when?
//
// A record stops mail if its scope and reason concern that mail, and it has a write that has not
// expired and that no exception covers. So a later opt-out always wins over an exception.
//
//     mail                    exceptions that count
//     a topic                 the topic's, and the stream's against an all-mail record
//     any mail of a stream    the stream's against an all-mail record
//     any mail at all         none
//
// An exception counts only if it also covers the recipient's erasures, which deleted its evidence.
//
// Every reader calls `ruling(on:)`. Only checks take shortcuts, which RulingAgreementTests compares
// with it (Docs/decisions/0062).

// Functions never see records, so their builds leave the rule out.
#if !hasFeature(Embedded)
    /// A suppression record under its key.
    public struct KeyedMark: Equatable, Sendable {
        /// The recipient, scope and reason.
        public let key: MarkKey
        /// The record; nil if its bytes cannot be read, which suppresses.
        public let mark: Mark?

        /// Pairs the two.
        public init(key: MarkKey, mark: Mark?) {
            self.key = key
            self.mark = mark
        }
    }

    /// The records of one recipient at one time, in any order, perhaps with their domain's rules.
    public struct RecipientRecords: Sendable {
        /// One rule left out, for the simulator.
        public enum Bug: String, CaseIterable, Sendable {
            case exceptionInTopicRecord
            case exceptionSharedByScopes
            case exceptionSharedByReasons
            case exceptionAnswersWideCheck
        }

        /// The recipient; a record under any other hash is a domain rule.
        public let person: Person
        /// The records.
        public private(set) var records: [KeyedMark]
        /// The time of the question, in seconds since 1970.
        public let nowSeconds: UInt64
        private let bug: Bug?

        /// Wraps the result of a lookup; a release build ignores `bug`.
        public init(_ records: [KeyedMark], of person: Person, nowSeconds: UInt64, bug: Bug? = nil)
        {
            self.person = person
            self.records = records
            self.nowSeconds = nowSeconds
            #if DEBUG
                self.bug = bug
            #else
                self.bug = nil
            #endif
        }

        /// Which records stop the mail of a scope and class.
        ///
        /// A scope with `.any` asks about any of its mail, as a check does.
        public func ruling(on scope: Scope, _ streamClass: StreamClass) -> Ruling {
            let query = Query(person: person, scope: scope, streamClass: streamClass)
            let candidates: [KeyedMark] = exceptionRecords
            let stops: [ActiveStop] = records.compactMap { record in
                guard query.isConcerned(by: record.key) else { return nil }
                let writes: [SuppressingDot] = activeWrites(of: record, in: scope, candidates)
                guard record.mark == nil || !writes.isEmpty else { return nil }
                let exceptions: [MarkKey] =
                    candidates.contains { $0.key.overridden == record.key }
                    ? exceptionsInEffect(to: record.key, within: scope) : []
                return ActiveStop(
                    key: record.key,
                    writes: writes,
                    since: record.mark?.since(atSeconds: nowSeconds),
                    isDomainRule: record.key.person != person,
                    exceptions: exceptions,
                    isWhole: record.key.scope.includes(scope) && exceptions.isEmpty
                )
            }
            return Ruling(stops: stops)
        }

        /// The same for the scope and class of a check.
        public func ruling(on query: Query) -> Ruling {
            ruling(on: Scope(stream: query.stream, topic: query.topic), query.streamClass)
        }

        /// The exceptions that allow some mail of a scope although a wider record is active.
        ///
        /// Any new write to that record ends them.
        public func exceptionsInEffect(to wide: MarkKey, within scope: Scope) -> [MarkKey] {
            guard wide.scope.topic == .any, let record = records.first(where: { $0.key == wide })
            else { return [] }
            let candidates: [KeyedMark] = exceptionRecords
            return candidates.filter { other in
                let own: Scope = other.key.scope
                guard other.key.overridden == wide, scope.includes(own) || own.includes(scope),
                    let exception = other.mark, survivesErasures(other)
                else { return false }
                return liveWrites(of: record).contains { exception.covers($0.dot) }
                    && activeWrites(of: record, in: own, candidates).isEmpty
            }.map(\.key)
        }

        /// Whether a key is that of an exception that allows mail now.
        public func isInEffect(_ exception: MarkKey) -> Bool {
            guard let wide = exception.overridden else { return false }
            return exceptionsInEffect(to: wide, within: exception.scope).contains(exception)
        }

        /// A record without the writes that any exception covers, in any scope.
        public func markWithExceptions(_ key: MarkKey) -> Mark {
            var merged = Mark()
            if let mark = records.first(where: { $0.key == key })?.mark { merged = mark }
            for exception in exceptions(to: key) { merged.merge(exception.mark) }
            return merged
        }

        /// The exceptions to a record that no erasure has ended, whether or not they are in effect.
        public func exceptions(to wide: MarkKey) -> [(key: MarkKey, mark: Mark)] {
            records.compactMap { record in
                guard record.key.overridden == wide, let mark = record.mark,
                    survivesErasures(record)
                else { return nil }
                return (record.key, mark)
            }
        }

        /// What a new exception to these writes must cover: they, and the erasures that have ended.
        ///
        /// Only the writes, if the exception would otherwise cover a write that is not among them.
        public func coveringErasures(_ writes: [Dot], of wide: MarkKey) -> [Dot] {
            guard let erasure = erasureRecord?.mark else { return writes }
            let (named, all) = (Mark(covering: writes), Mark(covering: writes + erasure.covered))
            let live: [SuppressingDot] = records.filter { $0.key == wide }.flatMap(liveWrites)
            return live.contains { all.covers($0.dot) && !named.covers($0.dot) }
                ? writes : all.covered
        }

        /// Whether the recipient has asked to be forgotten.
        public var isErased: Bool {
            records.contains { $0.key.reason == .erasure && $0.mark?.suppressions.isEmpty != true }
        }

        /// These records together with the rules of the recipient's domain.
        public func adding(domainRules rules: RecipientRecords) -> RecipientRecords {
            var all: RecipientRecords = self
            all.records += rules.records
            return all
        }

        /// The records as they will be after a consent to these writes of one record.
        public func removing(_ writes: [Dot], from key: MarkKey) -> RecipientRecords {
            var after: RecipientRecords = self
            for (at, record) in records.enumerated() where record.key == key {
                var mark: Mark? = record.mark
                mark?.merge(Mark(covering: writes))
                after.records[at] = KeyedMark(key: key, mark: mark)
            }
            return after
        }

        /// The key under which the exception to a record is stored.
        public func exception(to key: MarkKey, at scope: Scope) -> MarkKey {
            if bug == .exceptionInTopicRecord {
                return MarkKey(person: key.person, scope: scope, reason: key.reason)
            }
            let wide: Scope = bug == .exceptionSharedByScopes ? .tenant : key.scope
            let reason: Reason = bug == .exceptionSharedByReasons ? .unsubscribe : key.reason
            return MarkKey(person: key.person, scope: wide, reason: reason).exception(at: scope)
        }

        /// Selected once for each question, whose cost then grows linearly with the other records.
        private var exceptionRecords: [KeyedMark] {
            bug == .exceptionInTopicRecord ? records : records.filter(\.key.reason.isException)
        }

        private var erasureRecord: KeyedMark? {
            records.first { $0.key.reason == .erasure && $0.key.person == person }
        }

        private func survivesErasures(_ exception: KeyedMark) -> Bool {
            guard let record = erasureRecord else { return true }
            guard let erasure = record.mark, let mark = exception.mark else { return false }
            return erasure.suppressions.isEmpty && erasure.covered.allSatisfy(mark.covers)
        }

        private func liveWrites(of record: KeyedMark) -> [SuppressingDot] {
            (record.mark?.suppressions ?? []).filter { $0.isLive(atSeconds: nowSeconds) }
        }

        /// The live writes of a record that no exception covers for all mail of a scope.
        private func activeWrites(
            of record: KeyedMark,
            in asked: Scope,
            _ candidates: [KeyedMark]
        ) -> [SuppressingDot] {
            let exceptions: [Mark] = candidates.compactMap { other in
                let scope: Scope = other.key.scope
                guard asked.stream != .any, scope.width < record.key.scope.width,
                    scope.includes(asked) || bug == .exceptionAnswersWideCheck,
                    other.key == exception(to: record.key, at: scope), survivesErasures(other)
                else { return nil }
                return other.mark
            }
            return liveWrites(of: record).filter { write in
                !exceptions.contains { $0.covers(write.dot) }
            }
        }
    }
#endif
