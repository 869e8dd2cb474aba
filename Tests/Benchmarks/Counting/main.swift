// What a question costs that functions count: nanoseconds each, and memory for a message.
//
//     counting [ROUNDS]
//
// A store of half a million messages, one to a person, is asked about people drawn at random:
// about a message that is known, about one that is one too many, and about one that is counted from
// now on. One JSON line for each. The thread and the queues around the store are not in it; with
// them a question costs what row x measures.

import Cluster
import Glibc
import Suppression

let peopleCount: UInt64 = 500_000
let questionsCount = 10_000
let store = StateStoreID(tenant: TenantID(raw: 7), function: Array("check".utf8), minutes: 1_440)

func nanoseconds() -> UInt64 {
    var time = timespec()
    unsafe clock_gettime(CLOCK_MONOTONIC, &time)
    return UInt64(time.tv_sec) * 1_000_000_000 + UInt64(time.tv_nsec)
}

/// Bytes of memory that this process has taken so far.
func anonymousBytes() -> Int {
    guard let file = unsafe fopen("/proc/self/status", "r") else { fatalError("no /proc") }
    defer { unsafe fclose(file) }
    var line = [CChar](repeating: 0, count: 256)
    while unsafe fgets(&line, 256, file) != nil {
        let bytes = line.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }
        let words = String(decoding: bytes, as: UTF8.self).split { $0 == " " || $0 == "\t" }
        if words.first == "RssAnon:" { return (Int(words[1]) ?? 0) << 10 }
    }
    fatalError("/proc/self/status has no RssAnon")
}

func person(_ number: UInt64) -> Recipient {
    Recipient(high: SplitMix.mixed(number), low: SplitMix.mixed(~number))
}

func measure(rounds: Int) {
    let own = Origin(node: NodeID(raw: 1), epoch: Epoch(raw: 1))
    var state = StateStore(own: own)
    let before = anonymousBytes()
    var millis: UInt64 = 1_800_000_000_000
    for number in 0..<peopleCount {
        // A store takes 10,000 a second.
        if number % 10_000 == 0 { millis += 1_000 }
        let take = StateTake(store: store, key: person(number), item: 1, most: 3)
        precondition(state.take(take, nowMillis: millis) == .taken, "there is room")
    }
    let bytes = Double(anonymousBytes() - before) / Double(state.count)

    var dice = SystemRandomNumberGenerator()
    let kinds: [(StateVerdict, item: UInt64, most: Int)] = [
        (.known, 1, 3), (.spent, 2, 1), (.taken, 0, 64),
    ]
    for (verdict, item, most) in kinds {
        var times: [Double] = []
        for round in 1...UInt64(rounds) {
            millis += 1_000
            let takes = (0..<questionsCount).map { number in
                StateTake(
                    store: store,
                    key: person(UInt64.random(in: 0..<peopleCount, using: &dice)),
                    item: item > 0 ? item : round << 32 | UInt64(number),
                    most: most
                )
            }
            let begun = nanoseconds()
            for take in takes {
                precondition(state.take(take, nowMillis: millis) == verdict, "as it was asked")
            }
            times.append(Double(nanoseconds() - begun) / Double(questionsCount))
        }
        let middle = times.sorted()[times.count / 2]
        print(
            """
            {"outcome": "\(verdict)", "ns": \(middle), "records": \(state.count), \
            "bytes": \(bytes)}
            """
        )
    }
}

let arguments = CommandLine.arguments
measure(rounds: max(1, arguments.count > 1 ? Int(arguments[1]) ?? 21 : 21))
