name: hello
version: 1.0.0
kind: http
build:
  wasm: hello.wasm
smoke:
  - request: fixtures/ada.http
