"""Writes the routes of the manual's two API pages from the listeners' OpenAPI descriptions.

Fields are nested lists, because a table of them would be wider than a window. An object that
several places use stands once, under "Objects". The admin page links to the public page for the
fields and objects that the two listeners share.
"""

import re
import textwrap
from collections import Counter
from collections.abc import Iterator
from typing import Any

Json = dict[str, Any]
SCHEMAS = "#/components/schemas/"
# A body whose schema has one of these keys has fields.
FIELD_KEYS = ("$ref", "anyOf", "x-line")


def operations(description: Json) -> Iterator[tuple[str, str, Json]]:
    """The method, path and description of each operation, except for HEAD and OPTIONS."""
    for path, item in description["paths"].items():
        for method, operation in item.items():
            if method not in ("parameters", "head", "options"):
                yield method.upper(), path, operation


def references(part: object) -> Iterator[str]:
    """The name of each schema that a part of a description refers to directly."""
    if isinstance(part, dict):
        if str(part.get("$ref")).startswith(SCHEMAS):
            yield part["$ref"].removeprefix(SCHEMAS)
        part = list(part.values())
    if isinstance(part, list):
        for one in part:
            yield from references(one)


def forms(schema: Json) -> list[Json]:
    """The alternatives of a schema, with null last."""
    if "anyOf" not in schema:
        return [schema]
    found = [form for one in schema["anyOf"] for form in forms(one)]
    return sorted(found, key=lambda form: form.get("type") == "null")


def route(method: str, path: str) -> str:
    """A route as the manual writes it, such as `GET /u/TOKEN`."""
    return f"{method} " + re.sub(r"\{(\w+)\}", lambda part: part[1].upper(), path)


def wrapped(text: str, first: str = "") -> str:
    """One paragraph or list item, which begins with `first`."""
    return textwrap.fill(
        text, 120, initial_indent=first, subsequent_indent=" " * len(first),
        break_long_words=False, break_on_hyphens=False) + "\n"


class ApiPage:
    """The generated part of one listener's page. `public` must have written its `text` before."""

    def __init__(self, description: Json, public: "ApiPage | None" = None) -> None:
        self.description, self.public = description, public
        self.schemas: Json = description["components"]["schemas"]
        self.operations = {
            route(method, path): one for method, path, one in operations(description)}
        shown = [[one.get("requestBody"), one["responses"].get("200")]
                 for one in self.operations.values()]
        uses = Counter(references([shown, self.schemas]))
        self.shared = {name for name, count in uses.items()
                       if count > 1 and "properties" in self.schemas[name]}
        self.linked: set[str] = set()

    def text(self) -> str:
        """All routes by tag, and then the objects that they link to."""
        parts = []
        for tag in self.description["tags"]:
            parts += [f"## {tag['name']}\n", wrapped(tag["description"])]
            for name, operation in self.operations.items():
                if operation["tags"] == [tag["name"]]:
                    parts += self.operation(name, operation)
        objects: dict[str, str] = {}
        while waiting := self.linked - objects.keys():
            objects |= {name: self.fields(self.schemas[name]) for name in waiting}
        parts.append("## Objects\n")
        for name in sorted(objects):
            parts += [f"### {name} object\n", objects[name]]
        return "\n".join(parts)

    def operation(self, name: str, operation: Json) -> list[str]:
        """The paragraphs about one route."""
        credential = f"**Credential:** {operation['x-access']}."
        for role in operation.get("x-admin-roles", []):
            credential += f" An admin key with the role `{role}` is accepted too."
        parts = [f"### `{name}`\n", wrapped(operation["summary"]), wrapped(credential)]
        parameters = operation.get("parameters", [])
        twin = self.public.operations.get(name) if self.public else None
        if twin and twin["operationId"] == operation["operationId"]:
            anchor = re.sub(r"[^\w-]", "", name.lower().replace(" ", "-"))
            own = [one for one in parameters if one not in twin.get("parameters", [])]
            parts.append(f"This route works [as on the public listener](http.md#{anchor}).\n")
            return parts + self.parameters("Further parameters", own)
        if "description" in operation:
            parts.append(wrapped(operation["description"]))
        parts += self.parameters("Parameters", parameters)
        parts += self.body("Request", operation.get("requestBody", {}))
        parts += self.body("Response", operation["responses"].get("200", {}))
        return parts + [wrapped(f"**Status {status}:** {one['description']}")
                        for status, one in operation["responses"].items()
                        if status.isdigit() and status != "200" and "description" in one]

    def parameters(self, title: str, parameters: list[Json]) -> list[str]:
        """The list of query parameters and headers."""
        items = "".join(
            self.item(one["name"], one["schema"], one["description"], "", *(
                ["header"] * (one["in"] == "header") + ["required"] * one.get("required", False)))
            for one in parameters)
        return [f"**{title}:**\n", items] if items else []

    def body(self, title: str, body: Json) -> list[str]:
        """The fields of a request or response, or only its media types if it has none."""
        content = body.get("content", {})
        types = ", ".join(f"`{name}`" for name in content if name != "*/*")
        label = title + (f" ({types})" if types != "`application/json`" else "")
        schema = next(iter(content.values()), {}).get("schema", {})
        if not any(key in schema for key in FIELD_KEYS):
            return [wrapped(f"**{title}:** {types}.")] if types else []
        if "x-line" in schema:
            label, schema = label + ", on each line", schema["x-line"]
        parts = []
        for number, form in enumerate(schema.get("anyOf", [schema])):
            lead = "**Or:**" if number else f"**{label}:**"
            fields = self.nested(form, "", is_request=title == "Request")
            parts += [wrapped(lead), fields] if fields else [wrapped(f"{lead} {self.type(form)}.")]
        return parts

    def fields(self, schema: Json, indent: str = "", is_request: bool = False) -> str:
        """The list of an object's fields. A request's fields say which are required."""
        text = ""
        for name, field in schema["properties"].items():
            is_required = name in schema["required"]
            notes = ["required"] * is_required if is_request else ["optional"] * (not is_required)
            text += self.item(name, field, field["description"], indent, *notes)
            text += self.nested(field, indent + "  ", is_request)
        return text

    def item(self, name: str, schema: Json, meaning: str, indent: str, *notes: str) -> str:
        """One field or parameter."""
        details = ", ".join([self.type(schema), *notes])
        return wrapped(f"`{name}` ({details}): {meaning}", indent + "- ")

    def nested(self, schema: Json, indent: str, is_request: bool) -> str:
        """The fields of the object that a schema has or is, unless it stands under "Objects"."""
        name = next(references(schema), None)
        if name is None or "properties" not in self.schemas[name] or self.page_of(name) is not None:
            return ""
        return self.fields(self.schemas[name], indent, is_request)

    def page_of(self, name: str) -> str | None:
        """The page on which an object has a heading: empty for this one, and None for neither."""
        if self.public and name in self.public.linked:
            return "http.md"
        return "" if name in self.shared else None

    def type(self, schema: Json) -> str:
        """The type of a value, in a few words."""
        if "$ref" in schema:
            name = schema["$ref"].removeprefix(SCHEMAS)
            page = self.page_of(name)
            if page == "":
                self.linked.add(name)
            return self.type(self.schemas[name]) if page is None else (
                f"[{name}]({page}#{name.lower()}-object)")
        if "anyOf" in schema:
            return " or ".join(dict.fromkeys(map(self.type, forms(schema))))
        if "enum" in schema:
            return " or ".join(f"`{word}`" for word in schema["enum"])
        if "items" in schema:
            most = f"up to {schema['maxItems']:,} " if "maxItems" in schema else ""
            nouns = r"(^| or )(string|integer|boolean|object|time|list|null)\b"
            return f"list of {most}" + re.sub(nouns, r"\1\2s", self.type(schema["items"]))
        formats = {"date-time": "time", "date": "date"}
        return str(formats.get(schema.get("format", "")) or schema.get("type", "any type"))
