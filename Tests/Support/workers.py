"""A long-running sending worker for each client, which sends password resets that may fail open."""

import contextlib
import sys

import guide
from cluster import DEADLINE, ROOT
from installing import environment, libraries
from mailers import FRAMEWORKS, RECEIPT, Application
from node_package import installed

TAG = "resets"
# These programs take the commands `configure` and `deliver` of `mailers.Application`.
PYTHON = """
import json, sys, quell_client
def configure(_, given, settings):
    global client, seconds
    seconds = settings["fail_open_after"]
    client = quell_client.Client(given["nodes"], deadline=seconds, hedge_after=seconds)
def deliver(mail):
    one = client.prepare(mail["to"][0], stream="transactional", tag=mail["headers"]["X-Quell-Tag"],
                         fail_open_after=seconds)
    return {"": "unchecked" if one.is_unchecked else "sent" if one.may_send else "suppressed"}
"""
DJANGO = PYTHON + """
import django.conf, django.core.mail
django.conf.settings.configure(EMAIL_BACKEND="quell_client.django.EmailBackend")
def deliver(mail):
    connection = django.core.mail.get_connection(
        client=client, stream="transactional", wait=0, fail_open_streams=["transactional"],
        fail_open_after=seconds, delivery_backend="django.core.mail.backends.locmem.EmailBackend")
    message = django.core.mail.EmailMessage(
        to=mail["to"], headers=mail["headers"], connection=connection)
    message.send()
    return message.quell_status
"""
PYTHON_LOOP = """
for name, *arguments in map(json.loads, sys.stdin):
    print(json.dumps({"value": globals()[name](*arguments)}), flush=True)
"""
NODEMAILER = """
const { Quell, useQuell } = require(`${process.env.NODE_PATH}/quell-client`);
let mailer;
const commands = {
  configure(_, { nodes }, settings) {
    const millis = settings.fail_open_after * 1000;
    mailer = useQuell(
      require("nodemailer").createTransport({ streamTransport: true }),
      new Quell({ nodes, hedgeAfterMs: millis }),
      { stream: "transactional", failOpenStreams: ["transactional"], failOpenAfterMs: millis });
    return null;
  },
  deliver: async (mail) => ({ "": (await mailer.sendMail(mail)).recipients[0].status }),
};
require("readline").createInterface(process.stdin).on("line", async (line) => {
  const [name, ...given] = JSON.parse(line);
  console.log(JSON.stringify({ value: await commands[name](...given) }));
});
"""


class Worker(contextlib.ExitStack):
    """`prefix` is the start of the command, such as `unshare`."""

    def __init__(self, client, cluster, prefix=()):
        super().__init__()
        self.client, self.cluster, self.prefix = client, cluster, prefix
        if client == "swift":
            return
        variables = environment(cluster, ROOT / "Clients" / "Python")
        if client == "nodemailer":
            command, variables["NODE_PATH"] = ["node", "-e", NODEMAILER], str(installed())
        elif client == "django":
            command = [sys.executable, "-c", DJANGO + PYTHON_LOOP]
            variables["PYTHONPATH"] += f":{libraries()}"
        else:
            command = FRAMEWORKS.get(client, [sys.executable, "-c", PYTHON + PYTHON_LOOP])
        self.program = self.enter_context(Application([*prefix, *command], **variables))

    def use(self, url, seconds=DEADLINE):
        """Starts with a new client, which fails open after that time. Swift's never does."""
        if self.client == "swift":
            self.program = self.enter_context(
                guide.Program([*self.prefix, guide.WORKER], [url], self.cluster.api_key))
        else:
            self.program.configure(self.cluster, None, {"nodes": [url]}, fail_open_after=seconds,
                                   fail_open_streams=["transactional"])

    def send(self, who):
        """Returns `sent`, `suppressed`, `unchecked`, or for Swift `unknown`."""
        if self.client == "swift":
            word, = self.program.ask(who)
            return {"send": "sent", "drop": "suppressed"}.get(word, word)
        result = self.program.send(who, **RECEIPT, headers={"X-Quell-Tag": TAG})
        return result["error"] or next(iter(result["value"].values()))


# Programs that use a client directly. `ask` prints the decision about an address, which it takes
# from the environment.
ASKING = {
    "python": ([sys.executable, "-c"], """
import atexit, os, signal, sys, quell_client
quell = quell_client.Client(deadline=600, hedge_after=600)
def ask(name):
    one = quell.check(os.environ[name], stream="transactional")
    print("unknown" if one.ask_again else "allow" if one.may_send else "deny", flush=True)
"""),
    "node": (["node", "-e"], """
const { Quell } = require(`${process.env.NODE_PATH}/quell-client`);
const quell = new Quell({ deadlineMs: 600_000, hedgeAfterMs: 600_000 });
const ask = (name) => quell.check([process.env[name]], { stream: "transactional" }).then(
  (all) => console.log(all.toSend[0] ? "allow" : all.toDrop[0] ? "deny" : "unknown"));
"""),
    "ruby": (["ruby", "-I", ROOT / "Clients/Ruby/lib", "-rquell/client", "-e"], """
QUELL, $stdout.sync = Quell::Client.new(deadline: 600), true
def ask(name)
  one = QUELL.check([ENV[name]], stream: "transactional").all.first
  puts one.unknown? ? "unknown" : one.may_send? ? "allow" : "deny"
end
"""),
    "php": (["php", "-r"], f"$source = '{ROOT}/Clients/PHP/src/';" + r"""
spl_autoload_register(fn ($class) => require $source . substr($class, 6) . '.php');
$quell = new Quell\Client(deadline: 600);
$ask = function ($name) use ($quell) {
    $one = $quell->check([getenv($name)], 'transactional')->all[0];
    echo $one->isUnknown() ? 'unknown' : ($one->maySend() ? 'allow' : 'deny'), "\n";
};
pcntl_async_signals(true);
"""),
}


def asking(language, code, cluster, url, prefix=(), **people):
    """Starts a program that ends with `code`."""
    command, start = ASKING[language]
    variables = environment(cluster, ROOT / "Clients" / "Python", nodes=url) | people
    if language == "node":
        variables["NODE_PATH"] = str(installed())
    return Application([*prefix, *command, start + code], **variables)
