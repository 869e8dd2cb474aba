"""Imports lists over HTTP, and undoes them."""

import datetime

from api import Api


def moment():
    """Now, as a command line takes it."""
    return datetime.datetime.now(datetime.UTC).isoformat().replace("+00:00", "Z")


def decisions(api, *people):
    return [result["decision"] for result in api.check_many(list(people))]


def post(node, rows, query="stream=marketing&topic=news"):
    """Imports over HTTP; returns the import's ID."""
    text = "".join(f"{row}\n" for row in rows)
    return Api(node).ok("POST", f"/v1/import?{query}", text, media_type="text/csv")["id"]


def undo(node, id):
    """Undoes an import over HTTP; returns how many were lifted, and how many stay."""
    done = Api(node).ok("POST", f"/v1/import?undo={id}")
    return done["accepted"], done["already"]
