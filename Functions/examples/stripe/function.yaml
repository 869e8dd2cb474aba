# Stops marketing mail to a customer who is deleted in Stripe. Send the events to /f/stripe/.
name: stripe
version: 1.0.0
kind: http
callers:
  - proof: function        # only an admin can activate the first version that has these lines
    tenant: demo
secrets: [STRIPE_WEBHOOK_SECRET]
headers: [Stripe-Signature]
routes:
  - path: /f/stripe/*
    methods: [POST]
capabilities: {stage: [suppress]}
limits: {request_bytes: 131072}
smoke:
  - request: fixtures/deleted.http
    expect: fixtures/deleted.txt
  - request: fixtures/forged.http
    expect: fixtures/forged.txt
build:
  entry: src/index.ts
