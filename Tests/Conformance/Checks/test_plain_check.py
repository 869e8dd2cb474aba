"""The usual GET /v1/check takes a short way. Whatever it remembers changes no answer."""

import re
import urllib.parse

import pytest

from api import Api, problem
from cluster import address, call, quell


@pytest.fixture(name="lone")
def one_loop(fresh):
    """A node whose one loop has seen every earlier request of the test."""
    return fresh("--worker-threads", "1")


def asked(api, query):
    """Status and body, without what depends on the moment."""
    answer = api.send("GET", "/v1/check?" + query)
    return answer.status, re.sub(r'"staleness_ms":\d+', "", answer.text)


def verb(cluster, *words):
    """What a command prints."""
    done = quell(*words, "--cluster", cluster.file)
    assert done.returncode == 0, done
    return done.stdout


def test_as_the_long_way(lone):
    """A name in capitals takes the long way, and means the same."""
    api = Api(lone.node)
    people = [address(), "a+b@example.org", "+a@example.org", '"a\\"b"@example.org',
              "ä@example.org", "<A@Example.org>", "o'a@example.org"]
    spelled = [urllib.parse.quote(one, safe=safe) for one in people for safe in ("", "@+\"\\<>")]
    denials = []
    for _ in range(2):
        denials.append(0)
        for who in [*spelled, "", "nobody", "a%4", "a%zz@example.org", "a%0A@example.org"]:
            for what in ("marketing&topic=news", "marketing&topic=offers", "marketing", "*",
                         "marketing&topic=", "marketing&topic=*", "transactional", "nothing",
                         "marketing&topic=none", "m%61rketing&topic=news", "", "marketing&x=news"):
                short = asked(api, f"stream={what}&address={who}")
                assert short == asked(api, f"STREAM={what}&address={who}"), (what, who)
                denials[-1] += '"reason":"unsubscribe"' in short[1]
        for one in people:
            api.suppress(one)
    assert denials[0] == 0 and denials[1] >= 6 * len(spelled)


def test_a_topic_that_is_gone(lone):
    """The place that was asked about last is looked up anew."""
    api = Api(lone.node)
    query = "/v1/check?stream=marketing&topic=weekly&address=a@example.org"
    verb(lone, "topic", "add", "weekly", "--stream", "marketing")
    assert [api.send("GET", query).status for _ in range(2)] == [200, 200]
    verb(lone, "topic", "rm", "weekly", "--stream", "marketing")
    for _ in range(2):
        problem(api.send("GET", query), 404)


def test_keys(lone):
    """A key that is known here checks only with its scope, and only until it is revoked."""
    query = "/v1/check?stream=marketing&topic=news&address=a@example.org"
    checker, linker = (
        Api(lone.node, verb(lone, "key", "add", name, "--scopes", name).split()[0])
        for name in ("check", "link"))
    for _ in range(2):
        assert checker.send("GET", query).status == 200
        problem(linker.send("GET", query), 403)
    for wrong in ("Bearer " + checker.key[:-1], "Basic  " + checker.key, "Bearer"):
        problem(call(lone.node.http, "GET", query, headers={"Authorization": wrong}), 401)
    problem(checker.send("DELETE", query), 405)
    verb(lone, "key", "rm", "check")
    problem(checker.send("GET", query), 401)


def test_tenants_with_the_same_names(lone):
    """Their streams are spelled alike, and are others."""
    verb(lone, "tenant", "add", "other")
    verb(lone, "stream", "add", "marketing", "--tenant", "other")
    verb(lone, "topic", "add", "news", "--stream", "marketing", "--tenant", "other")
    key = verb(lone, "key", "add", "all", "--scopes", "check,suppress", "--tenant", "other")
    people = {Api(lone.node): address(), Api(lone.node, key.split()[0]): address()}
    for api, person in people.items():
        api.suppress(person)
    for person in people.values():
        for api, own in people.items():
            assert api.decision(person) == ("deny" if person == own else "allow")
