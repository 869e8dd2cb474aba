# Tells a CRM about opt-outs in its own format. Run it with `quell forward --function crm`.
name: crm
version: 1.0.0
kind: forward
secrets: [CRM_TOKEN]
smoke:
  - request: fixtures/opt-out.json
    expect: fixtures/opt-out.txt
build:
  entry: src/index.ts
