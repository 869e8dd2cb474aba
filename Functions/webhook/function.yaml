# Receives bounces, complaints and unsubscribes from ten email providers. To extend a copy, add
# fields to Sources/Event.swift and event names to Sources/Words.swift.
# Docs/sending/provider-webhooks.md explains how to connect each provider.
#
# A function of kind http that may stage is asked only by whoever proves who he is: with an API key
# of scope `suppress`, or as `callers` says. It suppresses at that one's tenant.
name: webhook
version: 3.3.0
abi: 1
kind: http
isolation: strict          # a fresh instance for each request
limits:
  artifact_bytes: 131072
  memory_pages: 256
  stack_bytes: 8192
  deadline_ms: 50          # for each MiB of the body
  request_bytes: 4227072   # a body of 4 MiB
  response_bytes: 524288
  host_calls: 4
  staged_effects: 8192     # people that one request may suppress
  log_bytes: 1024
routes:
  - path: /f/webhook/*
    methods: [POST]
capabilities:
  stage: [suppress]
  log: true                # unknown events and unmapped groups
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
  - proof: svix            # Resend
    secret: RESEND_SIGNING_SECRET
  - proof: postal
    secret: POSTAL_PUBLIC_KEY
  - proof: mandrill
    secret: MANDRILL_WEBHOOK_KEY
failure:
  policy: closed           # the provider retries a request that fails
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
  - request: fixtures/resend.http
    expect: fixtures/resend.txt
  - request: fixtures/postal.http
    expect: fixtures/postal.txt
  - request: fixtures/mandrill.http
    expect: fixtures/mandrill.txt
  - request: fixtures/platform.http
    expect: fixtures/platform.txt
  - request: fixtures/unknown.http
    expect: fixtures/unknown.txt
build:
  sources: Sources
