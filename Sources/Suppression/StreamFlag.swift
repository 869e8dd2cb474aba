// The settings that a stream has on or off. Everything about one follows from its entry here: its
// stored form, admin routes, OpenAPI description, audit entry, key in a settings file and deletion
// by a purge.

#if !hasFeature(Embedded)
    /// A setting of a stream, by its name in routes, JSON, settings files and storage.
    public enum StreamFlag: String, CaseIterable, Sendable {
        case essential

        /// What distinguishes one flag from the others.
        public struct Definition: Sendable {
            /// The admin route: `/v1/` and the name.
            public let path: StaticString
            /// The only class of stream that can have it; nil for both.
            public let streamClass: StreamClass?
            /// Completes the sentence "Set whether".
            public let effect: String
        }

        /// Its entry.
        public var definition: Definition {
            switch self {
            case .essential:
                Definition(
                    path: "/v1/essential",
                    streamClass: .transactional,
                    effect: "a transactional stream continues when a recipient unsubscribes from it"
                )
            }
        }
    }
#endif
