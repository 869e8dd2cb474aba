// Who may import whom: the table of DESIGN section 3, as a program.
//
// A module is earned by a different import list, so the list is the module. Reading a row tells
// what can reach sockets, clocks or the disk; a stray import is how that stops being true.

/// The table, and what it says of one file.
enum ImportTable {
    /// What the platform gives; the pure modules (vocabulary, machines, functions) get none of it.
    private static let platform: Set<String> = ["Glibc", "Synchronization"]

    /// Folder -> modules that its Swift files may import.
    static let allowed: [String: Set<String>] = [
        "Sources/Suppression": [],
        "Sources/Wire": ["Suppression"],
        "Sources/Lists": ["Suppression", "Wire", "CZlib", "FunctionKit"],
        "Sources/Unpack": platform.union(["CUnpack", "Crypto", "Foundation"]),
        "Sources/Mail": ["Suppression", "CGMime", "FunctionKit"],
        "Sources/Disk": ["Glibc"],
        "Sources/Milter": ["Suppression", "Wire"],
        "Sources/FunctionKit": ["Suppression"],
        "Sources/Cluster": ["Suppression", "Wire"],
        "Sources/Address": ["Suppression", "CUnicode", "CDigest", "Glibc"],
        "Sources/Cipher": ["Crypto", "CCipher"],
        "Sources/Token": [
            "Suppression", "CCertificate", "Cipher", "CZlib", "Crypto", "Foundation",
        ],
        "Sources/Storage": platform.union(["Suppression", "CLMDB", "Foundation"]),
        "Sources/Client": platform.union([
            "Suppression", "Address", "Lists", "Wire", "CLLHTTP", "CTLS", "Foundation",
        ]),
        "Sources/CommandSupport": platform.union([
            "Client", "Disk", "Foundation", "Synchronization", "Unpack", "Wire",
        ]),
        "Sources/BulkLists": platform.union(["Client", "CommandSupport", "Foundation"]),
        "Sources/Forwarding": platform.union([
            "CKafka", "Client", "CommandSupport", "Foundation", "FunctionHost", "FunctionKit",
            "Token", "CCurl", "Cluster", "Suppression", "Wire",
        ]),
        "Sources/SettingsFile": [
            "Address", "Client", "Cluster", "CommandSupport", "Foundation", "NodeAPI",
            "NodeCatalog", "NodeConfig", "Suppression", "Wire", "Yams",
        ],
        "Sources/QuellClient": ["Client", "Foundation", "Synchronization"],
        "Runtime/ChildProcess": platform,
        "Runtime/EventLoop": platform.union(["CUV"]),
        "Runtime/Servers": platform.union([
            "EventLoop", "Wire", "Suppression", "CLLHTTP", "Cipher", "Crypto", "Foundation",
            "CTLSServer", "Milter",
        ]),
        "Runtime/FunctionHost": platform.union([
            "ChildProcess", "FunctionKit", "CWasmtime", "Crypto", "Foundation", "Disk", "Address",
            "Suppression",
        ]),
        "Runtime/NodeConfig": platform.union([
            "Cluster", "EventLoop", "Foundation", "Logging", "Servers", "Storage", "Token", "Yams",
            "Wire", "Milter",
        ]),
        "Runtime/NodeAPI": [
            "Cluster", "FunctionKit", "NodeConfig", "Servers", "Suppression", "Token", "Wire",
        ],
        "Runtime/NodeCatalog": [
            "Address", "Cluster", "Foundation", "FunctionHost", "Glibc", "NodeAPI", "NodeConfig",
            "Servers", "Storage", "Suppression", "Synchronization", "Token", "Wire", "Disk",
        ],
        "Runtime/FunctionProjects": [
            "Foundation", "FunctionHost", "FunctionKit", "NodeConfig", "Suppression", "Token",
            "Wire", "Yams", "CommandSupport", "Glibc", "Address", "Lists",
        ],
        "Runtime/Backups": [
            "ChildProcess", "Cluster", "EventLoop", "Foundation", "FunctionHost", "Glibc",
            "NodeCatalog", "NodeConfig", "Storage", "Suppression", "Synchronization", "Token",
            "Wire", "Disk",
        ],
        "Runtime/AdminAPI": [
            "Address", "Backups", "CConsole", "Cluster", "EventLoop", "FunctionHost", "FunctionKit",
            "NodeAPI", "NodeCatalog", "NodeConfig", "Servers", "Storage", "Suppression", "Token",
            "Wire",
        ],
        "Runtime/NodeShared": platform.union([
            "Backups", "Cluster", "EventLoop", "Foundation", "FunctionHost", "FunctionKit", "Mail",
            "NodeAPI", "NodeCatalog", "Servers", "Storage", "Suppression", "Wire",
        ]),
        "Runtime/RecipientPages": [
            "Cluster", "FunctionKit", "NodeAPI", "NodeCatalog", "Suppression", "Wire",
        ],
        "Runtime/WorkerCore": [
            "Address", "Cluster", "EventLoop", "FunctionHost", "FunctionKit", "Glibc", "Milter",
            "NodeAPI", "NodeCatalog", "NodeConfig", "NodeShared", "RecipientPages", "Servers",
            "Storage", "Suppression", "Synchronization", "Token", "Wire",
        ],
        "Runtime/Records": [
            "Address", "Cluster", "EventLoop", "FunctionKit", "NodeAPI", "NodeCatalog",
            "NodeConfig", "NodeShared", "PreferencesFunction", "RecipientPages", "Servers",
            "Storage", "Suppression", "Token", "Wire", "WorkerCore",
        ],
        "Runtime/Imports": [
            "Address", "Cluster", "EventLoop", "Lists", "NodeAPI", "NodeCatalog", "NodeShared",
            "Records", "Servers", "Storage", "Suppression", "Wire", "WorkerCore",
        ],
        "Runtime/ChangeFeed": [
            "Cluster", "EventLoop", "Foundation", "FunctionHost", "NodeAPI", "NodeCatalog",
            "NodeConfig", "NodeShared", "Records", "Servers", "Storage", "Suppression", "Wire",
            "WorkerCore",
        ],
        "Runtime/FunctionRoutes": [
            "Address", "Cluster", "FunctionHost", "FunctionKit", "Lists", "NodeAPI", "NodeCatalog",
            "NodeConfig", "NodeShared", "Records", "Servers", "Storage", "Suppression", "Token",
            "Wire", "WorkerCore",
        ],
        "Runtime/InboundMail": [
            "ChildProcess", "Cluster", "Disk", "EventLoop", "Foundation", "Glibc", "Mail",
            "NodeAPI", "NodeCatalog", "NodeConfig", "NodeShared", "Servers", "Suppression",
            "Synchronization", "Token", "Wire", "WorkerCore",
        ],
        "Runtime/Serving": [
            "Address", "ChangeFeed", "Cluster", "EventLoop", "Foundation", "FunctionHost",
            "FunctionRoutes", "Imports", "InboundMail", "NodeAPI", "NodeCatalog", "NodeConfig",
            "NodeShared", "Records", "Servers", "Storage", "Suppression", "Synchronization",
            "Token", "Wire", "WorkerCore",
        ],
        "Runtime/Node": platform.union([
            "Address", "AdminAPI", "Backups", "Cluster", "Disk", "EventLoop", "Foundation",
            "FunctionHost", "FunctionKit", "InboundMail", "NodeAPI", "NodeCatalog", "NodeConfig",
            "NodeShared", "Servers", "Serving", "Storage", "Suppression", "Token", "Wire",
            "WorkerCore",
        ]),
        "Sources/quell": platform.union([
            "ArgumentParser", "Backups", "BulkLists", "CCommit", "ChildProcess", "Client",
            "CommandSupport", "Disk", "Forwarding", "Foundation", "FunctionProjects", "InboundMail",
            "Node", "NodeCatalog", "NodeConfig", "RecipientPages", "SettingsFile", "Suppression",
            "Token",
        ]),
    ]

    /// Every function sees what a handler sees, and nothing else.
    private static let functions: Set<String> = ["FunctionKit"]

    /// Imports of a file that its row does not name.
    ///
    /// `functionFolders` are the folders in Functions/, in lower case; WorkerCore builds those in.
    static func findings(in file: SourceFile, functionFolders: Set<String>) -> [Finding] {
        let folder = file.path.split(separator: "/").prefix(2).joined(separator: "/")
        let row = file.isUnder("Functions") ? functions : allowed[folder]
        guard let row else {
            return [
                Finding(path: file.path, line: 1, problem: "\(folder) has no row in ImportTable")
            ]
        }
        return imports(of: file).compactMap { line, module in
            let known = module == "FoundationEssentials" ? "Foundation" : module
            if row.contains(known) { return nil }
            if folder == "Runtime/WorkerCore", functionFolders.contains(builtIn(module)) {
                return nil
            }
            return Finding(
                path: file.path,
                line: line,
                problem: "\(folder) may not import \(module)"
            )
        }
    }

    /// `UnsubscribeFunction` and `Unsubscribe` both live in Functions/unsubscribe.
    private static func builtIn(_ module: String) -> String {
        let name = module.lowercased()
        return name.hasSuffix("function") ? String(name.dropLast("function".count)) : name
    }

    /// Line and module of every import, whatever stands before it.
    static func imports(of file: SourceFile) -> [(line: Int, module: String)] {
        let kinds = "(?:typealias|struct|class|enum|protocol|let|var|func)"
        let pattern =
            #"^\s*(?:@\w+(?:\([^)]*\))?\s+)*"#
            + #"(?:(?:public|package|internal|fileprivate|private)\s+)?"#
            + #"import\s+(?:\#(kinds)\s+)?(\w+)"#
        let regex = compiled(pattern)
        return file.code.lines.enumerated().compactMap { index, line in
            guard line.mentions(["import"]) else { return nil }
            return line.firstMatch(of: regex).flatMap { match in
                match.output[1].substring.map { (index + 1, String($0)) }
            }
        }
    }
}

/// A regex from a literal of ours; a wrong one is a programmer's error.
func compiled(_ pattern: String) -> Regex<AnyRegexOutput> {
    do {
        // The default boundary is Unicode's, which sees one word in `Limits.peers`.
        return try Regex(pattern).wordBoundaryKind(.simple)
    } catch {
        preconditionFailure("\(pattern): \(error)")
    }
}
