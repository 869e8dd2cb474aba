"""Chooses the stream and topic of a message from its headers, its origin and the rules."""

from typing import Any, Dict, NamedTuple, Optional, Tuple

from ..addresses import checked_refs
from ..attributes import header_pairs
from ..client import Question
from .failures import InvalidMessage, Unclassified
from .modules import ambiguity, is_certain, module_name, package_of
from .options import REFUSE, SKIP, Options, default_target
from .origins import ACCOUNT_MODULES, ORIGIN_HEADER, Origin
from .placeholders import needs_link
from .queues import PROGRESS_HEADER
from .rules import header, parse_rules

HEADER_PREFIX = "x-quell-"
HEADERS = ("stream", "topic", "tag", "ref", "message", "attributes")
# The backends write these into queued messages.
INTERNAL_HEADERS = (ORIGIN_HEADER, PROGRESS_HEADER)


class Choice(NamedTuple):
    """What to ask about a message's recipients; `question` is None if it is not checked."""

    question: Optional[Question]
    ref: Optional[str] = None
    needs_link: bool = False


def choose(message: Any, options: Options, origin: Origin) -> Choice:
    """Raises `InvalidMessage` for a mistake in the message, before a check spends a cap."""
    if origin.is_for_staff:
        return Choice(None)  # An error report may quote the placeholder.
    chosen = instructions(message)
    rule, target = find_target(message, options, origin)
    stream, _, topic = target.partition("/")
    if stream == REFUSE and "stream" not in chosen:
        if rule and rule.startswith("module "):
            raise InvalidMessage(ambiguity(rule.removeprefix("module ")))
        raise Unclassified(
            "the message names no stream; set X-Quell-Stream, add a rule, or set QUELL['STREAM']")
    if stream == SKIP and "stream" not in chosen:
        if "topic" in chosen:
            raise InvalidMessage("X-Quell-Topic needs X-Quell-Stream in a message that is skipped")
        if topic not in ("", "*"):
            raise InvalidMessage("the option `topic` needs a `stream` other than `skip`")
        if needs_link(message, keeps_headers=True):
            raise InvalidMessage("cannot replace QUELL_UNSUBSCRIBE_URL in a skipped message")
        return Choice(None)
    if "stream" in chosen:
        named, _, its_topic = chosen["stream"].partition("/")
        if its_topic and chosen.get("topic", its_topic) != its_topic:
            raise InvalidMessage("X-Quell-Stream and X-Quell-Topic name different topics")
        stream, topic = named, its_topic or (topic if named == stream else "*")
    tag = None if rule and rule.startswith("module ") else origin.tag
    question = Question(
        stream, chosen.get("topic", topic or "*"), chosen.get("message"), chosen.get("tag", tag))
    try:
        question = question._replace(attributes=header_pairs(chosen.get("attributes", "")))
    except ValueError as error:
        raise InvalidMessage(f"X-Quell-Attributes is invalid: {error}") from None
    try:
        ref = checked_refs([chosen.get("ref")], 1)[0]
    except ValueError as error:
        raise InvalidMessage(f"X-Quell-Ref is invalid: {error}") from None
    return Choice(question, ref, needs_link(message, keeps_headers=options["mode"] == "suppress"))


def rule_name(message: Any, options: Options, origin: Origin) -> Optional[str]:
    """The name under which observe mode counts a message; None if it is unclassified."""
    if origin.is_for_staff:
        return "admins"
    if header(message, "x-quell-stream"):
        return "message"
    rule, _ = find_target(message, options, origin)
    return rule or ("message" if header(message, "x-quell-topic") else None)


def find_target(message: Any, options: Options, origin: Origin) -> Tuple[Optional[str], str]:
    """The name and target of the rule that applies unless the message's headers override it."""
    package = package_of(origin.module, (*ACCOUNT_MODULES, *options["transactional_modules"]))
    by_module = f"module {package}", options["transactional_stream"]
    if origin.connection:
        # A module that is listed by its full name overrides the connection.
        names = map(module_name, options["transactional_modules"])
        is_listed = package in ACCOUNT_MODULES or origin.module in names
        return by_module if is_listed else ("message", origin.connection)
    if origin.callback:
        return "callback", origin.callback
    for rule in parse_rules(tuple(options["rules"])):
        # DEFAULT_FROM_EMAIL may also send the newsletter, which makes no reset marketing mail.
        is_guess = rule.kind != "header" and rule.target.partition("/")[0] == "marketing"
        if rule.matches(message) and not (is_guess and package in ACCOUNT_MODULES):
            return rule.condition, rule.target
    if package in ACCOUNT_MODULES or is_certain(origin.module, options["transactional_modules"]):
        return by_module
    if package:
        return f"module {package}", REFUSE
    return None, default_target(options) or REFUSE


def instructions(message: Any) -> Dict[str, str]:
    """The application's `X-Quell-` headers that are not empty, by the last word of their names."""
    chosen = {}
    for name, value in message.extra_headers.items():
        if name.lower().startswith(HEADER_PREFIX) and name not in INTERNAL_HEADERS:
            word = name.lower()[len(HEADER_PREFIX):]
            if word not in HEADERS:
                raise InvalidMessage(f"{name} is unknown; use X-Quell- with one of {HEADERS}")
            if value is not None and str(value).strip():
                chosen[word] = str(value).strip()
    return chosen
