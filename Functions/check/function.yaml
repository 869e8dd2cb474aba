# A last word on messages that the node would allow. Kind `check`: it may turn allow into deny and
# nothing else, and every failure ends in deny.
name: check
version: 1.0.0
abi: 1
kind: check
classes: [marketing]       # other mail skips the rule, so a bug cannot delay it
isolation: reset           # the host puts its memory back before each call
limits:
  artifact_bytes: 8192
  memory_pages: 1
  stack_bytes: 8192
  deadline_ms: 2
  request_bytes: 17408
  response_bytes: 16384
  host_calls: 0
  staged_effects: 0
  log_bytes: 0
failure:
  policy: closed
smoke:
  - request: fixtures/marketing.http
build:
  sources: Sources
