# At most three marketing messages to a person in 24 hours.
name: cap
version: 1.1.0
abi: 1
kind: check
classes: [marketing, transactional]
isolation: reset
state:
  lifetime: 24h              # how long a message counts: 1m to 35d
limits:
  artifact_bytes: 8192
  memory_pages: 1
  stack_bytes: 8192
  deadline_ms: 2
  request_bytes: 17408
  response_bytes: 16384
failure:
  policy: closed
smoke:
  - request: fixtures/marketing.http
    expect: fixtures/marketing.txt
build:
  sources: Sources
