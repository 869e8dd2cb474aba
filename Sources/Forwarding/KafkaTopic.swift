// Changes as messages of a Kafka topic, by librdkafka (Docs/decisions/0001).
//
// The person is the key, so lines about one person stay in order. A batch of which any message
// failed is sent again whole, by a new producer: an idempotent one can be in a state that it never
// leaves.

import CKafka
package import CommandSupport
import Foundation

/// Messages of a Kafka topic.
package final class KafkaTopic: Destination {
    /// Milliseconds for a batch: the election of a partition's leader takes some seconds.
    private static let batchMillis: Int32 = 10_000

    private let topic: String
    private var settings: [(name: String, value: String, place: String)] = []

    package let marksCount: Int = 2_000

    /// Takes `kafka://HOST:PORT,.../TOPIC`, and lines of `NAME=VALUE` for librdkafka.
    package init(url: String, properties: String) throws(Failure) {
        let form = #/kafka://([\w.:,\[\]-]+)/([A-Za-z0-9._-]{1,249})/#
        guard let (_, brokers, name) = url.wholeMatch(of: form)?.output else {
            throw Failure(.usage, "--to takes kafka://HOST:PORT,HOST:PORT/TOPIC")
        }
        topic = String(name)
        // Keys go to the partitions that Java's clients choose.
        set(["partitioner": "murmur2_random", "client.id": "quell", "socket.nagle.disable": "true"])
        let lines = properties.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline)
        for (index, line) in lines.enumerated() {
            let sides = line.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
                .map { $0.trimmingCharacters(in: .whitespaces) }
            if sides == [""] || sides[0].hasPrefix("#") { continue }
            let place = "--secret, line \(index + 1)"
            guard sides.count == 2 else {
                throw Failure(.configuration, "\(place): write NAME=VALUE")
            }
            settings.append((sides[0], sides[1], place))
        }
        // Last, for the place must never move past a message that a broker may lose.
        set([
            "bootstrap.servers": String(brokers), "enable.idempotence": "true", "acks": "all",
            "message.timeout.ms": "\(KafkaTopic.batchMillis)",
        ])
        try open()
    }

    private func set(_ own: KeyValuePairs<String, String>) {
        settings += own.map { ($0.key, $0.value, $0.key) }
    }

    private func open() throws(Failure) {
        if let why = unsafe text(quell_kafka_begin()) { throw Failure(.configuration, why) }
        // The library's own words would repeat the line, which may be a password.
        for (name, value, place) in settings where unsafe quell_kafka_set(name, value) != nil {
            throw Failure(.configuration, "\(place): librdkafka has no such property or value")
        }
        if let why = unsafe text(quell_kafka_open(topic)) { throw Failure(.configuration, why) }
    }

    package func deliver(_ marks: [[UInt8]], place: String) throws -> Delivery {
        var fault: String?
        for mark in marks where fault == nil {
            let person = try FeedLine(mark).person
            fault = unsafe text(quell_kafka_add(person, mark, mark.count))
        }
        let late = unsafe text(quell_kafka_flush(2 * KafkaTopic.batchMillis))
        guard let why = fault ?? late else { return .taken }
        try open()
        return .later("topic \(topic): \(why)")
    }

    private func text(_ words: UnsafePointer<CChar>?) -> String? {
        guard let words = unsafe words else { return nil }
        return unsafe String(cString: words)
    }
}
