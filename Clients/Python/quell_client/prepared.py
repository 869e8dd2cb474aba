"""The result of `prepare`: a check, and what a message to an allowed recipient must carry."""

import email.message
from datetime import datetime
from typing import Any, Dict, List, NoReturn, Optional, Sequence, Tuple, TypeVar

from .addresses import mailbox
from .answers import Answer, Unusable, document, judged, paired
from .envelopes import confine_django_message, confine_message
from .headers import has_earlier_link, has_placeholder, set_on_django_message, set_on_message

Message = TypeVar("Message")


class Prepared(Answer):
    """An `Answer` with the recipient's unsubscribe link.

    - `person`: the recipient hash, as in the change feed; None for an invalid address
    - `url`, `headers`: the link and the headers for the message; None and empty unless allowed,
      and for transactional mail from a node without `public_url`
    - `return_path`: the envelope sender that lets Quell read bounces; None without a mail domain
    - `is_transactional`: whether the stream's class is transactional
    - `is_unchecked`: allowed only because of `fail_open_after`, and therefore without a link
    """

    __slots__ = ("person", "url", "headers", "return_path", "is_transactional", "is_unchecked")

    def __init__(
            self, address: str, decision: str, reason: str = "",
            not_before: Optional[datetime] = None, fresh_until: float = 0.0) -> None:
        super().__init__(address, decision, reason, not_before, fresh_until)
        self.person: Optional[str] = None
        self.url: Optional[str] = None
        self.headers: Dict[str, str] = {}
        self.return_path: Optional[str] = None
        self.is_transactional = self.is_unchecked = False

    def apply(self, message: Message, *, check_recipients: bool = True) -> Message:
        """Adds the headers to a message of the `email` package or of Django, and returns it.

        A Django message also gets `return_path` as its envelope sender. Raises `ValueError` unless
        `may_send` is true, and if To, Cc or Bcc name another recipient: that one is unchecked and
        would get this recipient's link. Pass `check_recipients=False` if you give the mail library
        the envelope recipient yourself. Transactional mail gets no headers.
        """
        if not self.may_send:
            raise ValueError(f"this message must not be sent: {self.reason}")
        if not isinstance(message, email.message.Message) and not hasattr(message, "extra_headers"):
            raise TypeError("`apply` takes a message of the `email` package or of Django")
        if has_earlier_link(message, self.url):
            raise ValueError("the text has an earlier recipient's link; make one message for each")
        # Replacing it would leave this link in a message that is used again for another recipient.
        if has_placeholder(message):
            raise ValueError("`apply` does not replace QUELL_UNSUBSCRIBE_URL; put `url` there")
        if check_recipients:
            is_standard = isinstance(message, email.message.Message)
            confine = confine_message if is_standard else confine_django_message
            confine(message, mailbox(self.address).strip())
        if isinstance(message, email.message.Message):
            set_on_message(message, headers_to_add(self))
        else:
            set_on_django_message(message, headers_to_add(self), self.return_path)
        return message

    def __reduce__(self) -> Tuple[object, ...]:
        """As with any answer, an `allow` has expired when it is unpickled."""
        fields = {name: getattr(self, name) for name in (*Prepared.__slots__, "_rule")}
        return Prepared, super().__reduce__()[1], (None, fields)


class PreparedAnswers(Tuple[Prepared, ...]):
    """The results for several addresses, in the order of the addresses."""

    __slots__ = ()

    def __bool__(self) -> NoReturn:
        raise TypeError("answers are neither true nor false; ask each one for `may_send`")


def headers_to_add(prepared: Prepared) -> Dict[str, str]:
    """Transactional mail gets none, because a click would stop password resets too."""
    return {} if prepared.is_transactional else prepared.headers


def read_prepared(addresses: Sequence[str], fresh_until: float, body: bytes) -> List[Prepared]:
    """The response of `/v1/prepare` for these addresses."""
    reply = document(body, "results")
    is_transactional = reply.get("class") == "transactional"
    return [read_one(result, address, fresh_until, is_transactional)
            for result, address in paired(reply, addresses)]


def read_one(result: Any, address: str, fresh_until: float, is_transactional: bool) -> Prepared:
    """One result. Only transactional mail can be allowed without a link."""
    prepared = judged(Prepared, result, address, fresh_until)
    prepared.person, prepared.is_transactional = result.get("recipient"), is_transactional
    if result["decision"] != "allow" or prepared.not_before:
        return prepared
    if is_transactional and "url" not in result:
        prepared._may_have_counted = True
        return prepared
    url, headers, path = result.get("url"), result.get("headers"), result.get("return_path")
    if not isinstance(headers, dict) or "List-Unsubscribe" not in headers:
        raise Unusable("an allowed recipient has no headers")
    # These are written into messages unchanged, so none of them may contain a line break.
    texts = [url, *headers, *headers.values(), *([] if path is None else [path])]
    if not all(isinstance(text, str) and text.isprintable() for text in texts):
        raise Unusable("a link or a header is not one line of text")
    prepared.url, prepared.headers, prepared.return_path = url, headers, path
    return prepared
