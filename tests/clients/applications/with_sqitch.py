"""sqitch: deploys, verifies and reverts a table and its trigger."""

import os
import pathlib
import subprocess
import sys
import tempfile

URL = f"postgresql://postgres@127.0.0.1:{sys.argv[1]}/postgres"
CHANGES = {
    "notes": ("CREATE TABLE notes (id int PRIMARY KEY, changed timestamptz);", "TABLE notes;", "DROP TABLE notes;"),
    "touch": ("CREATE FUNCTION touch() RETURNS trigger LANGUAGE plpgsql "
              "AS 'BEGIN NEW.changed = now(); RETURN NEW; END';"
              "CREATE TRIGGER touch BEFORE UPDATE ON notes FOR EACH ROW EXECUTE FUNCTION touch();",
              "DO $$ BEGIN ASSERT has_function_privilege('touch()', 'execute'); END $$;",
              "DROP TRIGGER touch ON notes; DROP FUNCTION touch;"),
}


def sqitch(*words):
    env = {**os.environ, "SQITCH_FULLNAME": "Ada", "SQITCH_EMAIL": "ada@example.org", "TZ": "UTC"}
    subprocess.run(["sqitch", *words], cwd=folder, env=env, check=True)


with tempfile.TemporaryDirectory() as folder:
    sqitch("init", "notes", "--engine", "pg")
    sqitch("target", "add", "main", f"db:{URL}")
    for name, scripts in CHANGES.items():
        sqitch("add", name, "-n", name)
        for kind, script in zip(("deploy", "verify", "revert"), scripts):
            pathlib.Path(folder, kind, f"{name}.sql").write_text(script, encoding="utf-8")
    sqitch("deploy", "--verify", "main")
    sqitch("verify", "main")
    sqitch("revert", "-y", "main")
    sqitch("log", "--format", "format:%e %n", "main")
subprocess.run(["psql", "-Xq", URL, "-c", "SET client_min_messages = error; DROP SCHEMA sqitch CASCADE"], check=True)
