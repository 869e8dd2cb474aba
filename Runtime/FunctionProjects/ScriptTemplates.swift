// What `quell fn new NAME --language ts` (or `js`) writes.
//
//     function.yaml          what the function may do
//     src/index.ts           the handler
//     src/index.test.ts      a test; only for TypeScript, since importing the handler needs esbuild
//     fixtures/              requests that every node runs before the version serves
//     quell.d.ts, tsconfig.json    for editors and `tsc`

package import CommandSupport
import Foundation

/// The files of new TypeScript and JavaScript functions.
package enum ScriptTemplates {
    /// Paths inside the function's folder, and their content.
    package typealias Contents = [(path: String, text: String)]

    /// The folders of Functions/examples.
    package static let examples = [
        "block-list", "branded-preferences", "crm", "jwt-links", "jwt-webhook", "old-links",
        "quiet-hours", "role-accounts", "ses-events", "stripe", "survey",
    ]

    /// A new function; its name decides its kind.
    package static func files(_ name: String, isTyped: Bool) throws(Failure) -> Contents {
        let template =
            switch name {
            case "check": check
            case "unsubscribe", "preferences": page(name)
            default: http(name)
            }
        let entry = isTyped ? "src/index.ts" : "src/index.js"
        let source =
            isTyped
            ? "\(template.imports)import type { Handlers } from \"quell\";\n\n"
                + "const handlers: Handlers = {\n\(template.method)\n};\n\n"
                + "export default handlers;\n"
            : "\(template.imports)/** @type {import(\"quell\").Handlers} */\n"
                + "export default {\n\(template.method)\n};\n"
        let manifest = """
            # What the function is and may do. `quell fn test` checks this file.
            name: \(name)
            version: 0.1.0
            \(template.manifest)
            build:
              entry: \(entry)

            """
        let test: Contents = isTyped ? [("src/index.test.ts", template.test)] : []
        return [("function.yaml", manifest), (entry, source)] + test + template.fixtures
            + (try editorFiles())
    }

    /// A copy of an example; only kinds `http` and `forward` can take another name.
    package static func example(_ example: String, as name: String) throws(Failure) -> Contents {
        let folder = try FunctionKitSources.find().shippedFolder + "examples/" + example
        guard let paths = FileManager.default.subpaths(atPath: folder) else {
            throw Failure(.configuration, "\(folder): cannot be read; install Quell again")
        }
        var files: Contents = []
        for path in paths.sorted() where !path.hasPrefix(".") {
            guard let bytes = FileManager.default.contents(atPath: "\(folder)/\(path)") else {
                continue
            }
            let text = String(decoding: bytes, as: UTF8.self)
                .replacing("\nname: \(example)\n", with: "\nname: \(name)\n")
            files.append((path, text.replacing("/f/\(example)/", with: "/f/\(name)/")))
        }
        return files + (try editorFiles())
    }

    private static func editorFiles() throws(Failure) -> Contents {
        let folder: String = try Bundler.shippedFolder()
        let types = try Files.read(folder + "/quell.d.ts", limitBytes: Toolchain.moduleBytes)
        let configuration = """
            {
              "compilerOptions": {
                "strict": true,
                "noEmit": true,
                "checkJs": true,
                "allowJs": true,
                "target": "es2022",
                "lib": ["es2022"],
                "types": [],
                "module": "esnext",
                "moduleResolution": "bundler",
                "experimentalDecorators": false,
                "skipLibCheck": true,
                "isolatedModules": true,
                "resolveJsonModule": true,
                "allowSyntheticDefaultImports": true
              },
              "include": ["quell.d.ts", "src"]
            }

            """
        return [
            ("quell.d.ts", String(decoding: types, as: UTF8.self)),
            ("tsconfig.json", configuration), (".gitignore", "/.build/\n/node_modules/\n"),
        ]
    }

    /// What differs between the kinds.
    private struct Template {
        let manifest: String
        var imports = ""
        let method: String
        let test: String
        let fixtures: Contents
    }

    private static func http(_ name: String) -> Template {
        Template(
            manifest: """
                kind: http                 # answers requests to /f/\(name)/...
                routes:
                  - path: /f/\(name)/*
                    methods: [GET, HEAD]
                smoke:                     # every node runs these before the version serves
                  - request: fixtures/hello.http
                    expect: fixtures/hello.txt
                """,
            method: #"""
                  async fetch(request, env, ctx) {
                    const name = ctx.path || "whoever you are";
                    return new Response(`Hello, ${name}!\n`);
                  },
                """#,
            test: #"""
                import { assert, context, test } from "quell:test";
                import handlers from "./index";

                test("greets a caller without a name", async () => {
                  const response = await handlers.fetch!(new Request("/"), {}, context());
                  assert.match(await response.text(), /whoever you are/);
                });

                """#,
            fixtures: [
                ("fixtures/hello.http", "GET /f/\(name)/Ada\n"),
                ("fixtures/hello.txt", "200 text/plain; charset=utf-8\n\nHello, Ada!\n"),
            ]
        )
    }

    private static var check: Template {
        Template(
            manifest: """
                kind: check                # can deny messages that Quell would allow
                classes: [marketing]       # other mail skips the rule, so a bug cannot delay it
                smoke:                     # every node runs these before the version serves
                  - request: fixtures/marketing.http
                    expect: fixtures/marketing.txt
                  - request: fixtures/retired.http    # add a fixture for each new decision
                    expect: fixtures/retired.txt
                """,
            method: """
                  check(message, ctx) {
                    if (message.topic === "retired") return "deny";
                    return "allow";
                  },
                """,
            test: """
                import { assert, context, message, test } from "quell:test";
                import handlers from "./index";

                test("denies the retired topic", () => {
                  assert.equal(handlers.check!(message({ topic: "retired" }), context()), "deny");
                });

                """,
            fixtures: [
                ("fixtures/marketing.http", "GET /v1/check?stream=marketing\n"),
                ("fixtures/marketing.txt", "allow\n"),
                ("fixtures/retired.http", "GET /v1/check?stream=marketing&topic=retired\n"),
                ("fixtures/retired.txt", "deny\n"),
            ]
        )
    }

    // Both have the buttons of the built-in page.
    private static let unsubscribeForms: String = """
            const stopAll = html`<form method="post">
              <input type="hidden" name="confirm" value="1">
              <button name="scope" value="all">Stop all mail from ${link.tenant}</button>
            </form>`;
            if (["confirmed", "confirmed-all", "chosen"].includes(link.outcome)) {
              return new Response(html`<!doctype html>
                <title>Unsubscribed</title>
                <p>You are unsubscribed.</p>
                ${link.outcome === "confirmed" && stopAll}
                <form method="post">
                  <button name="undo" value="${link.undoToken}">Undo</button>
                </form>`);
            }
            const list = link.topicTitle ?? link.streamTitle ?? link.tenant;
            return new Response(html`<!doctype html>
              <title>Unsubscribe</title>
              ${link.outcome === "undone" && html`<p>Your unsubscribe was undone.</p>`}
              ${link.outcome === "undo-refused" && html`<p>It is too late to undo.</p>`}
              <form method="post">
                <button name="confirm" value="1">Unsubscribe from ${list}</button>
              </form>
              ${stopAll}`);
        """
    private static let preferenceForms: String = """
            if (["confirmed", "confirmed-all", "chosen"].includes(link.outcome)) {
              return new Response(html`<!doctype html>
                <title>Preferences</title>
                <p>Your choice is saved.</p>
                <form method="post">
                  <button name="undo" value="${link.undoToken}">Undo</button>
                </form>`);
            }
            const { choices, canPause } = link.state;
            return new Response(html`<!doctype html>
              <title>Preferences</title>
              ${link.outcome === "undone" && html`<p>Your choice was undone.</p>`}
              ${link.outcome === "undo-refused" && html`<p>It is too late to undo.</p>`}
              <form method="post">
                ${choices.map(({ id, title }) =>
                  html`<label><input type="checkbox" name="topic" value="${id}"> ${title}</label>`)}
                ${choices.length > 0
                  && html`<button name="choice" value="topics">Stop these topics</button>`}
                ${canPause && html`<button name="choice" value="pause">Pause for 30 days</button>`}
                <button name="choice" value="all">Unsubscribe from ${link.tenant}</button>
              </form>`);
        """

    private static func page(_ kind: String) -> Template {
        Template(
            manifest: """
                kind: \(kind)
                limits:
                  response_bytes: 133120   # 128 KiB of HTML, with its styles and images
                  staged_effects: 8
                capabilities:
                  stage: [suppress]
                smoke:                     # every node runs these before the version serves
                  - request: fixtures/page.http
                """,
            imports: "import { html } from \"quell\";\n",
            method: """
                  async fetch(request, env, { link }) {
                    if (link.outcome === "bad-token") {
                      return new Response(html`<p>This link is not valid.</p>`, { status: 404 });
                    }
                    if (link.outcome === "one-click") return new Response("You are unsubscribed.");
                \(kind == "preferences" ? preferenceForms : unsubscribeForms)
                  },
                """,
            test: """
                import { assert, context, test } from "quell:test";
                import handlers from "./index";

                test("escapes the sender's name", async () => {
                  const ctx = context({ link: { tenant: "Tom & Jo" } });
                  const response = await handlers.fetch!(new Request("/u/"), {}, ctx);
                  assert.match(await response.text(), /Tom &amp; Jo/);
                });

                """,
            fixtures: [("fixtures/page.http", "GET /u/TOKEN\n")]
        )
    }
}
