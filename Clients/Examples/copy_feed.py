"""Copies the change feed into SQLite, and resumes from its stored cursor after a restart.

Rows are keyed by recipient hash, which `quell.people(addresses)` returns for your addresses. The
API key needs the scopes `changes` and `link`.
"""

import os
import sqlite3

from quell_client import Client

own = sqlite3.connect("own.db")
own.execute("CREATE TABLE IF NOT EXISTS marks (person, stream, topic, reason, until, "
            "PRIMARY KEY (person, stream, topic, reason))")
own.execute("CREATE TABLE IF NOT EXISTS place (one INTEGER PRIMARY KEY, cursor)")
place = own.execute("SELECT cursor FROM place").fetchone()
quell = Client(os.environ["QUELL_NODES"].split(), os.environ["QUELL_KEY"])

for change in quell.changes(after=place and place[0]):
    mark = [change.person, change.stream, change.topic, change.reason]
    with own:  # Store the record and the cursor in one transaction.
        if change.suppressed:
            own.execute(
                "INSERT OR REPLACE INTO marks VALUES (?, ?, ?, ?, ?)", [*mark, change.until])
        else:
            own.execute(
                "DELETE FROM marks WHERE (person, stream, topic, reason) = (?, ?, ?, ?)", mark)
        own.execute("INSERT OR REPLACE INTO place VALUES (1, ?)", [change.cursor])
