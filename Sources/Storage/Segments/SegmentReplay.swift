// Replays the log at a start: the node reads and merges all segments before it reuses any.
//
// The database log.mdb stores the generation of the newest segment. If that entry exists, the node
// merges all records into state.mdb, reports any sign of loss, and begins a new generation.
// Otherwise the data directory does not use segments yet, and the node deletes any that an
// interrupted upgrade has left.
//
// If a file suggests that writes were lost, the node records the suspicion on disk before it
// deletes or renames the file.

internal import Glibc
internal import Suppression

/// The segment files that a starting node found, and what to do with each.
struct SegmentsFound {
    /// A file that the node will not use again.
    struct Leftover {
        let path: String
        /// The suffix to append to the file's name, to keep it for inspection; nil to delete the
        /// file.
        let aside: String?
    }

    /// The reason to suspect that records are missing; nil if there is none.
    var doubt: String?
    fileprivate(set) var kept: [SegmentShelf.Kept] = []
    fileprivate(set) var leftovers: [Leftover] = []
    fileprivate(set) var numbers: [Int] = []
    fileprivate(set) var counter: UInt32 = 0
}

extension SegmentShelf {
    /// Merges into state.mdb the log records that the node wrote before this start.
    ///
    /// Both `logEpoch` and `generation` come from log.mdb. They identify the node's previous run
    /// and the newest segment.
    func replay(
        into checkpoint: inout Checkpoint,
        logEpoch: UInt64,
        generation: UInt64
    ) throws(StorageError) -> SegmentsFound {
        let (surveys, files) = try survey()
        let steps = SegmentStep.all(of: surveys)
        var walk = SegmentWalk(after: checkpoint.watermark, store, segmentBytes: segmentBytes)
        walk.begin(surveys, steps, newest: generation)
        var lostBefore: UInt64 = 0
        for step in steps {
            let isNeeded = walk.enters(step)
            var page = LogPage(through: walk.last)
            if isNeeded, let file = files[step.survey.file] {
                try file.read().withSpan { walk.read(step, $0) { page.take($0, $1) } }
            }
            let lost = page.damagedCount + Int(clamping: walk.lostCount - lostBefore)
            lostBefore = walk.lostCount
            guard walk.last > checkpoint.watermark || lost > 0 else { continue }
            try checkpoint.merge(page.changes[...], through: walk.last, lost: lost)
        }
        walk.end()
        var found = SegmentsFound(doubt: walk.doubt)
        if let life = steps.last?.survey.life, life != logEpoch,
            Epoch(raw: life).counter >= Epoch(raw: logEpoch).counter
        {
            found.doubt = found.doubt ?? "log.mdb is older than the log's segments"
        }
        let highest = max(steps.last?.survey.generation ?? 0, generation)
        found.counter = UInt32(truncatingIfNeeded: highest >> 32)
        for survey in surveys { found.add(survey, files[survey.file], segmentBytes) }
        found.dropSurplus()
        return found
    }

    /// Lists the segment files of a store that, according to log.mdb, does not use segments.
    func unused() throws(StorageError) -> SegmentsFound {
        var found = SegmentsFound()
        for survey in try survey().0 {
            let path = SegmentFile.path(directory, survey.file)
            let isEmpty = !survey.hasGroups && (survey.isBlank || survey.generation > 0)
            if !isEmpty { found.doubt = "\(survey.file).log belongs to a newer log.mdb" }
            found.leftovers.append(
                SegmentsFound.Leftover(path: path, aside: isEmpty ? nil : "unused")
            )
        }
        return found
    }

    /// Deletes or renames the files that the node will not use again.
    func tidy(_ found: SegmentsFound) throws(StorageError) {
        for leftover in found.leftovers {
            let path = leftover.path
            if let aside = leftover.aside {
                guard unsafe rename(path, path + "." + aside) == 0 else {
                    throw systemError("rename", path: path)
                }
            } else {
                guard unsafe unlink(path) == 0 else { throw systemError("unlink", path: path) }
            }
        }
        if !found.leftovers.isEmpty { try flush(directory: directory) }
    }

    private func survey() throws(StorageError) -> ([SegmentSurvey], [Int: SegmentFile]) {
        var surveys: [SegmentSurvey] = []
        var files: [Int: SegmentFile] = [:]
        for number in 1...bound
        where unsafe access(SegmentFile.path(directory, number), F_OK) == 0 {
            let file = try SegmentFile(directory, number)
            files[number] = file
            surveys.append(
                try file.read().withSpan { SegmentSurvey($0, file: number, store) }
            )
        }
        return (surveys, files)
    }
}

extension SegmentsFound {
    /// Decides whether to reuse, rename or delete a segment after the replay.
    fileprivate mutating func add(
        _ survey: SegmentSurvey,
        _ file: SegmentFile?,
        _ segmentBytes: Int
    ) {
        guard let file else { return }
        numbers.append(survey.file)
        if let store = survey.foreignStore {
            let aside = "of-" + String(store, radix: 16)
            leftovers.append(Leftover(path: file.path, aside: aside))
        } else if survey.doubt != nil {
            leftovers.append(Leftover(path: file.path, aside: "damaged"))
        } else if survey.byteCount != segmentBytes {
            leftovers.append(Leftover(path: file.path, aside: nil))
        } else {
            kept.append(SegmentShelf.Kept(file: file, generation: survey.generation))
        }
    }

    /// Marks surplus segments for deletion, to free the space that a large import needed.
    fileprivate mutating func dropSurplus() {
        kept.sort { $0.generation > $1.generation }
        for entry in kept.dropFirst(Limits.segmentsKeptCount) {
            leftovers.append(Leftover(path: entry.file.path, aside: nil))
        }
        kept = Array(kept.prefix(Limits.segmentsKeptCount))
    }
}
