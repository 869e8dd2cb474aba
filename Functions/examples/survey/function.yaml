# An unsubscribe page that asks why the recipient leaves, and stores the answer with the opt-out.
name: unsubscribe
version: 1.0.0
kind: unsubscribe
capabilities:
  forms: true              # the page has its own form, and attaches feedback
smoke:
  - request: fixtures/page.http
  - request: fixtures/answer.http
  - request: fixtures/all-mail.http
  - request: fixtures/broken.http
build:
  entry: src/index.ts
