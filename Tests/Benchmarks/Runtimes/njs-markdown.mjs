// The handler of markdown.mjs for njs.

import marked from "marked.mjs";

// njs lacks these two older names.
String.prototype.trimLeft = String.prototype.trimStart;
String.prototype.trimRight = String.prototype.trimEnd;

function letter(request) {
  request.headersOut["Content-Type"] = "text/html; charset=utf-8";
  request.return(200, marked.parse(JSON.parse(request.requestText)));
}

export default { letter };
