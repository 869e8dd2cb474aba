# The page behind every link. Kind `unsubscribe`: the host guards the opt-out before this runs, and
# whatever happens in here ends in the built-in of the same source.
name: unsubscribe
version: 1.0.0
abi: 1
kind: unsubscribe
isolation: strict          # a fresh instance for each request
limits:
  artifact_bytes: 81920
  memory_pages: 1
  stack_bytes: 8192
  deadline_ms: 5
  request_bytes: 17408
  response_bytes: 16384
  host_calls: 0
  staged_effects: 8
  log_bytes: 0
routes:
  - path: /u/{token}
    methods: [GET, HEAD, POST, OPTIONS]
capabilities:
  stage: [suppress]
failure:
  policy: built-in
smoke:
  - request: fixtures/page.http
  - request: fixtures/one-click.http
build:
  sources: Sources
