// swift-tools-version: 6.2
import Foundation
import PackageDescription

/// Warnings fail the tests' debug build, but not a user's build with a newer compiler.
let warnings: [SwiftSetting] =
    Context.environment["QUELL_OPTIMISED"] == nil ? [] : [.treatAllWarnings(as: .error)]

/// One place for the compiler's strictness; every target of ours gets all of it.
let strict: [SwiftSetting] =
    [.swiftLanguageMode(.v6), .strictMemorySafety()] + warnings + [
        .enableUpcomingFeature("ExistentialAny"),
        .enableUpcomingFeature("MemberImportVisibility"),
        .enableUpcomingFeature("InternalImportsByDefault"),
    ]

/// swift-asn1 is listed only to pin a dependency of swift-crypto.
///
/// SwiftPM warns about a package that no target uses; this use is never built on Linux.
let pinnedOnly: Target.Dependency = .product(
    name: "SwiftASN1",
    package: "swift-asn1",
    condition: .when(platforms: [.windows])
)

/// For Suppression, where Scripts/test.sh asks: the tests spend more time in no other module.
/// A trap keeps its message. Optimising the other modules takes as long as it saves.
let optimised: [SwiftSetting] =
    Context.environment["QUELL_OPTIMISED"] == nil
    ? [] : [.unsafeFlags(["-O", "-assert-config", "Debug"])]

/// Debian 12 ships llhttp as sources, which CLLHTTP compiles; other systems ship a library.
let llhttp: [LinkerSetting] =
    FileManager.default.fileExists(atPath: "/usr/share/llhttp/llhttp.c")
    ? [] : [.linkedLibrary("llhttp")]

/// A module map for a C library of the system, with the Debian packages that provide it.
func shim(_ name: String, packages: [String]) -> Target {
    .systemLibrary(name: name, path: "Sources/CShims/\(name)", providers: [.apt(packages)])
}

let package = Package(
    name: "quell",
    products: [
        .executable(name: "quell", targets: ["quell"]),
        // For programs of others; Docs/sending/clients.md has one.
        .library(name: "QuellClient", targets: ["QuellClient"]),
    ],
    dependencies: [
        .package(url: "https://github.com/apple/swift-argument-parser.git", exact: "1.8.2"),
        .package(url: "https://github.com/apple/swift-asn1.git", exact: "1.7.4"),
        .package(url: "https://github.com/apple/swift-crypto.git", exact: "4.5.2"),
        .package(url: "https://github.com/apple/swift-log.git", exact: "1.16.2"),
        .package(url: "https://github.com/jpsim/Yams.git", exact: "6.2.2"),
    ],
    targets: [
        .systemLibrary(name: "CUV", path: "Runtime/CUV", providers: [.apt(["libuv1-dev"])]),
        .target(name: "CCommit", path: "Sources/CShims/CCommit"),
        shim("CLMDB", packages: ["liblmdb-dev"]),
        shim("CUnicode", packages: ["libidn2-dev", "libunistring-dev"]),
        shim("CDigest", packages: ["libssl-dev"]),
        shim("CTLS", packages: ["libssl-dev"]),
        shim("CCertificate", packages: ["libssl-dev"]),
        shim("CZlib", packages: ["zlib1g-dev"]),
        shim("CUnpack", packages: ["libzip-dev", "libexpat1-dev"]),
        .target(name: "CGMime", path: "Sources/CShims/CGMime"),
        .target(name: "CPortable", path: "Sources/CShims/CPortable"),
        .target(name: "CKafka", path: "Sources/CShims/CKafka"),
        .target(name: "CCurl", path: "Sources/CShims/CCurl"),
        .target(name: "CLLHTTP", path: "Runtime/CLLHTTP", linkerSettings: llhttp),
        .target(
            name: "CTLSServer",
            path: "Runtime/CTLSServer",
            linkerSettings: [.linkedLibrary("ssl"), .linkedLibrary("crypto")]
        ),
        .target(name: "CConsole", path: "Runtime/CConsole", exclude: ["page"]),
        .target(name: "CWasmtime", path: "Runtime/CWasmtime", exclude: ["requirements.txt"]),
        .target(name: "Suppression", swiftSettings: strict + optimised),
        .target(
            name: "Storage",
            dependencies: ["Suppression", "CLMDB"],
            swiftSettings: strict
        ),
        .testTarget(
            name: "StorageTests",
            dependencies: ["Storage", "Suppression", "CLMDB"],
            swiftSettings: strict
        ),
        .target(name: "Cluster", dependencies: ["Suppression"], swiftSettings: strict),
        .target(
            name: "Address",
            dependencies: ["Suppression", "CUnicode", "CDigest"],
            swiftSettings: strict
        ),
        .testTarget(
            name: "AddressTests",
            dependencies: [
                "Address", "Suppression", .product(name: "Crypto", package: "swift-crypto"),
            ],
            swiftSettings: strict
        ),
        .target(
            name: "CCipher",
            dependencies: [.product(name: "Crypto", package: "swift-crypto")],
            path: "Sources/CShims/CCipher"
        ),
        .target(
            name: "Cipher",
            dependencies: ["CCipher", .product(name: "Crypto", package: "swift-crypto")],
            swiftSettings: strict
        ),
        .testTarget(
            name: "CipherTests",
            dependencies: [
                "Cipher", "Suppression", .product(name: "Crypto", package: "swift-crypto"),
            ],
            swiftSettings: strict
        ),
        .target(
            name: "Token",
            dependencies: [
                "CCertificate", "Cipher", "CZlib", "Suppression",
                .product(name: "Crypto", package: "swift-crypto"),
            ],
            swiftSettings: strict
        ),
        .testTarget(
            name: "TokenTests",
            dependencies: ["Token", "Suppression"],
            swiftSettings: strict
        ),
        .target(name: "FunctionKit", dependencies: ["Suppression"], swiftSettings: strict),
        .testTarget(
            name: "FunctionKitTests",
            dependencies: ["FunctionKit", "Suppression"],
            swiftSettings: strict
        ),
        .target(
            name: "UnsubscribeFunction",
            dependencies: ["FunctionKit", "Suppression"],
            path: "Functions/unsubscribe/Sources",
            swiftSettings: strict
        ),
        .target(
            name: "PreferencesFunction",
            dependencies: ["FunctionKit", "Suppression"],
            path: "Functions/preferences/Sources",
            swiftSettings: strict
        ),
        .target(
            name: "CheckFunction",
            dependencies: ["FunctionKit", "Suppression"],
            path: "Functions/check/Sources",
            swiftSettings: strict
        ),
        .target(
            name: "CapFunction",
            dependencies: ["FunctionKit", "Suppression"],
            path: "Functions/cap/Sources",
            swiftSettings: strict
        ),
        .target(
            name: "WebhookFunction",
            dependencies: ["FunctionKit", "Suppression"],
            path: "Functions/webhook/Sources",
            swiftSettings: strict
        ),
        .testTarget(
            name: "FunctionTests",
            dependencies: [
                "CapFunction", "CheckFunction", "FunctionKit", "PreferencesFunction", "Suppression",
                "UnsubscribeFunction", "WebhookFunction",
            ],
            swiftSettings: strict
        ),
        .target(name: "Disk", swiftSettings: strict),
        .target(name: "ChildProcess", path: "Runtime/ChildProcess", swiftSettings: strict),
        .target(
            name: "FunctionHost",
            dependencies: [
                "Address", "ChildProcess", "CWasmtime", "Disk", "FunctionKit", "Suppression",
                .product(name: "Crypto", package: "swift-crypto"),
            ],
            path: "Runtime/FunctionHost",
            swiftSettings: strict
        ),
        .testTarget(
            name: "FunctionHostTests",
            dependencies: [
                "CheckFunction", "CWasmtime", "FunctionHost", "FunctionKit",
                "PreferencesFunction", "quell", "Suppression", "UnsubscribeFunction",
            ],
            swiftSettings: strict
        ),
        .target(
            name: "MarkShelf",
            dependencies: ["Cluster", "Suppression"],
            path: "Tests/Shelf",
            swiftSettings: strict
        ),
        .testTarget(
            name: "ClusterTests",
            dependencies: ["Cluster", "MarkShelf", "Suppression"],
            swiftSettings: strict
        ),
        .testTarget(
            name: "CrowdTests",
            dependencies: ["Cluster", "Suppression"],
            path: "Tests/Crowd",
            exclude: ["Entry"],
            swiftSettings: strict
        ),
        .testTarget(
            name: "SimulatorTests",
            dependencies: ["Cluster", "Suppression"],
            path: "Tests/Simulator",
            exclude: ["Seeds.txt"],
            swiftSettings: strict
        ),
        .testTarget(
            name: "TranscriptTests",
            dependencies: ["Cluster", "MarkShelf", "Suppression"],
            path: "Tests/Transcripts",
            exclude: ["Stories"],
            swiftSettings: strict
        ),
        .target(
            name: "Wire",
            dependencies: ["Suppression"],
            swiftSettings: strict
        ),
        .target(
            name: "Lists",
            dependencies: ["Suppression", "Wire", "CZlib", "FunctionKit"],
            swiftSettings: strict
        ),
        .testTarget(
            name: "ListsTests",
            dependencies: ["CZlib", "Lists", "Suppression", "Wire"],
            swiftSettings: strict
        ),
        .target(
            name: "Unpack",
            dependencies: ["CUnpack", .product(name: "Crypto", package: "swift-crypto")],
            swiftSettings: strict
        ),
        .target(
            name: "Mail",
            dependencies: ["CGMime", "FunctionKit", "Suppression"],
            swiftSettings: strict
        ),
        .testTarget(
            name: "MailTests",
            dependencies: ["Mail", "Suppression"],
            swiftSettings: strict
        ),
        .target(name: "Milter", dependencies: ["Suppression", "Wire"], swiftSettings: strict),
        .target(
            name: "EventLoop",
            dependencies: ["CUV"],
            path: "Runtime/EventLoop",
            swiftSettings: strict
        ),
        .target(
            name: "Servers",
            dependencies: [
                "Cipher", "EventLoop", "Milter", "Wire", "Suppression", "CLLHTTP", "CTLSServer",
                .product(name: "Crypto", package: "swift-crypto"),
            ],
            path: "Runtime/Servers",
            swiftSettings: strict
        ),
        .target(
            name: "Client",
            dependencies: ["Address", "Lists", "Suppression", "Wire", "CLLHTTP", "CTLS"],
            swiftSettings: strict
        ),
        .target(name: "QuellClient", dependencies: ["Client"], swiftSettings: strict),
        .executableTarget(
            name: "worker",
            dependencies: ["QuellClient"],
            path: "Clients/Swift",
            swiftSettings: strict
        ),
        .target(
            name: "CommandSupport",
            dependencies: ["Client", "Disk", "Unpack", "Wire"],
            swiftSettings: strict
        ),
        .target(
            name: "BulkLists",
            dependencies: ["Client", "CommandSupport"],
            swiftSettings: strict
        ),
        .target(
            name: "Forwarding",
            dependencies: [
                "CKafka", "Client", "CommandSupport", "FunctionHost", "FunctionKit", "Token",
                "CCurl", "Cluster", "Suppression", "Wire",
            ],
            swiftSettings: strict
        ),
        .target(
            name: "SettingsFile",
            dependencies: [
                "Address", "Client", "Cluster", "CommandSupport", "NodeAPI", "NodeCatalog",
                "NodeConfig", "Suppression", "Wire", "Yams",
            ],
            swiftSettings: strict
        ),
        .executableTarget(
            name: "quell",
            dependencies: [
                "Backups", "BulkLists", "CCommit", "ChildProcess", "Client", "CommandSupport",
                "Forwarding", "FunctionProjects", "InboundMail", "Node", "NodeCatalog",
                "NodeConfig", "RecipientPages", "SettingsFile", "Suppression", "Token",
                "CPortable", "Disk", pinnedOnly,
                .product(name: "ArgumentParser", package: "swift-argument-parser"),
            ],
            swiftSettings: strict
        ),
        .target(
            name: "NodeConfig",
            dependencies: [
                "Cluster", "EventLoop", "Milter", "Servers", "Storage", "Token", "Wire", "Yams",
                .product(name: "Logging", package: "swift-log"),
            ],
            path: "Runtime/NodeConfig",
            swiftSettings: strict
        ),
        .target(
            name: "NodeAPI",
            dependencies: [
                "Cluster", "FunctionKit", "NodeConfig", "Servers", "Suppression", "Token", "Wire",
            ],
            path: "Runtime/NodeAPI",
            swiftSettings: strict
        ),
        .target(
            name: "NodeCatalog",
            dependencies: [
                "Address", "Cluster", "FunctionHost", "NodeAPI", "NodeConfig", "Servers", "Storage",
                "Suppression", "Token", "Wire", "Disk",
            ],
            path: "Runtime/NodeCatalog",
            swiftSettings: strict
        ),
        .target(
            name: "FunctionProjects",
            dependencies: [
                "Address", "CommandSupport", "FunctionHost", "FunctionKit", "Lists", "NodeConfig",
                "Suppression", "Token", "Wire", "Yams",
            ],
            path: "Runtime/FunctionProjects",
            swiftSettings: strict
        ),
        .target(
            name: "Backups",
            dependencies: [
                "ChildProcess", "Cluster", "EventLoop", "FunctionHost", "NodeCatalog", "NodeConfig",
                "Storage", "Suppression", "Token", "Wire", "Disk",
            ],
            path: "Runtime/Backups",
            swiftSettings: strict
        ),
        .target(
            name: "AdminAPI",
            dependencies: [
                "Address", "Backups", "CConsole", "Cluster", "EventLoop", "FunctionHost",
                "FunctionKit", "NodeAPI", "NodeCatalog", "NodeConfig", "Servers", "Storage",
                "Suppression", "Token", "Wire",
            ],
            path: "Runtime/AdminAPI",
            swiftSettings: strict
        ),
        .target(
            name: "NodeShared",
            dependencies: [
                "Backups", "Cluster", "EventLoop", "FunctionHost", "FunctionKit", "Mail", "NodeAPI",
                "NodeCatalog", "Servers", "Storage", "Suppression", "Wire",
            ],
            path: "Runtime/NodeShared",
            swiftSettings: strict
        ),
        .target(
            name: "RecipientPages",
            dependencies: [
                "Cluster", "FunctionKit", "NodeAPI", "NodeCatalog", "Suppression", "Wire",
            ],
            path: "Runtime/RecipientPages",
            swiftSettings: strict
        ),
        .target(
            name: "WorkerCore",
            dependencies: [
                "Address", "CheckFunction", "Cluster", "EventLoop", "FunctionHost", "FunctionKit",
                "Milter", "NodeAPI", "NodeCatalog", "NodeConfig", "NodeShared",
                "PreferencesFunction", "RecipientPages", "Servers", "Storage", "Suppression",
                "Token", "UnsubscribeFunction", "Wire",
            ],
            path: "Runtime/WorkerCore",
            swiftSettings: strict
        ),
        .target(
            name: "Records",
            dependencies: [
                "Address", "Cluster", "EventLoop", "FunctionKit", "NodeAPI", "NodeCatalog",
                "NodeConfig", "NodeShared", "PreferencesFunction", "RecipientPages", "Servers",
                "Storage", "Suppression", "Token", "Wire", "WorkerCore",
            ],
            path: "Runtime/Records",
            swiftSettings: strict
        ),
        .target(
            name: "Imports",
            dependencies: [
                "Address", "Cluster", "EventLoop", "Lists", "NodeAPI", "NodeCatalog", "NodeShared",
                "Records", "Servers", "Storage", "Suppression", "Wire", "WorkerCore",
            ],
            path: "Runtime/Imports",
            swiftSettings: strict
        ),
        .target(
            name: "ChangeFeed",
            dependencies: [
                "Cluster", "EventLoop", "FunctionHost", "NodeAPI", "NodeCatalog", "NodeConfig",
                "NodeShared", "Records", "Servers", "Storage", "Suppression", "Wire", "WorkerCore",
            ],
            path: "Runtime/ChangeFeed",
            swiftSettings: strict
        ),
        .target(
            name: "FunctionRoutes",
            dependencies: [
                "Address", "Cluster", "FunctionHost", "FunctionKit", "Lists", "NodeAPI",
                "NodeCatalog", "NodeConfig", "NodeShared", "Records", "Servers", "Storage",
                "Suppression", "Token", "Wire", "WorkerCore",
            ],
            path: "Runtime/FunctionRoutes",
            swiftSettings: strict
        ),
        .target(
            name: "InboundMail",
            dependencies: [
                "ChildProcess", "Cluster", "Disk", "EventLoop", "Mail", "NodeAPI", "NodeCatalog",
                "NodeConfig", "NodeShared", "Servers", "Suppression", "Token", "Wire", "WorkerCore",
            ],
            path: "Runtime/InboundMail",
            swiftSettings: strict
        ),
        .target(
            name: "Serving",
            dependencies: [
                "Address", "ChangeFeed", "Cluster", "EventLoop", "FunctionHost", "FunctionRoutes",
                "Imports", "InboundMail", "NodeAPI", "NodeCatalog", "NodeConfig", "NodeShared",
                "Records", "Servers", "Storage", "Suppression", "Token", "Wire", "WorkerCore",
            ],
            path: "Runtime/Serving",
            swiftSettings: strict
        ),
        .target(
            name: "Node",
            dependencies: [
                "Address", "AdminAPI", "Backups", "Cluster", "Disk", "EventLoop", "FunctionHost",
                "FunctionKit", "InboundMail", "NodeAPI", "NodeCatalog", "NodeConfig", "NodeShared",
                "Servers", "Serving", "Storage", "Suppression", "Token", "Wire", "WorkerCore",
            ],
            path: "Runtime/Node",
            swiftSettings: strict
        ),
        .testTarget(
            name: "AdminAPITests",
            dependencies: [
                "AdminAPI", "Backups", "Cluster", "EventLoop", "FunctionHost", "NodeAPI",
                "NodeCatalog", "NodeConfig", "Servers", "Storage", "Suppression", "Token", "Wire",
            ],
            swiftSettings: strict
        ),
        .testTarget(
            name: "ServingTests",
            dependencies: [
                "Cluster", "EventLoop", "FunctionHost", "FunctionKit", "Imports", "Lists",
                "NodeAPI", "NodeCatalog", "NodeConfig", "NodeShared", "Servers", "Serving",
                "Storage", "Suppression", "Token", "Wire", "WorkerCore", "ChangeFeed",
            ],
            swiftSettings: strict
        ),
        .testTarget(
            name: "NodeTests",
            dependencies: [
                "AdminAPI", "Backups", "ChangeFeed", "Cluster", "EventLoop", "FunctionHost",
                "FunctionKit", "FunctionProjects", "Node", "NodeAPI", "NodeCatalog", "NodeConfig",
                "NodeShared", "Servers", "Storage", "Suppression", "Token", "Wire", "WorkerCore",
            ],
            swiftSettings: strict
        ),
        .testTarget(
            name: "ClientTests",
            dependencies: ["Client", "QuellClient", "Suppression", "Wire"],
            swiftSettings: strict
        ),
        .testTarget(
            name: "EventLoopTests",
            dependencies: ["EventLoop"],
            swiftSettings: strict
        ),
        .testTarget(
            name: "ServersTests",
            dependencies: ["Servers", "EventLoop", "Suppression", "Wire"],
            swiftSettings: strict
        ),
        .testTarget(
            name: "SuppressionTests",
            dependencies: ["Suppression"],
            swiftSettings: strict
        ),
        .testTarget(
            name: "WireTests",
            dependencies: ["Suppression", "Wire"],
            swiftSettings: strict
        ),
        .testTarget(
            name: "QuellTests",
            dependencies: [
                "Client", "CommandSupport", "Forwarding", "quell",
                .product(name: "ArgumentParser", package: "swift-argument-parser"),
            ],
            swiftSettings: strict
        ),
        .testTarget(
            name: "FuzzTests",
            dependencies: [
                "Address", "Cluster", "FunctionHost", "FunctionKit", "Lists", "Mail", "Servers",
                "Storage", "Suppression", "Token", "Unpack", "WebhookFunction", "Wire", "Milter",
            ],
            path: "Tests/Fuzz",
            exclude: ["Entry", "Seeds"],
            swiftSettings: strict
        ),
        .testTarget(name: "TidyTests", swiftSettings: strict),
    ]
)

// SwiftPM recompiles a module only when a direct dependency has changed. Optimised code also
// contains the layout of types from indirect dependencies, and would keep an outdated layout.
// So each module also depends directly on all that it reaches.
do {
    func names(usedBy target: Target) -> [String] {
        target.dependencies.compactMap { dependency in
            guard case .byNameItem(let name, _) = dependency else { return nil }
            return name
        }
    }
    let targets: [Target] = package.targets
    for target in targets where !target.isTest {
        var unvisited: [String] = names(usedBy: target)
        var reached: Set<String> = Set(unvisited)
        while let next = unvisited.popLast() {
            let indirect: [String] = targets.filter { $0.name == next }.flatMap(names)
            for name in indirect where reached.insert(name).inserted {
                target.dependencies.append(.byName(name: name))
                unvisited.append(name)
            }
        }
    }
}
