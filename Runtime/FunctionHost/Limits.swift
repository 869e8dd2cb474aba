// Every bound of this module in one place: unit in the name, derivation beside it.

/// Bounds of modules, of calls and of what is kept about them.
enum Limits {
    /// Bytes of a module, whatever its own limit says: DESIGN 9 expects 2 to 80 KB, and compiling
    /// takes about a millisecond a kilobyte.
    static let moduleBytes = 262_144
    /// Entries of one section that are looked at; a module of 80 KB has some hundreds of functions.
    static let sectionEntriesCount = 10_000
    /// Parameters and results of one function type.
    static let typeValuesCount = 64
    /// Pages of 64 KiB that a module may ever have. Ours have one or two, and a webhook that takes
    /// 4 MiB has 256; a pool slot keeps two resident, and a module of `reset` all it has.
    static let memoryPagesCount = 256
    /// Bytes of a slot that stay in memory between calls: two pages, so that a fresh instance of a
    /// one-page module costs no page faults (10.4 us otherwise, DESIGN 9).
    static let residentBytes = 131_072
    /// Elements of a module's tables: one an indirect callee, 15 in the largest of ours.
    static let tableElementsCount = 1_024
    /// Bytes of native stack that a call may use; a serving loop's thread has 4 MiB. The JavaScript
    /// engine must reach its own limit first, so that it can name the line.
    static let nativeStackBytes = 1_048_576
    /// Slots of the pool for each serving loop: two functions, a resident and a fresh instance of
    /// each, before and after a switch of version; and the resident ones of deployed functions.
    static let slotsPerLoopCount = 8 + 2 * functionsCount + ownedInstancesCount
    /// Instances that tenants' functions keep on one loop: 100 rules, and some canaries and pages.
    static let ownedInstancesCount: Int = 128
    /// Bytes of `TENANT/NAME`, as a register holds a name.
    static let ownedNameBytes: Int = 64
    /// Reasons that one rule may declare; each is a series of a metric.
    static let ruleReasonsCount: Int = 32
    /// Bytes of the name of a reason or an attribute.
    static let ruleNameBytes: Int = 32
    /// Attributes of one message.
    static let attributesCount: Int = 16
    /// Bytes of an attribute's value: an ID or a time zone, not a document.
    static let attributeValueBytes: Int = 128
    /// Bytes of the names and values of one message's attributes.
    static let attributesBytes: Int = 1_024
    /// Bytes of a batch of one check with its context: 512, and 1,190 for that, rounded up.
    static let contextCheckBytes: Int = 2_048
    /// The same for a rule with variables: 32 names and 4 KiB of values more, rounded up.
    static let variablesCheckBytes: Int = 9_216
    /// Address space that a slot reserves where there is plenty: what 32-bit addresses reach, so
    /// that the code needs no bounds checks.
    static let wideReservationBytes: UInt64 = 4_294_967_296
    /// The same where address space is short (`ulimit -v`, small containers).
    static let narrowReservationBytes: UInt64 = 16_777_216
    /// Bytes behind a slot that trap; wasmtime's own default.
    static let guardBytes: UInt64 = 33_554_432
    /// Milliseconds between epochs while there are calls: a deadline is this exact. A thread that
    /// wakes every millisecond cost the loops 4 % of their checks.
    static let tickMillis: UInt64 = 4
    /// Milliseconds between looks while there are none; the first call after a rest may run this
    /// much longer.
    static let idleTickMillis: UInt64 = 10
    /// Ticks without a call after which the ticker rests: twenty times the longest deadline.
    static let busyTicksCount = 250
    /// Ticks that a call may go on past its deadline while it waits for the processor: a second, in
    /// which a thread that can run at all has run.
    static let deadlineExtensionsCount = 250
    /// Milliseconds of the longest deadline that a function may have; a loop stands still for it.
    static let deadlineMillis = 50
    /// Milliseconds of a call that compares two versions on a fixture: five of the longest.
    static let rehearsalMillis: Int = 250
    /// Bytes of a request that one deadline covers: a body of 1 MiB. The largest request gets four.
    static let deadlineRequestBytes: Int = 1_081_344
    /// Messages of a JavaScript check that one deadline covers. A full batch gets eight.
    static let deadlineScriptChecksCount: Int = 64
    /// Nanoseconds of processor time for repeating a failed batch of checks one by one, while the
    /// worker thread does nothing else: about 15 timeouts at the default deadline, 3% of a batch.
    static let separateChecksNanos: UInt64 = 250_000_000
    /// Runs of a full batch before a rule is called too slow; the first also creates the instance.
    static let fullBatchRoundsCount: Int = 3
    /// Seconds of processor time of a compiling child: 80 KB take 0.1 s.
    static let compileSeconds: UInt = 5
    /// The same for the JavaScript engine, which takes 1.5 s on a fast processor.
    static let engineCompileSeconds: UInt = 60
    /// Milliseconds that this child gets in all; a small node shares its processor with it.
    static let engineChildMillis = 120_000
    /// Milliseconds for a script's top level, and for one of its tests. Loading takes 5 to 50 ms.
    static let scriptLoadMillis = 500
    /// Bytes of the engine's description of an exception (engine.c).
    static let scriptReportBytes = 1_024
    /// Pages that a test file gets on top of the function's, for its own code and test data.
    static let scriptTestPagesCount = 16
    /// The time in a test, in Unix milliseconds: the same as in a fixture.
    static let scriptTestMillis: UInt64 = 1_700_000_000_000
    /// Bytes of address space of a compiling child: the library, its threads' arenas, 80 KB of
    /// wasm.
    static let compileAddressBytes: UInt = 2_147_483_648
    /// Bytes of address space that must stay free beside the engine: the filter of 100 M marks
    /// twice over, while it grows, and the threads' stacks.
    static let spareAddressBytes = 4_294_967_296
    /// Milliseconds that a child process gets in all, reading the library from a slow disk
    /// included.
    static let childMillis = 20_000
    /// Bytes of a child's last words that are kept.
    static let childWordsBytes = 4_096
    /// Bytes of compiled code: 208 KB for 79 KB of wasm, and some MB for the JavaScript engine.
    static let codeBytes = 16_777_216
    /// Bytes of the library: 29.7 MB in 51.0.0.
    static let libraryBytes = 67_108_864
    /// Lines of a function's log that are kept, 256 bytes each at most.
    static let logLinesCount = 64
    /// Places of a version of which a failure is kept: more are one fault seen many times.
    static let faultsCount = 16
    /// Functions of a call's stack that are kept with a failure, the innermost first.
    static let faultFramesCount = 8
    /// Headers or suppressions that a failed fixture lists: about four lines of a terminal.
    static let differencesCount: Int = 8
    /// Bytes of one line of a function's log.
    static let logLineBytes = 256
    /// The same after the node has added a script's files and lines: room for two of the longest.
    static let placedLogLineBytes: Int = 4 * logLineBytes
    /// Answers of a resident instance after which it is made afresh, should something leak.
    static let residentCallsCount = 100_000
    /// Functions deployed beside the two of every node; each version may keep an instance a loop.
    static let functionsCount = 16
    /// Ways in which callers of a function may prove who they are: one for each service that we
    /// know, and as many again.
    static let callersCount = 16
    /// Headers of one answer: as many as pages have, twice.
    static let responseHeadersCount = 16
    /// Bytes of them together: what proxies take without a word, 8 KiB, with room for the node's.
    static let responseHeadersBytes = 4_096
    /// Headers that one manifest names, and likewise variables with secrets.
    static let grantedNamesCount = 32
    /// Bytes of a manifest's variables together: a quarter of the smallest window.
    static let variablesBytes = 4_096
    /// Bytes of a batch of one check with everything that `sees` adds: header 64, item 32, address
    /// 254 and names 130, rounded up.
    static let detailedCheckBytes: Int = 512
    /// Bytes of the name of a secret or variable.
    static let secretNameBytes = 64
    /// Bytes of a header's name that a manifest may name.
    static let headerNameBytes = 64
    /// Bytes of a line that the host itself writes into a function's log: a link of Amazon SNS that
    /// confirms a subscription has 600.
    static let noteBytes = 1_024
    /// Paths of its own that a function may have: a page, its pictures, and as many languages.
    static let routesCount = 16
    /// Bytes of such a path: what fits into a line of a mail.
    static let routeBytes = 64
    /// Bytes of what a deployer says of a version: a commit's subject and some lines more.
    static let messageBytes = 1_024
    /// Bytes of a function's name: a path segment that people type.
    static let functionNameBytes = 32
    /// Bytes of what an author calls a version, such as 1.10.0-rc.2.
    static let versionBytes = 32
    /// Bytes of an artifact without tables: the largest module, and half as much of smoke requests.
    static let artifactBytes = moduleBytes + moduleBytes / 2
    /// Lookup tables of one version; a lookup compares their names one by one.
    static let tablesCount: Int = 8
    /// Keys of one version's tables: 10 MB without values.
    static let tableKeysCount: Int = 1_000_000
    /// Bytes of one version's tables: enough for a file of 16 MiB with 500,000 keys and values. An
    /// artifact is one row of a backup, whose chunks have up to 32 MiB.
    static let tablesBytes: Int = 24 << 20
    /// The same for kind `forward`, whose artifact a worker thread sends in one piece.
    static let forwardTablesBytes: Int = 131_072
    /// Bytes of a key: any spelling of the longest address.
    static let tableKeyBytes: Int = 1_024
    /// Bytes of a value; guests reserve as much on their stack.
    static let tableValueBytes: Int = 1_024
    /// Slots that a lookup reads at most. Among a million keys, the farthest is about 35 from home.
    static let tableProbesCount: Int = 128
    /// Salts that a build tries. A million keys collide under one salt in 37 million.
    static let tableSaltsCount: Int = 8
    /// Bytes of the name of a smoke request: a file name.
    static let smokeNameBytes = 255
    /// Calls of the host in one call: each line of a full log, and as many again.
    static let hostCallsCount = 2 * logLinesCount
    /// Bytes that a call of `digest`, `hmac` or `classify_bounce` costs beside its input. A guest
    /// may pass one byte for each nanosecond of its deadline, so 5 ms allow about 2,400 calls.
    static let computationBaseBytes: Int = 2_048
    /// Bytes of a bounce's recipient that are compared: the longest address (RFC 5321, 4.5.3.1).
    static let bounceAddressBytes: Int = 254
    /// Bytes that one call may log: every line that is kept, full.
    static let logBytes = logLinesCount * logLineBytes
    /// Minutes for which a function may have something kept: up to 35 days, as nodes keep it.
    static let stateMinutes = 1...50_400
    /// Smoke requests of an artifact: with the longest deadline they hold a loop for 0.8 s, and as
    /// a rule for microseconds.
    static let smokeRequestsCount = 16
}
