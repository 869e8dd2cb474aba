// The start of a log in segments: read them, merge them, and only then write a head over one.
//
//     log.mdb says no     nothing is logged here yet: what a broken-off switch left goes
//     log.mdb says yes    merge all into the state; say every doubt; then begin a new generation
//
// Nothing is removed or renamed before the doubt that it raised is written down.

internal import Glibc
internal import Suppression

/// What a start found in place of a log of segments.
struct SegmentsFound {
    /// A file that is not used on.
    struct Leftover {
        let path: String
        /// Its new name's ending, for whoever wants to look into it; nil when it may go.
        let aside: String?
    }

    /// Why something may be missing.
    var doubt: String?
    fileprivate(set) var kept: [SegmentShelf.Kept] = []
    fileprivate(set) var leftovers: [Leftover] = []
    fileprivate(set) var numbers: [Int] = []
    fileprivate(set) var counter: UInt32 = 0
}

extension SegmentShelf {
    /// Merges what the last life left; log.mdb names the life before this one, `logEpoch`, and the
    /// newest generation.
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

    /// Finds what is there although the log is not written here.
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

    /// Removes or renames what is not used on.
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
    /// Decides what becomes of a segment once all is merged.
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

    /// What a large import needed goes back to the disk.
    fileprivate mutating func dropSurplus() {
        kept.sort { $0.generation > $1.generation }
        for entry in kept.dropFirst(Limits.segmentsKeptCount) {
            leftovers.append(Leftover(path: entry.file.path, aside: nil))
        }
        kept = Array(kept.prefix(Limits.segmentsKeptCount))
    }
}
