"""Tenant settings have the responses, audit texts and stored bytes that release 0.3.0 gave them."""

import lmdb

from fn import admin


def field(text):
    return len(text.encode()).to_bytes(2, "big") + text.encode()


def stored_values(node):
    """The values of a stopped node's replicated settings, by name (Docs/internals/formats.md)."""
    values = {}
    with lmdb.open(str(node.data / "state.mdb"), subdir=False, max_dbs=64, readonly=True) as file:
        with file.begin(db=file.open_db(b"registers", create=False)) as reading:
            for name, row in reading.cursor():
                start = 2 + int.from_bytes(row[:2], "big") + 8 + 1 + 4
                length = int.from_bytes(row[start - 4:start], "big")
                values[name.decode()] = row[start:start + length]
    return values


def test_each_setting_is_returned_audited_and_stored_as_released(fresh):
    cluster = fresh()

    def send(method, path, body=None):
        answer = admin(cluster, cluster.node, method, f"/v1/{path}", body)
        assert answer.status == 200, answer
        return answer.json()

    tenant = send("POST", "tenants", {"name": "shop"})["id"]
    stream = send("POST", "streams", {"tenant": "shop", "name": "a", "class": "marketing"})["id"]
    topic = send("POST", "topics", {"tenant": "shop", "stream": "a", "name": "b"})["id"]
    tenant, stream, topic = tenant.zfill(16), stream.zfill(8), topic.zfill(8)
    cases = [
        (f"domains/{tenant}", {"public_url": "https://u.example", "mail_domain": None},
         field("https://u.example") + field(""), "public_url=https://u.example mail_domain="),
        (f"pages/{tenant}", {"pages": {"name": "Café"}}, field('{"name":"Café"}'), "pages"),
        (f"retention/{tenant}/01", {"days": {"unsubscribe": 90}}, bytes([1, 0, 90]) + bytes(8),
         "unsubscribe=90d"),
        (f"soft-bounces/{tenant}", {"count": 3, "window_days": 60}, bytes([3, 0, 60]),
         "soft bounces 3 in 60d"),
        (f"addresses/{tenant}", {"store_addresses": True}, b"\1" + bytes(8), "stored addresses on"),
        (f"labels/{tenant}/{stream}/{topic}", {"labels": {"hidden": True}},
         bytes.fromhex(stream + topic) + field('{"hidden":true}'), "labels"),
    ]
    for name, body, _, _ in cases:
        route = name.split("/")[0]
        scope = {"stream": "a", "topic": "b"} if route == "labels" else {}
        assert send("POST", route, {"tenant": "shop", **scope, **body}) == body
        assert send("GET", f"{route}?tenant=shop" + "&stream=a&topic=b" * bool(scope)) == body
    cluster.node.stop()
    stored = stored_values(cluster.node)
    cluster.node.run()
    audited = {act["setting"]: act["what"] for act in send("GET", "trail")["acts"]}
    for name, _, value, text in cases:
        assert stored[name] == bytes.fromhex(tenant) + value, name
        assert audited[name] == f"{text} of shop"
