name: unsubscribe
version: 1.0.0
kind: unsubscribe
capabilities: {forms: true}
limits: {memory_pages: 2}
smoke:
  - request: fixtures/answer.http
