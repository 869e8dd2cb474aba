name: crm
version: 1.0.0
kind: forward
secrets: [CRM_TOKEN]
smoke:
  - request: fixtures/opt-out.json
    expect: fixtures/opt-out.txt
