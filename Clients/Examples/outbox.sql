-- The table that smtp_worker.py sends from, in the SQLite file outbox.db.
CREATE TABLE mail (
    id INTEGER PRIMARY KEY, address TEXT, text TEXT, state TEXT DEFAULT 'queued',
    due REAL DEFAULT 0);
