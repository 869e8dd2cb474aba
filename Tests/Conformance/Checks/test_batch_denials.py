"""A batch searches for its denials together, and answers as single checks do."""

import redis

from api import Api
from cluster import quell, split


def test_batches_equal_single_checks(fresh):
    """With one record, several, a domain rule, and changes since the last checkpoint."""
    cluster = fresh("--worker-threads", "1")
    api, tenant = Api(cluster.node), cluster.description["tenant"]
    for words in (("tenant", "domain-rules", tenant, "on"),
                  ("suppress", "--domain", "d0.example", "--stream", "*")):
        assert quell(*words, "--cluster", cluster.file).returncode == 0
    people = [f"reader{at}@d{at % 11}.example" for at in range(240)]
    for one in people[::2]:
        api.suppress(one)
    for one in people[::5]:
        api.suppress(one, "*", "*", "hard_bounce")
    for one in people[::7]:
        api.suppress(one, topic="offers")
    cluster.settle()
    for one in people[2::24]:
        assert api.consent(one, api.ids(one)).status == 200
    people.insert(9, "malformed")
    with redis.Redis(*split(cluster.node.resp), username=tenant, password=cluster.api_key) as resp:
        for place in (("marketing", "news"), ("marketing", "*"), ("transactional", "*")):
            batch = api.check_many(people * 3, *place)
            singles = [api.check(one, *place) for one in people]
            assert batch == singles * 3
            denied = [int(result["decision"] == "deny") for result in singles]
            assert 40 < sum(denied) < 200
            assert resp.smismember(":".join(place), people) == denied
