# No marketing mail at night, and at most three messages to a recipient in 24 hours.
name: quiet-hours
version: 1.0.0
kind: check
classes: [marketing]     # other mail skips the rule, so a bug cannot delay it
state:
  lifetime: 24h            # the period over which `atMost` counts
smoke:
  - request: fixtures/noon.http
    expect: fixtures/noon.txt
  - request: fixtures/night.http
    expect: fixtures/night.txt
  - request: fixtures/clocks-change.http
    expect: fixtures/clocks-change.txt
  - request: fixtures/receipt.http
    expect: fixtures/receipt.txt
build:
  entry: src/index.ts
