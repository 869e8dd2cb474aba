"""With `denial_memory`, compact checks get their reasons from memory."""

from api import Api
from cluster import address, call

ALLOW, UNSUBSCRIBE, COMPLAINT = 1, 11, 12


def test_reasons_follow_the_records(fresh):
    cluster = fresh("--denial-memory", "2MiB")
    node, api = cluster.node, Api(cluster.node)
    left, complained, returned, _ = everyone = [address() for _ in range(4)]
    for reader in (left, complained, returned):
        api.suppress(reader)
    api.suppress(complained, reason="complaint")
    assert api.consent(returned, api.ids(returned)).status == 200
    headers = {"Authorization": f"Bearer {cluster.api_key}", "Content-Type": "text/plain",
               "Accept": "application/octet-stream"}

    def check():
        answer = call(node.http, "POST", "/v1/check?stream=marketing&topic=news",
                      "\n".join(everyone), headers)
        assert list(answer.body) == [UNSUBSCRIBE, COMPLAINT, ALLOW, ALLOW]
        assert api.check_many([left])[0]["since"]
        assert node.metric("quell_state_memory_denials_total") == 2

    check()
    node.kill()
    node.run()
    check()
