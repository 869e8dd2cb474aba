# A preference page with your own logo, styles and words.
name: preferences
version: 1.0.0
kind: preferences
limits:
  response_bytes: 133120   # 128 KiB of HTML, with its styles and images
  deadline_ms: 20
smoke:
  - request: fixtures/page.http
  - request: fixtures/topics.http
  - request: fixtures/pause.http
  - request: fixtures/late.http
build:
  entry: src/index.ts
