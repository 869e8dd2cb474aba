"""Every command's help: which commands take --json, and that each shows an example."""

import json

import pytest

from cluster import quell


def leaves(command, path=()):
    """Every visible command without subcommands: the words that a user types, and its arguments."""
    below = [one for one in command.get("subcommands", ())
             if one["shouldDisplay"] and one["commandName"] != "help"]
    if not below:
        yield " ".join(path), command.get("arguments", ())
    for one in below:
        yield from leaves(one, (*path, one["commandName"]))


@pytest.fixture(scope="module")
def commands():
    """Each command's arguments and the text of its help, by its name."""
    tree = json.loads(quell("--experimental-dump-help").stdout)["command"]
    found = {name: (arguments, quell(*name.split(), "--help").stdout)
             for name, arguments in leaves(tree)}
    assert len(found) > 90
    return found


def test_every_command_that_prints_a_result_takes_json(commands):
    without = {name for name, (_, text) in commands.items() if "\n  --json " not in text}
    # These set up or run nodes, and print only instructions and logs.
    assert without == {"init", "serve", "dev start", "dev stop"}


def test_every_command_has_an_example_with_its_required_arguments(commands):
    for name, (arguments, text) in commands.items():
        assert "EXAMPLE" in text and f"quell {name}" in text, name
        # Without any written example, the bare command is shown.
        if f"EXAMPLE\n  quell {name}\n\n" in text:
            assert all(argument["isOptional"] for argument in arguments), name
