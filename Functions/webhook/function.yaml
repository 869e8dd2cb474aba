# What an e-mail service reports of the mail it sent: bounces, complaints, unsubscriptions, in the
# words of seven services. To copy and extend: Sources/Event.swift has the fields, Words.swift the
# names of events. Docs/sending/provider-webhooks.md connects each service.
#
# A function of kind http that may stage is asked only by whoever proves who he is: with an API key
# of scope `suppress`, or as `callers` says. It suppresses at that one's tenant.
name: webhook
version: 2.0.0
abi: 1
kind: http
isolation: strict          # a fresh instance for each request
limits:
  artifact_bytes: 49152
  memory_pages: 96
  stack_bytes: 8192
  deadline_ms: 50
  request_bytes: 1081344   # a body of 1 MiB
  response_bytes: 524288
  host_calls: 4
  staged_effects: 8192     # people that one request may suppress
  log_bytes: 256
routes:
  - path: /f/webhook/*
    methods: [POST]
capabilities:
  stage: [suppress]
  log: true                # names of events that it does not know
callers:                   # besides `Authorization: Bearer KEY`
  - proof: basic           # the key as the password of the URL
  - proof: header
    header: X-Quell-Key    # the key in a header
  - proof: sendgrid
    secret: SENDGRID_PUBLIC_KEY
  - proof: mailgun
    secret: MAILGUN_SIGNING_KEY
  - proof: sns
    secret: SNS_TOPIC
    certificate: SNS_CERTIFICATE
failure:
  policy: last-good
smoke:
  - request: fixtures/events.http
    expect: fixtures/events.txt
  - request: fixtures/one.http
    expect: fixtures/one.txt
  - request: fixtures/cut.http
    expect: fixtures/cut.txt
  - request: fixtures/mailgun.http
    expect: fixtures/mailgun.txt
  - request: fixtures/postmark.http
    expect: fixtures/postmark.txt
  - request: fixtures/brevo.http
    expect: fixtures/brevo.txt
  - request: fixtures/mailjet.http
    expect: fixtures/mailjet.txt
  - request: fixtures/ses.http
    expect: fixtures/ses.txt
  - request: fixtures/sparkpost.http
    expect: fixtures/sparkpost.txt
  - request: fixtures/unknown.http
    expect: fixtures/unknown.txt
build:
  sources: Sources
