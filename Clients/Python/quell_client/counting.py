"""The message ID with which a frequency cap counts all attempts of one request once."""

import re
import uuid
from typing import List, Optional

# Addresses that have no other spelling among themselves, except in another case.
PLAIN = re.compile(r"[a-z0-9._%+'=-]+@[a-z0-9.-]*[a-z0-9]", re.ASCII | re.IGNORECASE)


def new_message_id(addresses: List[str]) -> Optional[str]:
    """None if two addresses may be one recipient, whose two messages an ID would count as one."""
    valid = [one for one in addresses if "@" in one]
    are_distinct = len(valid) < 2 or (
        all(map(PLAIN.fullmatch, valid)) and len(set(map(str.lower, valid))) == len(valid))
    return uuid.uuid4().hex if are_distinct else None
