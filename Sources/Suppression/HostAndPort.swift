// The one reader of `host:port` and `[host]:port`. Each caller decides which hosts it accepts.

// A function's wasm build is not part of this package, so it cannot have `package` symbols.
#if !hasFeature(Embedded)
    /// The two parts of a network address.
    package struct HostAndPort {
        /// What precedes the last colon, without the brackets around it; may be empty.
        package let host: String
        package let port: Int

        /// Nil unless the text ends with a colon and a port from 1 to 65,535.
        package init?(_ text: [UInt8]) {
            guard let colon = text.lastIndex(of: UInt8(ascii: ":")) else { return nil }
            let digits: ArraySlice<UInt8> = text[(colon + 1)...]
            guard digits.count <= 5, digits.allSatisfy({ $0 >= 0x30 && $0 <= 0x39 }) else {
                return nil
            }
            port = digits.reduce(0) { $0 * 10 + Int($1 - 0x30) }
            guard (1...65_535).contains(port) else { return nil }
            var name: ArraySlice<UInt8> = text[..<colon]
            if name.first == UInt8(ascii: "["), name.last == UInt8(ascii: "]") {
                name = name.dropFirst().dropLast()
            }
            host = String(decoding: name, as: UTF8.self)
        }

        package init?(_ text: some StringProtocol) { self.init(Array(text.utf8)) }
    }
#endif
