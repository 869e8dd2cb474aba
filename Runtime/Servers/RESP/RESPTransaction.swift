// MULTI ... EXEC: what most Redis clients wrap a pipeline in, unless they are told not to.
//
//     client   MULTI  SISMEMBER..  SADD..  EXEC
//     server   +OK    +QUEUED      +QUEUED *2 then one reply each
//
// Commands are kept as the bytes that they came as. EXEC announces so many replies and puts the
// bytes back in front of what else has come; then they are served like any pipeline, with its runs,
// its bounds a turn and its order. Nothing is rolled back and others are served in between: each
// answer is as good as without MULTI, and a write is acknowledged by itself. WATCH would promise
// more than that and is unknown; so UNWATCH, which some pools send, has nothing to undo.
//
// A command that cannot be served fails at once and takes the whole with it (EXECABORT), as in
// Redis: clients pair replies with commands by their number.

internal import Wire

/// The commands behind a MULTI.
struct RESPTransaction {
    /// MULTI was said.
    private(set) var isOpen = false
    /// Some command was refused: EXEC will be.
    private(set) var isBroken = false
    /// Commands kept.
    private(set) var count = 0
    private var bytes: [UInt8] = []
    private var isDue = false

    /// Bytes kept, for the bound of all connections.
    var byteCount: Int { bytes.count }

    /// True from EXEC until the commands are back in the input.
    var isReleased: Bool { isDue }

    /// Begins one.
    mutating func begin() {
        self = RESPTransaction()
        isOpen = true
    }

    /// Forgets it all.
    mutating func end() { self = RESPTransaction() }

    /// Lets EXEC fail; what was kept is needed no more.
    mutating func spoil() {
        isBroken = true
        bytes = []
        count = 0
    }

    /// Keeps a whole command; false if there is no room.
    mutating func keep(_ command: Span<UInt8>) -> Bool {
        if isBroken { return true }
        guard bytes.count + command.count <= Limits.transactionBytes else { return false }
        unsafe command.withUnsafeBufferPointer { unsafe bytes.append(contentsOf: $0) }
        count += 1
        return true
    }

    /// EXEC: no command is kept from here on, and those that are wait for `release`.
    mutating func execute() {
        isOpen = false
        isDue = true
    }

    /// Puts the commands into the input, to be read next.
    mutating func release(into input: inout [UInt8], at cursor: Int) {
        guard isDue else { return }
        input.insert(contentsOf: bytes, at: cursor)
        end()
    }
}

/// How the connection answers them.
extension RESPConnection {
    /// Keeps a command for EXEC, or says why not.
    ///
    /// Whoever overlooks the error of a command finds no answer behind EXEC, which phpredis then
    /// gives as `false`; so these errors are all of the kind that it raises (see `RESPRefusal`).
    /// The words begin with the name; `place` is where the command's bytes lie.
    func queue(
        _ name: RESPName,
        _ words: Span<RESPWord>,
        _ bytes: Span<UInt8>,
        _ place: Range<Int>,
        _ replies: inout RESPReplies
    ) {
        replies.expect(1)
        if name == .unknown {
            let word = bytes.extracting(words[0].range)
            replies.error("REFUSED unknown command '", quoting: word, "'")
        } else if name == .auth || name == .hello {
            replies.error("REFUSED authenticate before MULTI")
        } else if !name.takes(words: words.count) {
            wrongArity(name, &replies)
        } else if transaction.keep(bytes.extracting(place)) {
            return replies.simple("QUEUED")
        } else {
            replies.error("REFUSED a transaction takes at most 4 MiB; send fewer commands")
        }
        transaction.spoil()
    }

    /// Answers MULTI, EXEC, DISCARD and UNWATCH; one reply is owed.
    func transact(_ name: RESPName, _ replies: inout RESPReplies) {
        switch name {
        case .multi where transaction.isOpen:
            transaction.spoil()
            replies.error("REFUSED MULTI calls can not be nested")
        case .multi:
            transaction.begin()
            replies.simple("OK")
        case .discard where transaction.isOpen:
            transaction.end()
            replies.simple("OK")
        case .exec where transaction.isBroken:
            transaction.end()
            replies.error("EXECABORT Transaction discarded because of previous errors.")
        case .exec where transaction.isOpen:
            replies.array(transaction.count)
            replies.postpone()
            partsLeft = transaction.count
            transaction.execute()
        case .unwatch: replies.simple("OK")
        default: replies.error("REFUSED \(name == .exec ? "EXEC" : "DISCARD") without MULTI")
        }
    }
}
