// What has gone wrong in a version, for whoever wrote it: how, where in the module, and on what
// kind of request. One place is one entry, however often it fails, so that no caller can push out
// the others.
//
// A request is described, never kept: its method, sizes and the names of its query's fields. What a
// place in a module is called is known where it was built (FaultNames.swift).

import FunctionKit
import Synchronization

/// One way in which calls of a version have failed.
public struct Fault: Sendable {
    /// How.
    public let failure: CallFailure
    /// Bytes from the module's begin to where the call was, the innermost function first; empty
    /// where the function itself came to an end.
    public let places: [Int]
    /// For a script's exception, its type, file and line; never its message.
    public let detail: String?
    /// How often.
    public fileprivate(set) var count = 1
    /// When first, in milliseconds since 1970.
    public let firstMillis: UInt64
    /// When last.
    public fileprivate(set) var lastMillis: UInt64
    /// The first request, without what anybody wrote into it.
    public let request: String
}

/// The faults of one version, all loops together.
public final class FaultBook: Sendable {
    private let kept = Mutex<[Fault]>([])

    init() {}

    /// Notes a failed call.
    func note(
        _ failure: CallFailure,
        _ places: [Int],
        _ detail: String?,
        _ request: @autoclosure () -> String,
        at millis: UInt64
    ) {
        kept.withLock { faults in
            let same = faults.firstIndex {
                $0.failure == failure && $0.places == places && $0.detail == detail
            }
            if let at = same {
                faults[at].count += 1
                faults[at].lastMillis = millis
                return
            }
            if faults.count == Limits.faultsCount {
                let oldest = faults.indices.min { faults[$0].lastMillis < faults[$1].lastMillis }
                if let oldest { faults.remove(at: oldest) }
            }
            faults.append(
                Fault(
                    failure: failure,
                    places: places,
                    detail: detail,
                    firstMillis: millis,
                    lastMillis: millis,
                    request: request()
                )
            )
        }
    }

    /// In the order in which they were first seen.
    public var all: [Fault] { kept.withLock { $0 } }
}

extension Request {
    /// What kind of request it is, without anything that could be somebody's.
    var shape: String {
        let word =
            switch method {
            case .get: "GET"
            case .head: "HEAD"
            case .post: "POST"
            case .options: "OPTIONS"
            case .other: "another method"
            }
        var words = [outcome == .direct ? word : "\(word) of a link"]
        if !path.isEmpty, outcome == .direct {
            let parts = path.split(separator: 0x2f, omittingEmptySubsequences: false)
            words.append("path of \(parts.map { "\($0.count)" }.joined(separator: "/")) bytes")
        }
        let names = query.split(separator: 0x26).prefix(8).map { field in
            let name = field.prefix { $0 != 0x3d }
            let isName = name.count < field.count && name.count <= 32 && name.allSatisfy(\.isPlain)
            return isName ? String(decoding: name, as: UTF8.self) : "?"
        }
        if !names.isEmpty { words.append("query \(names.joined(separator: ","))") }
        if !body.isEmpty {
            let type = contentType.prefix(64).prefix { $0.isPlain || $0 == 0x2f || $0 == 0x2b }
            let name = type.isEmpty ? "unnamed type" : String(decoding: type, as: UTF8.self)
            words.append("\(body.count) bytes of \(name)")
        }
        return words.joined(separator: ", ")
    }
}

extension UInt8 {
    fileprivate var isPlain: Bool {
        switch self {
        case 0x30...0x39, 0x41...0x5a, 0x61...0x7a, 0x2d, 0x2e, 0x5f: true
        default: false
        }
    }
}
