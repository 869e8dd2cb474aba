"""The preferences API as a sender's settings page calls it, and what its tests share."""

import re
import urllib.parse

from api import FORM, Api
from cluster import call, eventually, quell

EVIDENCE = {"method": "settings page"}


def run(cluster, *words, code=0, stdin=""):
    """One command against a cluster, which must exit with this code."""
    done = quell(*words, "--cluster", cluster.file, stdin=stdin)
    assert done.returncode == code, done
    return done


def read(api, reader):
    """GET /v1/preferences."""
    query = urllib.parse.urlencode({"address": reader, "stream": "marketing"})
    return api.ok("GET", "/v1/preferences?" + query)


def put(api, reader, topics, version=None, **more):
    """PUT /v1/preferences, by default with the current version; the raw answer."""
    return api.send("PUT", "/v1/preferences", {
        "address": reader, "stream": "marketing", "topics": topics, "evidence": EVIDENCE,
        "version": version or read(api, reader)["version"], **more})


def allowed(state):
    """The names of the topics that a state allows."""
    return {topic["name"] for topic in state["topics"] if topic["allowed"]}


def manage_path(api, reader):
    """The path of a new manage link."""
    link = api.ok("POST", "/v1/preferences/links", {"address": reader, "stream": "marketing"})
    return urllib.parse.urlsplit(link["url"]).path


def save(node, path, also=(), without=(), at=None):
    """Presses the button below a page's topics, after ticking the boxes with the titles `also`
    and clearing those in `without`. The form goes to the node `at`, if one is given."""
    form = call(node.http, "GET", path).text.partition("</fieldset>")
    boxes = re.findall(r'name="send" value="(\w+)"( checked)?[^>]*><span><bdi>([^<]*)', form[0])
    rest = form[2].partition("</form>")[0]
    assert "<button" in rest
    fields = [("choice", "topics"), *re.findall(r'name="(\w+)" value="(\w*)"', rest)]
    fields += [("send", value) for value, ticked, title in boxes
               if ticked and title not in without or title in also]
    body = urllib.parse.urlencode(fields)
    return call((at or node).http, "POST", path, body, {"Content-Type": FORM})


def everywhere(cluster, reader, expected):
    """Waits until every node gives these decisions, by topic."""
    def says(node):
        return {topic: Api(node).decision(reader, topic=topic) for topic in expected} == expected
    for node in cluster.nodes + cluster.caches:
        eventually(lambda node=node: says(node), f"{expected} at {node.name}")


def add_topic(cluster, name):
    """A topic of the marketing stream, once every node knows it."""
    run(cluster, "topic", "add", name, "--stream", "marketing")
    path = f"/v1/check?stream=marketing&topic={name}&address=a@example.com"
    for node in cluster.nodes + cluster.caches:
        eventually(lambda node=node: Api(node).send("GET", path).status == 200, name)
