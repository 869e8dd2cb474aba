"""A TypeScript function from the package alone, on a Debian without Swift and without Node.

It downloads a Debian, so it runs with QUELL_LIVE=full only. test_package.py has the short form.
"""

import time

import pytest

from debian import Debians, missing, packed

pytestmark = pytest.mark.integration

STEPS = """
quell fn new {name} --language ts
quell fn test {name}
quell fn deploy {name}
for port in 8100 8110 8120 8130; do
    timeout 60 sh -c "until curl -fs http://127.0.0.1:$port/f/{name}/Ada; do sleep 0.05; done"
done
"""


def test_new_test_and_deploy(tmp_path, full, figure):
    """On three voters and a cache node; the second function finds the engine compiled."""
    if not full:
        pytest.skip("downloads a Debian; in the full form: QUELL_LIVE=full")
    if program := missing():
        pytest.skip(f"{program} is not installed; run `make test-integration`")
    packed()
    machines = Debians(tmp_path, 1)
    try:
        machine = machines["n1"]
        machine.ok("apt-get install -y ./quell_*.deb")
        assert machine.run("command -v swiftc || command -v node").returncode != 0
        machine.ok("quell dev --detach --caches 1 >dev.log 2>&1")
        for name in ("first", "second"):
            begun = time.monotonic()
            assert machine.ok(STEPS.format(name=name)).count("Hello, Ada!") == 4
            figure(f"{name} function: new, test and deploy in {time.monotonic() - begun:.1f} s")
    finally:
        machines.close()
