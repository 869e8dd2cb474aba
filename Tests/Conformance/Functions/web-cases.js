// Expressions and their results under the web standards. test_js_tools.py runs them in Quell's
// engine and in Node.
/* global globalThis */

const href = (url, base) => () => new URL(url, base).href;
const thrown = (body) => async () => {
  try {
    await body();
  } catch (error) {
    return error.name;
  }
  return "nothing";
};
const post = (body, type) => new Request(
  "https://a.example/", { method: "POST", body, headers: type ? { "content-type": type } : {} });
const decoded = (bytes, options) => new TextDecoder("utf-8", options).decode(new Uint8Array(bytes));
const BASE = "https://u:p@a.example:8443/b/c/d?q#f";

globalThis.cases = [
  [href("HTTPS://A.Example:443"), "https://a.example/"],
  [href(" http://a.example/ä b/../%2e/c d?ü '#`x "), "http://a.example/c%20d?%C3%BC%20%27#%60x"],
  [href("../../../g/.", BASE), "https://u:p@a.example:8443/g/"],
  [href("?x", BASE), "https://u:p@a.example:8443/b/c/d?x"],
  [href("", BASE), "https://u:p@a.example:8443/b/c/d?q"],
  [href("//b.example", BASE), "https://b.example/"],
  [href("/\\b.example/x", BASE), "https://b.example/x"],
  [href("http:b.example", BASE), "http://b.example/"],
  [href("mailto:ada@example.com?subject=a b"), "mailto:ada@example.com?subject=a%20b"],
  [href("http://[::1]:80/"), "http://[::1]/"],
  [() => new URL("https://a.example@x@b.example\\@c.example/").hostname, "b.example"],
  [() => new URL(BASE).origin, "https://a.example:8443"],
  [thrown(href("/relative")), "TypeError"],
  [thrown(href("http://a.example:65536/")), "TypeError"],
  [thrown(href("http://a b/")), "TypeError"],
  [() => {
    const url = new URL("http://a.example/?a=1&b=2&a=3");
    url.searchParams.set("a", "x y&");
    url.pathname = "p?";
    url.protocol = "https";
    return url.href;
  }, "https://a.example/p%3F?a=x+y%26&b=2"],
  [() => {
    const url = new URL("http://a.example/?a=1");
    const parameters = url.searchParams;
    url.search = "b=2";
    return [...parameters];
  }, [["b", "2"]]],
  [() => [...new URLSearchParams("?a=%zz%41&&b&=c+d&e=%ff%2B=")],
    [["a", "%zzA"], ["b", ""], ["", "c d"], ["e", "\ufffd+="]]],
  [() => String(new URLSearchParams({ "ä": "😀~*" })), "%C3%A4=%F0%9F%98%80%7E*"],
  [() => [...new Headers([["B", " 1 "], ["a", "2"], ["b", "3"]])], [["a", "2"], ["b", "1, 3"]]],
  [() => new Headers().get("constructor"), null],
  [thrown(() => new Headers({ a: "1\r\nb: 2" })), "TypeError"],
  [thrown(() => new Headers({ "a b": "1" })), "TypeError"],
  [() => [...new TextEncoder().encode("ä\ud800😀")], [195, 164, 239, 191, 189, 240, 159, 152, 128]],
  [() => decoded([239, 187, 191, 65, 240, 159, 66, 237, 160, 128]), "A\ufffdB\ufffd\ufffd\ufffd"],
  [() => decoded([]), ""],
  [thrown(() => decoded([192, 128], { fatal: true })), "TypeError"],
  [() => ["", "f", "fo", "foo", "\xff\xfe"].map(btoa), ["", "Zg==", "Zm8=", "Zm9v", "//4="]],
  [() => ["Zg", " Zm8= ", "Zm9vYmFyYmF6"].map(atob), ["f", "fo", "foobarbaz"]],
  [thrown(() => btoa("€")), "InvalidCharacterError"],
  [thrown(() => atob("Z")), "InvalidCharacterError"],
  [() => post('\ufeff{"a":1}').json(), { a: 1 }],
  [async () => (await post(new URLSearchParams("a=1&a=ä")).formData()).getAll("a"), ["1", "ä"]],
  [async () => {
    const form = new FormData();
    form.append('a"', "x\r\n--quell-boundary");
    return [...await post(form).formData()];
  }, [['a"', "x\r\n--quell-boundary"]]],
  [thrown(() => post("a=1", "text/plain").formData()), "TypeError"],
  [thrown(() => post("--x\r\n", "multipart/form-data; boundary=x").formData()), "TypeError"],
  [async () => {
    const response = Response.json([1], { status: 201 }).clone();
    return [response.status, response.headers.get("Content-Type"), await response.text()];
  }, [201, "application/json", "[1]"]],
  [thrown(() => new Response("", { status: 99 })), "RangeError"],
  [thrown(() => new Response("text", { status: 204 })), "TypeError"],
  [() => [BigInt.asUintN(64, -1n), BigInt.asUintN(32, 3n << 31n)].join(),
    "18446744073709551615,2147483648"],
  [() => [-5n < -0.5, -5n > -1e10], [true, true]],
];
