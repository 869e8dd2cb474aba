# Keeps the previous system's links working: /unsubscribe?e=ADDRESS&s=SIGNATURE.
name: old-links
version: 1.0.0
kind: http
callers:
  - proof: function        # only an admin can activate the first version that has these lines
    tenant: demo
secrets: [OLD_LINK_KEY]
routes:
  - path: /unsubscribe     # after `quell fn prefix add /unsubscribe`
capabilities: {stage: [suppress]}
smoke:
  - request: fixtures/page.http
  - request: fixtures/one-click.http
    expect: fixtures/one-click.txt
  - request: fixtures/forged.http
    expect: fixtures/forged.txt
build:
  entry: src/index.ts
