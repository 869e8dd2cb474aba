"""Every command that reads YAML names the line of an error, and a character that editors hide."""

import pytest

from cluster import quell


@pytest.fixture(params=["config", "settings", "manifest"])
def refusal(request, cluster, tmp_path):
    """Returns the error for a text, in which KEY becomes a top-level key of that kind of file."""
    file = tmp_path / "function.yaml"
    key, words = {
        "config": ("zone", ("config", "check", file)),
        "settings": ("tenants", ("settings", "apply", file, "--cluster", cluster.file)),
        "manifest": ("name", ("fn", "build", tmp_path)),
    }[request.param]

    def run(text):
        file.write_bytes(text.replace("KEY", key).encode())
        done = quell(*words)
        assert done.returncode == 78 and len(done.stderr.splitlines()) == 1, done
        return done.stderr
    return run


@pytest.mark.parametrize("text, cause", [
    ("KEY:\u00a0a\nb: c\n", "line 1 has a no-break space"),
    ("# a\r\nKEY:\u202fa\r\n\r\nb: c\r\n", "line 2 has a no-break space"),
    ("KEY:\u00a0a\n", "line 1 has a no-break space"),
    ("KEY:\n\ta: {}\n", "line 2 has a tab"),
    ("KEY:\n  a:\u3000b\n  c: d\n", "line 2 has a full-width space"),
    ("\u00a0KEY: a\n", "<no-break space>"),
    ("KEY\u200b: a\n", "<zero-width space>"),
    ("KEY:\n  \u00a0a\n", "no-break space"),
    ("KEY: a\nKEY: b\n", "is set twice"),
    ("\nKEY: a\x01\n", "function.yaml:2: not YAML"),
    ("KEY: 'a\n\nb: c\n", "from line 1"),
])
def test_the_cause_is_named(refusal, text, cause):
    assert cause in refusal(text)


def test_a_space_between_words_is_not_blamed(refusal):
    error = refusal("KEY: a\u00a0b #\tnote\nc: d: e\n")
    assert error.endswith(":2: not YAML: mapping values are not allowed in this context\n")
