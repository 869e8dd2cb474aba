# Receives Amazon SES events from an EventBridge API destination, at /f/ses-events/.
name: ses-events
version: 1.0.0
kind: http
callers:
  - proof: header          # the connection's API key: a Quell key with the scope `webhook`
    header: X-Quell-Key
routes:
  - path: /f/ses-events/*
    methods: [POST]
capabilities: {stage: [suppress]}
smoke:
  - request: fixtures/bounce.http
    expect: fixtures/bounce.txt
  - request: fixtures/complaint.http   # arrives days late, so a deploy notices a lost time
    expect: fixtures/complaint.txt
  - request: fixtures/unsubscribe.http
    expect: fixtures/unsubscribe.txt
  - request: fixtures/delivery.http
    expect: fixtures/delivery.txt
build:
  entry: src/index.ts
