"""A set in an embedded database. Usage: embedded_store.py ENGINE SETTING"""
import json, sys

PADDING = "x" * 500


class Sqlite:
    """The setting is that of `PRAGMA synchronous`."""

    def __init__(self, setting):
        import sqlite3

        self.error = sqlite3.Error
        self.db = sqlite3.connect("db", isolation_level=None)
        self.db.execute(f"PRAGMA synchronous = {setting}")
        self.db.execute("CREATE TABLE IF NOT EXISTS elements (element, padding)")

    def add(self, element):
        self.db.execute("INSERT INTO elements VALUES (?, ?)", (element, PADDING))

    def read(self):
        return [element for (element,) in self.db.execute("SELECT element FROM elements")]


class Lmdb:
    """The setting is `sync` or `nometasync`."""

    def __init__(self, setting):
        import lmdb

        self.error = lmdb.Error
        self.db = lmdb.open("db", metasync=setting == "sync")

    def add(self, element):
        with self.db.begin(write=True) as transaction:
            transaction.put(b"%d" % element, PADDING.encode())

    def read(self):
        with self.db.begin() as transaction:
            return [int(key) for key, _ in transaction.cursor()]


class Leveldb:
    """The setting is `continue` or `reopen`, which is what happens after a failed write."""

    def __init__(self, setting):
        import plyvel

        self.error = plyvel.Error
        self.open = lambda: plyvel.DB("db", create_if_missing=True)
        self.db = self.open()
        self.reopens = setting == "reopen"

    def connection(self):
        if self.db.closed:
            self.db = self.open()
        return self.db

    def add(self, element):
        try:
            self.connection().put(b"%d" % element, PADDING.encode(), sync=True)
        except self.error:
            if self.reopens:
                self.db.close()
            raise

    def read(self):
        return [int(key) for key, _ in self.connection()]


engine, setting = sys.argv[1:]
store = {"sqlite": Sqlite, "lmdb": Lmdb, "leveldb": Leveldb}[engine](setting)
for line in sys.stdin:
    message = json.loads(line)
    request = message["body"]
    body = {"type": request["type"] + "_ok"}
    try:
        if request["type"] == "add":
            store.add(request["element"])
        elif request["type"] == "read":
            body["value"] = sorted(set(store.read()))
    except store.error as error:
        body = {"type": "error", "code": 13, "text": repr(error)}
    body["in_reply_to"] = request["msg_id"]
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": body}), flush=True)
