// Texts into numbers, durations, words and addresses; each complaint names the place and the fix.

import EventLoop
import Servers
import Suppression
import Token

struct ConfigReader {
    let values: [ConfigKey: ConfigValue]

    func isSet(_ key: ConfigKey) -> Bool { values[key] != nil }

    func place(_ key: ConfigKey) -> String { values[key]?.place ?? key.flag }

    func text(_ key: ConfigKey, default fallback: String) -> String {
        values[key]?.text ?? fallback
    }

    func list(_ key: ConfigKey, default fallback: [String]) -> [String] {
        guard let text = values[key]?.text else { return fallback }
        return text.split(separator: ",").map { item in
            String(item.drop { $0 == " " }.reversed().drop { $0 == " " }.reversed())
        }
    }

    /// A name: 1 to 64 of letters, digits, `.`, `_`, `-`.
    func word(_ key: ConfigKey, default fallback: String) throws(ConfigError) -> String {
        let text = text(key, default: fallback)
        let isPlain = text.utf8.allSatisfy {
            ($0 | 0x20) >= 0x61 && ($0 | 0x20) <= 0x7a || $0 >= 0x30 && $0 <= 0x39
                || $0 == 0x2d || $0 == 0x2e || $0 == 0x5f
        }
        guard isPlain, (1...64).contains(text.utf8.count) else {
            throw ConfigError(
                "\(place(key)): `\(text)` is not a valid name; use 1 to 64 letters, digits, "
                    + "`.`, `_`, `-`"
            )
        }
        return text
    }

    func number(
        _ key: ConfigKey,
        default fallback: Int,
        in range: ClosedRange<Int>
    ) throws(ConfigError) -> Int {
        guard let value = values[key] else { return fallback }
        guard let number = Int(value.text), range.contains(number) else {
            throw ConfigError(
                "\(value.place): `\(value.text)` is not a number from "
                    + "\(range.lowerBound) to \(range.upperBound)"
            )
        }
        return number
    }

    func port(_ key: ConfigKey, _ base: Int, _ offset: Int) throws(ConfigError) -> Int {
        try number(key, default: base + offset, in: 1...65_535)
    }

    func flag(_ key: ConfigKey) throws(ConfigError) -> Bool {
        // YAML also spells them `True` and `TRUE`.
        if let flag = Bool(text(key, default: "false").lowercased()) { return flag }
        return try choice(key, default: "false", ["true": true, "false": false])
    }

    func choice<T>(
        _ key: ConfigKey,
        default fallback: String,
        _ choices: [String: T]
    ) throws(ConfigError) -> T {
        let text = text(key, default: fallback)
        guard let choice = choices[text] else {
            let known = choices.keys.sorted().joined(separator: ", ")
            throw ConfigError("\(place(key)): `\(text)` is not one of: \(known)")
        }
        return choice
    }

    /// A `TimeSpan` in nanoseconds; plain 0 is fine.
    func duration(
        _ key: ConfigKey,
        default fallback: String,
        in range: ClosedRange<UInt64>
    ) throws(ConfigError) -> UInt64 {
        let text = text(key, default: fallback)
        guard let span = TimeSpan(UInt64(text) == 0 ? "0s" : text) else {
            throw ConfigError(
                "\(place(key)): `\(text)` is not a duration; write 500ms, 60s, 5m, 1h or 1d"
            )
        }
        guard let nanos = span.nanos, range.contains(nanos) else {
            throw ConfigError(
                "\(place(key)): `\(text)` is outside \(range.lowerBound / 1_000_000_000)s to "
                    + "\(range.upperBound / 1_000_000_000)s"
            )
        }
        return nanos
    }

    /// A number with `MiB` or `GiB`.
    func bytes(
        _ key: ConfigKey,
        default fallback: UInt64,
        in range: ClosedRange<UInt64>
    ) throws(ConfigError) -> UInt64 {
        guard let value = values[key] else { return fallback }
        if value.text == "0", range.contains(0) { return 0 }
        let digits = value.text.prefix { $0.isASCII && $0.isNumber }
        let units: [String: UInt64] = ["MiB": 1 << 20, "GiB": 1 << 30]
        guard digits.count <= 6, let number = UInt64(digits),
            let scale = units[String(value.text.dropFirst(digits.count))],
            range.contains(number * scale)
        else {
            throw ConfigError(
                "\(value.place): `\(value.text)` is not a size from "
                    + "\(range.lowerBound >> 20)MiB to \(range.upperBound >> 30)GiB"
            )
        }
        return number * scale
    }

    /// A number with `KiB` or `MiB`.
    func bytesPerSecond(_ key: ConfigKey, default fallback: UInt64) throws(ConfigError) -> UInt64 {
        guard let value = values[key] else { return fallback }
        let digits = value.text.prefix { $0.isASCII && $0.isNumber }
        let units: [String: UInt64] = ["KiB": 1 << 10, "MiB": 1 << 20]
        guard digits.count <= 6, let number = UInt64(digits), number > 0,
            let scale = units[String(value.text.dropFirst(digits.count))]
        else {
            throw ConfigError(
                "\(value.place): `\(value.text)` is not a rate; write bytes per second, "
                    + "such as 512KiB or 8MiB"
            )
        }
        return number * scale
    }

    /// `host:port`, comma by comma; an IPv6 literal in brackets.
    func addresses(_ key: ConfigKey) throws(ConfigError) -> [PeerAddress] {
        var found: [PeerAddress] = []
        for text in list(key, default: []) {
            guard let address = HostAndPort(text) else {
                throw ConfigError(
                    "\(place(key)): `\(text)` is not a peer address; write 10.0.0.2:8103 or "
                        + "n2.example.com:8103"
                )
            }
            let (host, port): (String, Int) = (address.host, address.port)
            guard isNumericHost(host) || isHostName(host) else {
                throw ConfigError(
                    "\(place(key)): `\(text)` is not a peer address; write 10.0.0.2:8103, "
                        + "or a name of up to 58 characters"
                )
            }
            found.append(PeerAddress(host: host == "localhost" ? "127.0.0.1" : host, port: port))
        }
        return found
    }

    /// Networks, comma by comma; `none` for none.
    func networks(_ key: ConfigKey, default fallback: Networks) throws(ConfigError) -> Networks {
        guard let value = values[key] else { return fallback }
        var networks = Networks()
        if value.text == "none" { return networks }
        for text in list(key, default: []) where !networks.add(text) {
            throw ConfigError(
                "\(value.place): `\(text)` is not a network; write 10.0.0.0/24, an address, "
                    + "or none"
            )
        }
        return networks
    }

    /// The base of unsubscribe links, which is empty unless the key is set.
    func links(_ key: ConfigKey) throws(ConfigError) -> ListUnsubscribe {
        var text = text(key, default: "https://unused")
        while text.hasSuffix("/") { text.removeLast() }
        let domain = self.text(.mailDomain, default: "")
        guard domain.isEmpty || ListUnsubscribe.isDomain(domain) else {
            throw ConfigError(
                "\(place(.mailDomain)): `\(domain)` is not a valid mail domain"
            )
        }
        do {
            let links: ListUnsubscribe = try ListUnsubscribe(
                publicURL: text,
                mailDomain: domain.isEmpty ? nil : domain
            )
            return isSet(key) ? links : links.withoutBase
        } catch {
            throw ConfigError(
                "\(place(key)): `\(text)` is not a valid base URL; write "
                    + "https://unsubscribe.example.com, without `?` and `#`, up to 300 characters"
            )
        }
    }
}
