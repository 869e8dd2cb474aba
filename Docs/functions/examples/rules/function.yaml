name: addresses
version: 1.0.0
kind: check
classes: [marketing]
sees: [address, names]
smoke:
  - request: fixtures/role.http
    expect: fixtures/deny.txt
