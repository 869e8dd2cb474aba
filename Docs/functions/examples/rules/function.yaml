name: check
version: 1.0.0
kind: check
sees: [address, names]
smoke:
  - request: fixtures/role.http
    expect: fixtures/deny.txt
