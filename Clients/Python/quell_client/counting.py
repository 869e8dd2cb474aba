"""The message ID with which a frequency cap counts all attempts of one request once."""

import re
import unicodedata
import uuid
from typing import Dict, List, Optional, Set

# Addresses that have no other spelling among themselves, except in another case.
PLAIN = re.compile(r"[a-z0-9._%+'=-]+@[a-z0-9.-]*[a-z0-9]", re.ASCII | re.IGNORECASE)
# What may differ between two spellings of a local part, once its accents are split off.
VARIABLE = re.compile(r"[^a-z0-9._+-]")
# A domain that may be a spelling of any other.
UNUSUAL_DOMAIN = re.compile(r"[^a-z0-9.-]|\.$")


def new_message_id(addresses: List[str]) -> Optional[str]:
    """None if two addresses may be one recipient, whose two messages an ID would count as one."""
    valid = [one for one in addresses if "@" in one]
    if all(map(PLAIN.fullmatch, valid)):
        are_distinct = len(set(map(str.lower, valid))) == len(valid)
    else:
        are_distinct = not may_repeat(valid)
    return uuid.uuid4().hex if are_distinct else None


def may_repeat(addresses: List[str]) -> bool:
    """Whether two addresses are equal in all parts that have only one spelling."""
    domains: Dict[str, Set[str]] = {}
    for address in addresses:
        local, _, domain = unicodedata.normalize("NFKD", address).lower().rpartition("@")
        seen = domains.setdefault(VARIABLE.sub("", local), set())
        domain = "*" if UNUSUAL_DOMAIN.search(domain) else domain
        if seen and (domain == "*" or domain in seen or "*" in seen):
            return True
        seen.add(domain)
    return False
