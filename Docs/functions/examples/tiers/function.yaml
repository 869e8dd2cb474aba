name: tiers
version: 1.0.0
kind: check
classes: [marketing, transactional]
sees: [address]
tables:
  - name: blocked
    file: blocked.txt
    keys: address
  - name: tiers
    file: tiers.csv
    keys: domain
    value: tier
smoke:
  - request: fixtures/blocked.http
    expect: fixtures/blocked.txt
