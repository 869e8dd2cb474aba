"""The fake's responses to the routes of the HTTP API."""

import contextlib
from datetime import datetime
from typing import Callable, Dict, List, Optional, Tuple

from ..results import Document
from .records import Entry, Records, Refusal, Scope, person_of, required_person

# What turning a topic on removes without `lift`.
OPT_OUTS = ("unsubscribe", "import", "pause")


class Routes:
    """Each route takes the fields of a request's query and body."""

    def __init__(self, records: Records) -> None:
        self.records = records
        # By URL: the recipient hash, the scope and the external ID.
        self.links: Dict[str, Tuple[str, Scope, Optional[str]]] = {}
        self.table: Dict[str, Callable[[Document], Document]] = {
            "POST /v1/check": self._check, "POST /v1/prepare": self._prepare,
            "POST /v1/links": self._links, "POST /v1/people": self._people,
            "POST /v1/suppressions": self._suppress, "GET /v1/suppressions": self._suppressions,
            "POST /v1/consents": self._consent, "GET /v1/preferences": self._preferences,
            "PUT /v1/preferences": self._set_preferences,
            "POST /v1/observe": self._observe}

    def _scope(self, fields: Document) -> Scope:
        return self.records.scope(fields.get("stream", ""), fields.get("topic"))

    def _reasons(self, person: str, scope: Scope) -> List[str]:
        return list(dict.fromkeys(one.reason for one in self.records.stopping(person, scope)))

    def _check(self, fields: Document) -> Document:
        scope, results = self._scope(fields), []
        for address in fields["addresses"]:
            person = person_of(address)
            reason = next(iter(self._reasons(person, scope)), None) if person else "invalid"
            results.append(
                {"address": address, "decision": "deny" if reason else "allow", "reason": reason})
        return {"results": results}

    def _observe(self, fields: Document) -> Document:
        if "outcome" not in fields:
            with contextlib.suppress(Refusal):
                results = self._check(fields)["results"]
                return {"outcomes": [one["reason"] or "allow" for one in results]}
        return {"outcomes": [fields.get("outcome", "error")] * len(fields["addresses"])}

    def _prepare(self, fields: Document) -> Document:
        results = self._check(fields)["results"]
        for index, result in enumerate(results):
            result["recipient"] = person_of(result["address"])
            if result["decision"] == "allow":
                result.update(self._link(fields, index))
        is_transactional = fields["stream"] in self.records.transactional
        return {"results": results, "class": "transactional" if is_transactional else "marketing"}

    def _link(self, fields: Document, index: int) -> Document:
        url = f"https://quell.invalid/u/{len(self.links):032}"
        ref = fields["refs"][index] if "refs" in fields else None
        self.links[url] = required_person(fields["addresses"][index]), self._scope(fields), ref
        return {"url": url, "headers": {
            "List-Unsubscribe": f"<{url}>", "List-Unsubscribe-Post": "List-Unsubscribe=One-Click"}}

    def _links(self, fields: Document) -> Document:
        return {"links": [self._link(fields, index) for index in range(len(fields["addresses"]))]}

    def _people(self, fields: Document) -> Document:
        return {"people": [person_of(address) for address in fields["addresses"]]}

    def _suppress(self, fields: Document) -> Document:
        entry = self.records.add(required_person(fields["address"]), self._scope(fields),
                                 fields.get("ref"), fields.get("reason"), fields.get("until"))
        return {"id": str(entry.id), "durability": "quorum", "until": written(entry.until)}

    def _by_record(self, person: str) -> Dict[Tuple[Scope, str], List[Entry]]:
        found: Dict[Tuple[Scope, str], List[Entry]] = {}
        for entry in self.records.entries:
            if entry.person == person:
                found.setdefault((entry.scope, entry.reason), []).append(entry)
        return found

    def _suppressions(self, fields: Document) -> Document:
        records = self._by_record(required_person(fields["address"]))
        return {"marks": [
            {**described(next((one for one in entries if one.is_active), entries[-1])),
             "suppressed": bool(active_ids(entries)), "ids": active_ids(entries),
             "until": written(max((one.until for one in entries if one.until), default=None)),
             "ref": next((one.ref for one in reversed(entries) if one.ref), None)}
            for entries in records.values()]}

    def _consent(self, fields: Document) -> Document:
        person, scope = required_person(fields["address"]), self._scope(fields)
        require_evidence(fields)
        entries = self._by_record(person).get((scope, fields["reason"]), [])
        named = [one for one in entries if str(one.id) in fields["observed"]]
        if len(named) < len(set(fields["observed"])):
            raise Refusal(409, "`observed` has an ID that is not in this record.")
        for entry in named:
            entry.is_removed = True
        left: Dict[Tuple[Scope, str], Document] = {}
        for entry in self.records.stopping(person, scope):
            left.setdefault((entry.scope, entry.reason), described(entry))
        return {"covered": len(named), "left": active_ids(entries),
                "stopped_by": list(left.values())}

    def _preferences(self, fields: Document) -> Document:
        person, stream = required_person(fields["address"]), self._scope(fields).stream
        if stream == "*":
            raise Refusal(400, "Preferences belong to one stream.")

        def state(topic: str) -> Document:
            reasons = self._reasons(person, Scope(stream, topic))
            return {"allowed": not reasons, "stopped_by": reasons}
        topics = [{"name": name, "title": name, "description": None, "hidden": False, **state(name)}
                  for name in self.records.topics[stream]]
        return {"version": f"{person}.{stream}.{len(self.records.entries)}", "stream": stream,
                "topics": topics, **state("*")}

    def _set_preferences(self, fields: Document) -> Document:
        current, person = self._preferences(fields)["version"], required_person(fields["address"])
        wishes = {self.records.scope(fields["stream"], topic): is_on
                  for topic, is_on in fields["topics"].items()}
        try:
            self._resubscribe(fields, person, [one for one in wishes if wishes[one]], current)
        finally:
            # As on a node, a refused request still stores its opt-outs.
            for scope, is_on in wishes.items():
                if not is_on:
                    self.records.add(person, scope, fields.get("ref"))
        return self._preferences(fields)

    def _resubscribe(self, fields: Document, person: str, on: List[Scope], current: str) -> None:
        owner, _, seen = fields.get("version", "").rpartition(".")
        if on:
            require_evidence(fields)
            if owner != current.rpartition(".")[0]:
                raise Refusal(400, "Turning a topic on needs this recipient's `version`.")
        reasons = ("erasure", *OPT_OUTS, *fields.get("lift", ()))
        removed = [(scope, one) for scope in on
                   for one in self.records.stopping(person, scope) if one.reason in reasons]
        if any(one.id >= int(seen) or one.reason == "erasure" for _, one in removed):
            raise Refusal(409, "The recipient has opted out since `version`, or was erased.")
        for scope, entry in removed:
            entry.is_removed |= scope.covers(entry.scope)
            entry.exceptions.add(scope)


def require_evidence(fields: Document) -> None:
    """A consent must say how the recipient agreed, without their address."""
    evidence = fields.get("evidence")
    if not evidence or fields["address"].lower() in str(evidence).lower():
        raise Refusal(400, "`evidence` is required, and must not contain the address.")


def active_ids(entries: List[Entry]) -> List[str]:
    """The IDs that a consent must name."""
    return [str(one.id) for one in entries if one.is_active]


def described(entry: Entry) -> Document:
    """The fields that name a record."""
    return {**entry.scope._asdict(), "reason": entry.reason, "since": written(entry.since)}


def written(time: Optional[datetime]) -> Optional[str]:
    """A time as a node writes it."""
    return time.isoformat(timespec="milliseconds").replace("+00:00", "Z") if time else None
