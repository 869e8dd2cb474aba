# Stores the complaints of a provider that sends a JSON Web Token. Send them to /f/jwt-webhook/.
name: jwt-webhook
version: 1.0.0
kind: http
callers:
  - proof: function        # only an admin can activate the first version that has these lines
    tenant: demo
headers: [Authorization]
variables:                 # these fit the fixtures; deploy with --var NAME=VALUE for your provider
  PUBLIC_KEY: I6GhQJ2Tdnfwx_xNVlOX1hbOlrvy7BiPQhtp7lDf6Fk   # `x` of its JSON Web Key
  ISSUER: provider.example
  AUDIENCE: demo
required_variables: [PUBLIC_KEY, ISSUER, AUDIENCE]
routes:
  - path: /f/jwt-webhook/*
    methods: [POST]
capabilities: {stage: [suppress]}
smoke:
  - request: fixtures/complaint.http
    expect: fixtures/complaint.txt
  - request: fixtures/forged.http
    expect: fixtures/forged.txt
  - request: fixtures/expired.http
    expect: fixtures/expired.txt
build:
  entry: src/index.ts
