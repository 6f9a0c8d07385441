"""pgcli: what its session shows, and what it reads of the catalog to complete names."""

import sys

from pgcli.pgexecute import PGExecute
from pgspecial.main import PGSpecial

SESSION = r"""CREATE TABLE shops (id serial PRIMARY KEY, name text NOT NULL)
CREATE TABLE things (id int PRIMARY KEY, shop int REFERENCES shops, price numeric(8,2), tags text[], at timestamptz)
CREATE VIEW dear AS SELECT * FROM things WHERE price > 100
CREATE TYPE size AS ENUM ('small', 'large')
INSERT INTO shops (name) VALUES ('corner'), (E'two\nlines'); SELECT * FROM shops
INSERT INTO things VALUES (1, 1, 120.5, '{a,"b c"}', '2024-02-29 12:00+00'); INSERT INTO things VALUES (2)
SELECT * FROM things
\d things
\d shops
\d dear
\d+ things
\dt
\dv
\di
\ds
\dT
\du
\l
\x
SELECT wat FROM things
INSERT INTO shops VALUES (1, 'again')
BEGIN; SELECT 1; ROLLBACK
"""


def own(names):
    return sorted(name for name in names if name[0] == "public")


def main(port):
    server = PGExecute("postgres", "postgres", "", "127.0.0.1", port)
    for line in SESSION.splitlines():
        print(">", line)
        for title, rows, headers, status, _, succeeded, _ in server.run(line, PGSpecial(), str, on_error_resume=True):
            print(title, headers, *(rows or ()), status, succeeded, sep="\n")
    print(server.search_path(), "public" in server.schemata(), server.databases())
    print(own(server.tables()), own(server.views()))
    print(own(server.table_columns()), own(server.view_columns()))
    print(list(server.foreignkeys()), own(server.datatypes()), server.view_definition("dear"))
    for statement in ("DROP VIEW dear", "DROP TABLE things, shops", "DROP TYPE size"):
        print([result[3] for result in server.run(statement)])


main(sys.argv[1])
