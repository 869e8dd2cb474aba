"""Each client calls a subclass or a double only with the keywords of its own release.

The Swift library has no class that a program can subclass.
"""

import json
import sys

import pytest

from api import Api
from cluster import ROOT, address
from installing import environment, libraries, run
from node_package import Project, needs_node
from one_url import OneUrl
from workers import asking

pytestmark = pytest.mark.integration

# Each override takes only the given keywords, and passes them on.
DJANGO = """
import asyncio, json, sys, django.conf, django.core.mail, quell_client
django.conf.settings.configure(EMAIL_BACKEND="quell_client.django.EmailBackend")
def subclass(base, method, keywords):
    names = {"base": base}
    exec(f'''class Own(base):
        def {method}(self, *given, {", ".join(one + "=None" for one in keywords)}):
            own = dict({", ".join(f"{one}={one}" for one in keywords)})
            return super().{method}(*given, **{{k: v for k, v in own.items() if v}})''', names)
    return names["Own"](deadline=60, hedge_after=60)
prepare_many, events, people = json.load(sys.stdin)
message = django.core.mail.EmailMessage(
    to=people, headers={"X-Quell-Tag": "spring"}, connection=django.core.mail.get_connection(
        client=subclass(quell_client.Client, "prepare_many", prepare_many), wait=60,
        stream="marketing", delivery_backend="django.core.mail.backends.locmem.EmailBackend"))
message.send()
print(*(message.quell_status[one] for one in people))
"""
FEED = DJANGO.partition("message =")[0] + """
async def first(): return await subclass(quell_client.AsyncClient, "events", events).changes(
    stream="marketing").__anext__()
print(next(subclass(quell_client.Client, "events", events).changes(stream="marketing")).reason,
      asyncio.run(first()).reason)
"""
FIRST = "stream topic refs message tag"
PYTHON_RELEASES = {
    "0.3.0": (FIRST, "after stream"),
    "0.4.0": (f"{FIRST} attributes uncounted_tag", "after stream addresses"),
    "0.7.0": (f"{FIRST} attributes uncounted_tag fail_open_after",
              "after stream addresses all_tenants"),
    "0.8.0": (f"{FIRST} attributes uncounted_tag tag_links fail_open_after",
              "after stream addresses all_tenants")}


@pytest.fixture(scope="module")
def people(node):
    both = [address(), address()]
    Api(node).suppress(both[1])
    return both


@pytest.mark.parametrize("release", PYTHON_RELEASES)
def test_python(cluster, people, release):
    """The first response is lost, after which the backend has a use for the newest keywords."""
    def output(program, nodes=""):
        given = [*map(str.split, PYTHON_RELEASES[release]), people]
        return run(sys.executable, "-c", program, input=json.dumps(given), env=environment(
            cluster, ROOT / "Clients" / "Python", libraries(), nodes=nodes)).split()

    with OneUrl(cluster) as url:
        url.change("healthy", ("reset", "healthy"))
        assert output(DJANGO, url.url) == ["sent", "suppressed"]
    assert [one.get("tag") for one in url.passed] == ["spring", None]
    assert url.passed[1].get("tag_links", False) == (release == "0.8.0")
    assert output(FEED) == ["unsubscribe"] * 2


RUBY = """
require "action_mailer"; require "quell/mailer"
class OwnNodes < Quell::Nodes
  def post(path, body, seconds, headers = {}) = super
end
class Own < Quell::Client
  def check(addresses, stream:, topic: nil, tag: nil, uncounted_tag: nil, message: nil,
            attributes: nil, deadline: nil) = super
  def prepare(addresses, stream:, topic: nil, tag: nil, refs: nil, message: nil,
              attributes: nil, deadline: nil) = super
end
class Traced < Own
  def prepare(*, **) = super
end
class Resets < ActionMailer::Base
  self.delivery_method = :test
  def reset(to) = mail(to:, from: "shop@example.com", body: "Hello")
end
nodes = OwnNodes.new(ENV["QUELL_NODES"], ENV["QUELL_KEY"], {})
[Quell::Client, Own, Traced].product(%w[FREE BLOCKED]) do |kind, name|
  Quell::Mailer.configure(client: kind.new(nodes:), unclassified: "transactional",
                          fail_open_streams: ["transactional"], fail_open_after: 600,
                          logger: Logger.new(nil))
  puts Resets.reset(ENV[name]).message.tap(&:deliver).quell_status.values
end
"""
# The interface of 0.5.0, and that of 0.6.0 to 0.8.0.
PHP = "".join(r"""
$quell = new Quell\Client(new class (new Quell\Fake()) implements Quell\Nodes {
    public function __construct(private $fake) {}
    public function isStalled(): bool { return false; }
    public function post(string $path, array $body, float $seconds, Closure $read,
        string $id = ''MORE): mixed { return $this->fake->post(...func_get_args()); }
});
$quell->suppress(getenv('BLOCKED'), '*', reason: 'legal');
$people = [getenv('FREE'), getenv('BLOCKED')];
foreach ($quell->prepare($people, 'transactional', failsOpen: true)->all as $one) {
    echo $one->maySend() ? "sent\n" : "suppressed\n";
}""".replace("MORE", more) for more in ("", ", string $method = 'POST'"))


@pytest.mark.parametrize("language, code, count", [("ruby", RUBY, 3), ("php", PHP, 2)],
                         ids=["ruby", "php"])
def test_ruby_and_php(cluster, language, code, count):
    """PHP's client is final, but takes another implementation of `Nodes`."""
    free, blocked = address(), address()
    Api(cluster.node).suppress(blocked, "*", "*", "legal")
    with asking(language, code, cluster, "", FREE=free, BLOCKED=blocked) as program:
        assert program.communicate()[0].split() == ["sent", "suppressed"] * count


@needs_node
def test_node(cluster, people, tmp_path):
    assert Project(tmp_path, [cluster.node.http], cluster.api_key).evaluate("""
        const seen = new Set();
        class Own extends Quell {
          prepare(people, { stream, topic, message, tag, attributes, refs, ...newer }) {
            seen.add(JSON.stringify(newer));
            return super.prepare(people, { stream, topic, message, tag, attributes, refs });
          }
        }
        const mailer = useQuell(
          createTransport({ streamTransport: true }), new Own({ deadlineMs: 60_000 }), NEWS);
        const { recipients } = await mailer.sendMail(
          { from: "news@example.com", to: given.people, headers: { "X-Quell-Tag": "spring" } });
        return [...recipients.map((one) => one.status), ...seen];""", people=people) == [
        "sent", "suppressed", "{}"]
