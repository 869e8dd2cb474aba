// A guest's door in wasm: the request out of the window, the answer into it. Native builds skip it.
//
// A function's own Entry.swift exports `quell_handle` and names its handler; everything else that
// the ABI wants is here, once.

#if arch(wasm32)
    @_extern(c, "quell_window")
    private func window() -> UnsafeMutablePointer<UInt8>
    @_extern(c, "quell_window_out")
    private func windowOut() -> UnsafeMutablePointer<UInt8>
    @_extern(c, "quell_window_out_bytes")
    private func windowOutBytes() -> Int32
    @_extern(c, "quell_arena_reset")
    private func resetArena()

    /// What stands between the window and a handler.
    public enum Door {
        /// Answers a request to /f/NAME/ of `length` bytes in the window.
        ///
        /// - Returns: bytes of the answer; -1 for what is no such request, -4 for an answer that
        ///   does not fit.
        public static func direct(
            _ kind: Int32,
            _ length: Int32,
            _ handler: (Request, inout Context) -> Response
        ) -> Int32 {
            guard begins(kind, length, as: .http) else { return -1 }
            do {
                let bytes = unsafe Span(_unsafeStart: UnsafePointer(window()), count: Int(length))
                return say(try AbiHead(bytes).direct(bytes), handler)
            } catch {
                return -1
            }
        }

        /// The same for a request to a link.
        public static func link(
            _ kind: Int32,
            _ length: Int32,
            _ handler: (Request, inout Context) -> Response
        ) -> Int32 {
            guard begins(kind, length, as: .link) else { return -1 }
            do {
                let bytes = unsafe Span(_unsafeStart: UnsafePointer(window()), count: Int(length))
                return say(try AbiHead(bytes).link(bytes), handler)
            } catch {
                return -1
            }
        }

        private static func say(
            _ request: Request,
            _ handler: (Request, inout Context) -> Response
        ) -> Int32 {
            var context = Context()
            let response = handler(request, &context)
            var out = unsafe MutableSpan(_unsafeStart: windowOut(), count: Int(windowOutBytes()))
            return Int32(Abi.encode(response, context, into: &out) ?? -4)
        }

        /// Decides the batch of `length` bytes in the window, a byte an item.
        ///
        /// - Returns: the number of items; -1 for what is no batch.
        public static func decide(
            _ kind: Int32,
            _ length: Int32,
            _ rule: (CheckItem, _ nowMillis: UInt64) -> Decision
        ) -> Int32 {
            guard begins(kind, length, as: .check) else { return -1 }
            let bytes = unsafe Span(_unsafeStart: UnsafePointer(window()), count: Int(length))
            do {
                let (count, now) = try Abi.decodeCheckCount(bytes)
                let target = unsafe windowOut()
                for i in 0..<count {
                    let item = try Abi.decodeCheckItem(bytes, i)
                    unsafe target[i] = Abi.byte(of: rule(item, now))
                }
                return Int32(count)
            } catch {
                return -1
            }
        }

        /// The same for a rule that may also say when to ask again, or how often it allows.
        ///
        /// - Returns: bytes of the answer; -1 for what is no batch.
        public static func permit(
            _ kind: Int32,
            _ length: Int32,
            _ rule: (CheckItem, _ nowMillis: UInt64) -> Permission
        ) -> Int32 {
            guard begins(kind, length, as: .check) else { return -1 }
            let bytes = unsafe Span(_unsafeStart: UnsafePointer(window()), count: Int(length))
            var out = unsafe MutableSpan(_unsafeStart: windowOut(), count: Int(windowOutBytes()))
            do {
                let (count, now) = try Abi.decodeCheckCount(bytes)
                var writer = PermissionWriter(items: count)
                for i in 0..<count {
                    let item = try Abi.decodeCheckItem(bytes, i)
                    writer.write(rule(item, now), i, into: &out)
                }
                return Int32(writer.count)
            } catch {
                return -1
            }
        }

        /// The same for a rule that also reads what the manifest lists under `sees`.
        ///
        /// - Returns: bytes of the answer; -1 for what is no batch, and without `sees`: a rule
        ///   about addresses must not allow everybody because it got none.
        public static func examine(
            _ kind: Int32,
            _ length: Int32,
            _ rule: (CheckItem, CheckDetails, _ nowMillis: UInt64) -> Permission
        ) -> Int32 {
            guard begins(kind, length, as: .check) else { return -1 }
            let bytes = unsafe Span(_unsafeStart: UnsafePointer(window()), count: Int(length))
            var out = unsafe MutableSpan(_unsafeStart: windowOut(), count: Int(windowOutBytes()))
            do {
                let (count, now) = try Abi.decodeCheckCount(bytes)
                guard bytes[Abi.flagsOffset] & (Abi.addressesFlag | Abi.namesFlag) != 0 else {
                    return -1
                }
                var writer: PermissionWriter = PermissionWriter(items: count)
                var details: CheckDetails = CheckDetails()
                for i in 0..<count {
                    try details.read(bytes, item: i)
                    let item: CheckItem = try Abi.decodeCheckItem(bytes, i)
                    writer.write(rule(item, details, now), i, into: &out)
                }
                return Int32(writer.count)
            } catch {
                return -1
            }
        }

        /// The same for a rule that reads the sender's context, or denies with a reason.
        ///
        /// - Returns: bytes of the answer; -1 for what is no batch.
        public static func rule(
            _ kind: Int32,
            _ length: Int32,
            _ rule: (CheckItem, CheckDetails, CheckContext, _ nowMillis: UInt64) -> Ruling
        ) -> Int32 {
            guard begins(kind, length, as: .check) else { return -1 }
            let bytes = unsafe Span(_unsafeStart: UnsafePointer(window()), count: Int(length))
            var out = unsafe MutableSpan(_unsafeStart: windowOut(), count: Int(windowOutBytes()))
            do {
                let (count, now) = try Abi.decodeCheckCount(bytes)
                var writer: PermissionWriter = PermissionWriter(items: count)
                var details: CheckDetails = CheckDetails()
                var context: CheckContext = CheckContext()
                for i in 0..<count {
                    try details.read(bytes, item: i)
                    try context.read(bytes, item: i, of: count)
                    let item: CheckItem = try Abi.decodeCheckItem(bytes, i)
                    rule(item, details, context, now).write(i, with: &writer, to: &out)
                }
                return Int32(writer.count)
            } catch {
                return -1
            }
        }

        /// Whether a rule has a variable, whose value then replaces the content of `value`.
        ///
        /// A rule reuses one array, because a guest frees no memory during a batch.
        public static func variable(_ name: StaticString, into value: inout [UInt8]) -> Bool {
            func bytes(_ at: Int, _ count: Int) -> UnsafeBufferPointer<UInt8> {
                unsafe UnsafeBufferPointer(start: window() + at, count: count)
            }
            func number(_ at: Int) -> Int { unsafe Int(window()[at]) | Int(window()[at + 1]) << 8 }
            var at: Int = number(Abi.variablesPlaceOffset)
            let end: Int = at + number(Abi.variablesPlaceOffset + 2)
            value.removeAll(keepingCapacity: true)
            while at < end {
                let (start, count): (Int, Int) = (at + 3, unsafe Int(window()[at]))
                let length: Int = number(at + 1)
                if name.withUTF8Buffer({ unsafe $0.elementsEqual(bytes(start, count)) }) {
                    unsafe value.append(contentsOf: bytes(start + count, length))
                    return true
                }
                at = start + count + length
            }
            return false
        }

        /// Turns the change of `length` bytes in the window into HTTP requests.
        ///
        /// - Returns: bytes of the answer; -1 for what is no change, -4 for an answer that does
        ///   not fit.
        public static func forward(
            _ kind: Int32,
            _ length: Int32,
            _ handler: (ForwardedChange) -> [OutboundRequest]
        ) -> Int32 {
            guard begins(kind, length, as: .forward) else { return -1 }
            let bytes = unsafe Span(_unsafeStart: UnsafePointer(window()), count: Int(length))
            var out = unsafe MutableSpan(_unsafeStart: windowOut(), count: Int(windowOutBytes()))
            do {
                let requests: [OutboundRequest] = handler(try Abi.decodeChange(bytes))
                return Int32(Abi.encode(outbound: requests, into: &out) ?? -4)
            } catch {
                return -1
            }
        }

        private static func begins(_ kind: Int32, _ length: Int32, as wanted: AbiKind) -> Bool {
            resetArena()
            return kind == Int32(wanted.rawValue) && length >= 0
                && length <= Int32(Limits.largeRequestBytes)
        }
    }
#endif
