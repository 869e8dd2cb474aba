"""A mark may be lifted as soon as its id is known, at any node."""

from api import Api
from cluster import address


def test_a_consent_right_behind_its_suppression(fresh):
    """A majority has acknowledged it; the node that is asked may still be writing it down."""
    apis = [Api(node) for node in fresh(nodes=3).nodes]
    for n in range(150):
        reader = address()
        answer = apis[n // 3 % 3].consent(reader, [apis[n % 3].suppress(reader)["id"]])
        assert answer.status == 200, answer
