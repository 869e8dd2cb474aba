# Denies marketing mail to role accounts and to a list of domains.
# For up to 10,000 domains, add `isolation: warm` and `limits: {memory_pages: 64}`.
name: role-accounts
version: 1.0.0
kind: check
classes: [marketing]     # other mail skips the rule, so a bug cannot delay it
sees: [address]            # only an admin can activate the first version that has this line
smoke:
  - request: fixtures/person.http
    expect: fixtures/person.txt
  - request: fixtures/role.http
    expect: fixtures/role.txt
  - request: fixtures/domain.http
    expect: fixtures/domain.txt
build:
  entry: src/index.ts
