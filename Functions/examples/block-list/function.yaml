# A platform's block list. It has no `tenant`, so it applies to all tenants.
name: block-list
version: 1.0.0
kind: check
classes: [marketing]       # other mail skips the rule
sees: [address]            # only an admin can activate the first version that has this line
reasons: [blocked_address, blocked_domain]
tables:
  - name: addresses
    file: lists/addresses.csv    # github-workflow.yml replaces it every day
    keys: address
  - name: domains
    file: lists/domains.txt
    keys: domain
  - name: additions
    file: lists/additions.txt    # your own addresses, which no download replaces
    keys: address
  - name: exceptions
    file: lists/exceptions.txt   # your own corrections to a downloaded list of domains
    keys: domain
    min_keys: 0
smoke:
  - request: fixtures/person.http
    expect: fixtures/person.txt
  - request: fixtures/added.http   # a first `--compare` needs a denial with `expect`
    expect: fixtures/added.txt
  # Put an entry of your own lists into each of these, so that a deploy compares both denials.
  # Fixtures are deployed as plain text, so do not use a real person's address. They have no
  # `expect`, because a download may drop the entry.
  - request: fixtures/blocked-address.http
  - request: fixtures/blocked-domain.http
build:
  entry: src/index.ts
