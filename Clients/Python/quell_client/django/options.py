"""The backend's settings, and the client that they name."""

# mypy: disable-error-code="import"

import functools
from typing import Any, Dict, Optional, Tuple

from django.conf import settings
from django.core.exceptions import ImproperlyConfigured
from django.utils.module_loading import import_string

from ..client import nodes_and_key, tls_of_environment
from ..outages import may_fail_open
from ..threads import Client
from .rules import parse_rules

Options = Dict[str, Any]
DEFAULTS: Options = {
    "nodes": None,
    "key": None,
    "client": None,
    "mode": "enforce",
    "observe_details": False,
    "delivery_backend": "django.core.mail.backends.smtp.EmailBackend",
    "queue_backend": None,
    "stream": None,
    "topic": "*",
    "tag": None,
    "rules": (),
    "classify": None,
    "transactional_stream": "transactional",
    "transactional_modules": (),
    "fail_open_streams": (),
    "fail_open_after": 1.0,
    "native_errors": False,
    "return_path": True,
    "keep_batches": False,
    "wait": 5.0,
}
MODES = ("observe", "suppress", "enforce")
# These take the place of a stream.
SKIP, REFUSE = "skip", "refuse"


def take_options(arguments: Dict[str, Any]) -> Options:
    """The setting `QUELL`, overridden by the backend's own arguments, which are removed.

    `is_chosen` is added: whether the sending code has chosen a stream by using this connection.
    """
    configured = {name.lower(): value for name, value in getattr(settings, "QUELL", {}).items()}
    given = {name: arguments.pop(name) for name in DEFAULTS if name in arguments}
    options = {**DEFAULTS, **configured}
    if given.get("stream") not in (None, options["stream"]):
        options["topic"] = "*"  # The configured topic belongs to another stream.
    chosen = set(given)
    if arguments.get("alias") == "default":
        own = getattr(settings, "MAILERS", {}).get("default", {}).get("OPTIONS", {})
        chosen = {name for name in given if given[name] != own.get(name)}
    if given.get("stream") == REFUSE:
        chosen.discard("stream")
    is_chosen = bool(chosen & {"stream", "topic"}) and not chosen & {"rules", "classify"}
    return {**options, **given, "is_chosen": is_chosen}


def validate(options: Options) -> None:
    """Raises `ImproperlyConfigured` for the first mistake."""
    unknown = ", ".join(sorted(options.keys() - DEFAULTS.keys() - {"is_chosen"})).upper()
    if unknown:
        raise ImproperlyConfigured(f"The setting QUELL has unknown keys: {unknown}.")
    try:
        if options["mode"] not in MODES:
            raise ValueError(f"MODE must be one of {', '.join(MODES)}")
        for name in ("rules", "transactional_modules", "fail_open_streams"):
            if isinstance(options[name], str) or not all(
                    isinstance(one, str) for one in options[name]):
                raise ValueError(f"{name.upper()} must be a list of strings")
        for stream in options["fail_open_streams"]:
            if not may_fail_open(stream):
                raise ValueError(f"FAIL_OPEN_STREAMS takes transactional streams, not `{stream}`")
        seconds = options["fail_open_after"]
        if not isinstance(seconds, (int, float)) or not seconds > 0:
            raise ValueError("FAIL_OPEN_AFTER must be a number of seconds above 0")
        if options["classify"] is not None and not callable(callback_of(options)):
            raise ValueError("CLASSIFY must be a function or its dotted path")
        parse_rules(tuple(options["rules"]))
    except (ImportError, TypeError, ValueError) as error:
        raise ImproperlyConfigured(f"The setting QUELL is invalid: {error}.") from None


def configured_target(options: Options) -> str:
    """The options `stream` and `topic`, as a rule writes them."""
    stream, topic = options["stream"] or REFUSE, options["topic"] or "*"
    return stream if topic == "*" else f"{stream}/{topic}"


def default_target(options: Options) -> Optional[str]:
    """The target of mail that nothing else classifies; None if the settings lack it."""
    rules = parse_rules(tuple(options["rules"]))
    if rules and rules[-1].kind == "default":
        return rules[-1].target
    return configured_target(options) if options["stream"] else None


def callback_of(options: Options) -> Any:
    """The function in `CLASSIFY`, or None."""
    callback = options["classify"]
    return import_string(callback) if isinstance(callback, str) else callback


def client_for(options: Options) -> Client:
    """A client that outlives the backend, of which Django makes a new one for each message."""
    given: Optional[Client] = options["client"]
    try:
        return given or shared_client(*nodes_and_key(options["nodes"], options["key"]))
    except (TypeError, ValueError) as error:
        raise ImproperlyConfigured(f"The setting QUELL needs NODES and KEY: {error}.") from None


@functools.lru_cache(maxsize=32)
def shared_client(nodes: Tuple[str, ...], key: str) -> Client:
    """One client for each cluster and key."""
    return Client(nodes, key, tls=tls_of_environment())
