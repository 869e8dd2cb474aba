// Bugs on purpose: each breaks one rule that a draft of the design broke, and the Simulator must
// find it (DESIGN 14). A simulator that has never found anything proves nothing.
//
// In a release build the set is empty whatever is put in, so none of them can be on.

/// Rules that a simulation leaves out.
public struct SeededBugs: Equatable, Sendable {
    /// One rule left out.
    public enum Bug: String, CaseIterable, Sendable {
        /// The own slot counts when a write is minted, before its log has it.
        case acknowledgeBeforeCommit
        /// The own slot counts for two.
        case countOneVoterTwice
        /// A lease is as new as the newest of its nonces.
        case asOfNewest
        /// A voter confirms only up to its first gap.
        case contiguousOnly
        /// A write that is in flight to the log is receipted as if it were there.
        case receiptForPendingDuplicate
        /// A confirmation counts before what it names is shown.
        case leaseBeforeMarks
        /// The held set rises with the first page of a pull.
        case heldRaisedPerPage
        /// A consent covers what it did not see.
        case consentWinsWhenConcurrent
        /// A voter is its name: a wiped disk speaks for the slot under the same id.
        case votersByName
        /// A learner has caught up when one other voter has told it what it holds.
        case rebuildFromOneDonor
        /// A receipt counts whichever generation it was given under.
        case gateMixesGenerations
        /// A joint generation ends before its members have caught up.
        case jointEndsEarly
        /// A life that may have forgotten its votes votes.
        case doubtedLifeVotes
        /// A life that may hold less than it said vouches for leases.
        case doubtedLifeConfirms
        /// A life that may have forgotten a later generation gives receipts under an older one.
        case doubtedLifeReceipts
        /// A promise leaves before the log has it.
        case voteBeforeDisk
        /// Who was off for long is believed at once.
        case darkBelieved
        /// A returning voter counts a learner whose admission its disk does not remember.
        case learnerAlwaysCounts
        /// A returning voter counts a voter that has lost its disk.
        case emptyVoterCounts
        /// A copy asks for readmission although its epoch is below its slot's.
        case outdatedCopyReadmitted
        /// A node repeats the downtime test as soon as its own clock changes.
        case ownClockSuffices
        /// The clocks of voters that confirm no lease count for the downtime test.
        case returningClocksCount
        /// A replica on a copied disk clears its doubt before it has a lease.
        case doubtEndsWithoutLease
        /// A lease that is kept across a change of voters gets the time of that change.
        case keptLeaseRestamped
        /// A kept lease includes the confirmation of a readmitted or replaced voter.
        case keptLeaseCountsReplaced
        /// A lease is kept across a recovery.
        case keptLeaseSurvivesRecovery
        /// Each life of a node has the epoch of the one before.
        case epochReused
        /// The numbers of the log begin anew with each life.
        case logSequenceFromOne
        /// Differences in the last partition of the recipients are not mended.
        case repairSkipsLastPartition
        /// Repair takes its cut from the two compared nodes alone.
        case cutOfTwo
        /// Repair judges rows without waiting for the writes of the cut.
        case cutNotAwaited
        /// Repair skips a record that changed after the sketches were frozen.
        case changedRecordsSkipped
        /// Repair takes one cut at the start, before the rows are read.
        case cutBeforeRows
        /// Repair judges a row by the write IDs of its suppressions alone.
        case judgedByWriteIDs
        /// A damaged node's record passes if it contains the healthy one, whatever else it has.
        case falseConsentKept
        /// A damaged node drops a consent and keeps the comparisons that it made before.
        case quarantineNotRestarted
        /// A check believes a lookup that finds no record, although the filter has an entry.
        case filterNotConsulted
        /// A damaged node, or one that joins, vouches as if it had its marks.
        case damagedVouches
        /// A damaged node, or one that joins, gives pages like any other.
        case damagedDonates
        /// An undo names the dot of its page, whatever was written under the key before.
        case undoCoversOlder
        /// An undo may name a dot behind a write that the own log refused, and others hold.
        case undoForgetsRefused
        /// A suppression that ends takes the place of one that ends later, or never.
        case pauseEndsStop
        /// An answer to a cache node is as old as its way back, not as its question.
        case countedFromArrival
        /// A cache node forgets how old its holder's lease was.
        case stalenessLeftOut
        /// Asking a second holder makes the first question young again.
        case hedgeResetsTime
        /// A holder tells the age of its lease by a clock that it read before the question came.
        case clockOfTurnBefore
        /// A holder takes the lease after it has read the marks.
        case marksBeforeLease
        /// A holder's lease counts though its machine stood still since, and its clock with it.
        case clocksNotCompared
        /// A later answer takes the place of an earlier one, and the younger time stays.
        case lastAnswerWins
        /// A holder vouches for marks among which some could not be found.
        case partsVouched
        /// A deny in a cache node ends when news come, not with time.
        case denyUntilNews
        /// A holder sends registers with its next beat.
        case registersOvertaken
        /// A holder tells what only its memory has.
        case toldBeforeCommit
        /// A holder notes who asks after it has read the marks.
        case interestAfterReading
        /// A holder forgets who asked before the answer is over.
        case interestEndsEarly
        /// News that found no room in the link are not counted.
        case skippedNewsUncounted
        /// The count in a beat is not looked at.
        case beatWithoutCount
        /// What an ended link vouched for goes on answering when the holder is linked again.
        case laterLinkKeepsEntries
        /// News about somebody who is being asked about for the first time are dropped.
        case newsWhileAskedDropped
        /// A click that a cache node hands over again is done anew once a consent has covered it.
        case coveredMintedAnew
        /// A cache node drops a click from its outbox when it responds with 503.
        case droppedAfterRefusal
        /// A cache node acknowledges a click before its outbox is on disk.
        case respondsBeforeCommit
        /// A cache node acknowledges a click although its disk may vanish with the machine.
        case localOnAnyDisk
        /// An entry leaves the outbox when it is sent.
        case deletedOnceSent
        /// An entry leaves the outbox when an upstream node refuses it.
        case deletedOnRefusal
        /// A repeated click keeps the request ID of the earlier one.
        case repeatKeepsOldID
        /// An entry leaves the outbox when an earlier click on the same records is durable.
        case deletedByRecordKey
        /// A write stays with an upstream node that makes no progress.
        case noFailover
        /// After a restart, checks ignore the entries of the outbox.
        case noDenialAfterRestart
        /// The verdicts of a scan are dated by their arrival, not by their question.
        case scanCountedFromArrival
        /// A scan ignores the age of the upstream node's lease.
        case scanStalenessLeftOut
        /// An upstream node takes the lease after it has decided a scan.
        case scanBeforeLease
        /// The allows of a scan stay valid however long their request waits.
        case scanNeverAges
        /// A scan allows a recipient whose opt-out this cache node has acknowledged.
        case scanIgnoresPromises
        /// The result of a scan is used although a setting has changed the request's queries.
        case scanOfOtherQueries
        /// A repeated batch gets entries although others must be evicted for them.
        case scanEvicts
        /// A stopping node closes its peer connections before it finishes its writes.
        case stopDisconnectsFirst
        /// A stopping node exits although a connected peer lacks writes that it answered `local`.
        case stopLeavesOwed
        /// Checks of a restored cluster get a lease before an operator has accepted the restore.
        case leaseBeforeAcceptance
        /// A cache node only ever merges settings.
        case cacheKeepsLostSettings
        /// A cache node drops a setting that its upstream nodes lack, however old their leases are.
        case settingLostWithoutLease
        /// A node that knows of its eviction keeps using its lease.
        case evictionIgnored
        /// A node keeps using its lease although a witness has proved a loss of writes.
        case provenLossIgnored
        /// The wait for witnesses is measured on the lease clock, so a clock step ends it.
        case witnessWaitOnLeaseClock
        /// A cache node that knows of a hold allows mail under an upstream node's lease.
        case cacheIgnoresHold
        /// A node that knows of a hold removes suppressions however old its lease is.
        case holdCountsAsContact
        /// A removal is refused at once when a change of voters has withdrawn the lease.
        case withdrawnLeaseNotAwaited
        /// Taking one topic back removes the wide opt-out, so a later topic is allowed.
        case wideRecordExpanded
        /// An exception is stored in the topic's own record.
        case exceptionInTopicRecord
        /// One exception overrides the stream's record and the all-mail record.
        case exceptionSharedByScopes
        /// One exception overrides the records of all reasons.
        case exceptionSharedByReasons
        /// A topic's exception counts for a check without a topic.
        case exceptionAnswersWideCheck
        /// An undo is offered behind an opt-out that has an exception.
        case undoHonoursExceptions
        /// An exception leaves the filter entry of its record as it is.
        case exceptionSkipsFilter
        /// A change of preferences removes what is stored now, not what its caller saw.
        case putRereadsRecords
        /// A topic that is already stopped by a wider record gets no opt-out of its own.
        case offSkippedWhenStopped
        /// A change of preferences writes its consents before its opt-outs are durable.
        case liftsBeforeOptOutsDurable
        /// A first consent is stored in the topic's own record.
        case firstConsentInTopicRecord
        /// A change of preferences removes suppressions of every reason.
        case putLiftsAnyReason
        /// A link in a message can resubscribe.
        case mailLinkLifts
        /// A domain rule is stored as the address `*@domain`.
        case domainIsLiteralAddress
        /// Domain rules are permitted before the setting that makes checks read them is durable.
        case enabledInOneStep
        /// A cache node allows although its entry for the domain is not fresh.
        case cacheIgnoresDomainAge
        /// A repeated opt-out is acknowledged without a new write, although a consent removed it.
        case coveredRepeatSkipped
        /// A node deletes a purged tenant's records before its state file has the order.
        case purgesBeforeOrderStored
        /// A node deletes a purged tenant's records before its worker threads know the order.
        case purgesBeforeWorkersKnow
        /// A node does not go on with a purge after a restart.
        case purgesOnlyOnArrival
        /// A node compares records while it deletes those of a purged tenant.
        case comparesWhilePurging
        /// Two nodes compare records although they have different purge orders.
        case comparesAcrossOrders
        /// A comparison of records goes on after a new purge order.
        case comparisonOutlivesOrder
        /// A pull answers a purged write with a blank one, without the order.
        case pullBlanksPurged
        /// A pull leaves purged writes out.
        case pullSkipsPurged
        /// An upstream node tells a cache node that a purged tenant's recipient has no records.
        case purgedTenantVouched
        /// A page has a fixed deadline, and a pull that ends early discards its progress.
        case slowPageDiscarded
        /// A pull that ends early counts the writes beyond its last page as held.
        case interruptedPullHoldsAll
    }

    private var bugs: [Bug] = []

    /// No bug.
    public init() {}

    /// These bugs, in a debug build.
    public init(_ bugs: [Bug]) {
        #if DEBUG
            self.bugs = bugs
        #endif
    }

    /// Whether the rule is left out.
    @inline(__always) func has(_ bug: Bug) -> Bool {
        #if DEBUG
            bugs.contains(bug)
        #else
            false
        #endif
    }
}
