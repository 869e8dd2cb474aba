// The progress of an import or an audience check, shown on standard error.

import CommandSupport
import Foundation

/// The bar on a terminal: rows, rate, time left.
struct Meter {
    private let totalBytes: Int
    private let isShown: Bool
    private let began = Date()

    init(totalBytes: Int, isShown: Bool) {
        self.totalBytes = totalBytes
        self.isShown = isShown
    }

    var seconds: Double { Date().timeIntervalSince(began) }

    func show(rows: Int, since: Int, bytes: Int) {
        guard isShown else { return }
        let rate = seconds > 0 ? Double(rows - since) / seconds : 0
        var line = "\(Terminal.count(rows, "row")), \(Int(rate))/s"
        if totalBytes > 0 {
            let part = min(Double(bytes) / Double(totalBytes), 1)
            let filled = Int(part * 24)
            let bar =
                String(repeating: "=", count: filled) + String(repeating: " ", count: 24 - filled)
            line = "[\(bar)] \(Int(part * 100)) %, " + line
            if part > 0, rate > 0 {
                let left = Double(rows - since) * (1 - part) / part / rate
                line += ", \(Int(left.rounded())) s left"
            }
        }
        FileHandle.standardError.write(Data("\r\u{1B}[K\(line)".utf8))
    }

    /// While rows are read and held back.
    func show(sorted rows: Int, bytes: Int) {
        guard isShown else { return }
        let part = totalBytes > 0 ? ", \(min(bytes * 100 / totalBytes, 100)) %" : ""
        FileHandle.standardError.write(Data("\r\u{1B}[Ksorting: \(rows) rows\(part)".utf8))
    }

    func clear() {
        if isShown { FileHandle.standardError.write(Data("\r\u{1B}[K".utf8)) }
    }
}
