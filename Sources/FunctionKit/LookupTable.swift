// The lookup tables that function.yaml lists under `tables`. The node holds them, so they take none
// of the function's memory.

#if arch(wasm32)
    @_extern(c, "quell_lookup")
    private func hostLookup(
        _ name: UnsafePointer<UInt8>?,
        _ nameCount: Int32,
        _ key: UnsafePointer<UInt8>?,
        _ keyCount: Int32,
        _ value: UnsafeMutablePointer<UInt8>?,
        _ capacity: Int32
    ) -> Int32

    /// A read-only table of the function's version.
    ///
    /// A query traps if function.yaml has no table of this name.
    public struct LookupTable {
        private let name: StaticString

        /// Names a table.
        public init(_ name: StaticString) { self.name = name }

        /// Whether the table has a key.
        public func has(_ key: [UInt8]) -> Bool {
            unsafe query(key, key.count, nil, 0) >= 0
        }

        /// Whether the table has the recipient's address, or its domain in a table of domains.
        public func has(_ details: CheckDetails) -> Bool {
            unsafe withAddress(details) { unsafe query($0, $1, nil, 0) } >= 0
        }

        /// The value of a key, or nil; traps if the table has no `value` column.
        public func get(_ key: [UInt8]) -> [UInt8]? {
            var value: [UInt8] = []
            return get(key, into: &value) ? value : nil
        }

        /// Whether the table has a key; its value replaces the content of `value`.
        ///
        /// A rule reuses one array, because a guest frees no memory during a batch.
        public func get(_ key: [UInt8], into value: inout [UInt8]) -> Bool {
            unsafe read(key, key.count, into: &value)
        }

        /// The same for the recipient's address, or for its domain in a table of domains.
        public func get(_ details: CheckDetails, into value: inout [UInt8]) -> Bool {
            unsafe withAddress(details) { unsafe read($0, $1, into: &value) }
        }

        /// Joins the address on the stack.
        private func withAddress<Result>(
            _ details: CheckDetails,
            _ body: (UnsafePointer<UInt8>?, Int) -> Result
        ) -> Result {
            // Without `sees: [address]`, every recipient would seem absent.
            precondition(!details.domain.isEmpty)
            return unsafe withUnsafeTemporaryAllocation(of: UInt8.self, capacity: 512) { text in
                let at: Int = details.localPart.count
                for i in 0..<at { unsafe text[i] = details.localPart[i] }
                unsafe text[at] = 0x40
                for i in details.domain.indices { unsafe text[at + 1 + i] = details.domain[i] }
                return unsafe body(text.baseAddress, at + 1 + details.domain.count)
            }
        }

        private func read(
            _ key: UnsafePointer<UInt8>?,
            _ count: Int,
            into value: inout [UInt8]
        ) -> Bool {
            value.removeAll(keepingCapacity: true)
            // The longest value has 1,024 bytes.
            return unsafe withUnsafeTemporaryAllocation(of: UInt8.self, capacity: 1_024) { text in
                let length: Int = unsafe query(key, count, text.baseAddress, text.count)
                unsafe value.append(contentsOf: text[..<max(length, 0)])
                return length >= 0
            }
        }

        private func query(
            _ key: UnsafePointer<UInt8>?,
            _ count: Int,
            _ value: UnsafeMutablePointer<UInt8>?,
            _ capacity: Int
        ) -> Int {
            let result: Int32 = unsafe hostLookup(
                name.utf8Start,
                Int32(name.utf8CodeUnitCount),
                key,
                Int32(count),
                value,
                Int32(capacity)
            )
            precondition(result >= -1)
            return Int(result)
        }
    }
#endif
