"""pgbouncer between a driver and the server, pooling sessions and transactions."""

import socket
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import psycopg2
from psycopg2 import errors

SETTINGS = """[databases]
postgres = host=127.0.0.1 port={server} dbname=postgres
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = {port}
unix_socket_dir =
auth_type = trust
auth_file = {folder}/users
admin_users = postgres
pool_mode = {mode}
default_pool_size = 2
server_check_delay = 0
"""


def free_port():
    with socket.socket() as sock:
        sock.bind(("127.0.0.1", 0))
        return sock.getsockname()[1]


def connect(port, database="postgres", **more):
    connection = psycopg2.connect(host="127.0.0.1", port=port, user="postgres", dbname=database, **more)
    connection.autocommit = True
    return connection


def ask(connection, query, *values):
    with connection.cursor() as cursor:
        cursor.execute(query, values)
        return cursor.fetchall() if cursor.description else cursor.statusmessage


def use(port, mode):
    """More clients than there are connections to the server: they take turns."""
    clients = [connect(port, application_name=f"client {n}") for n in range(2 if mode == "session" else 5)]
    first, second = clients[:2]
    print(ask(first, "CREATE TABLE moves (id int PRIMARY KEY, client int)"))
    for n, client in enumerate(clients):
        print(ask(client, "INSERT INTO moves VALUES (%s, %s)", n, n), ask(client, "SHOW application_name"))
    first.autocommit = False
    print(ask(first, "UPDATE moves SET client = 7 WHERE id = 0"), ask(second, "SELECT client FROM moves WHERE id = 0"))
    first.rollback()
    print(ask(second, "SELECT id, client FROM moves ORDER BY id"))
    try:
        ask(second, "INSERT INTO moves VALUES (0, 0)")
    except errors.UniqueViolation as error:
        print(error.pgcode, error)
    if mode == "session":  # what a session leaves is taken away before the next one: DISCARD ALL
        ask(second, "SET search_path = nowhere")
        ask(second, "PREPARE left_over AS SELECT 1")
        ask(second, "CREATE TEMPORARY TABLE mine (a int)")
        second.close()
        clients[1] = second = connect(port)
        print(ask(second, "SHOW search_path"), ask(second, "SELECT name FROM pg_prepared_statements"),
              ask(second, "SELECT to_regclass('mine')"))
    for client in clients:
        client.close()
    last = connect(port)
    print(ask(last, "DROP TABLE moves"))
    last.close()


def main(server):
    for mode in ("session", "transaction"):
        with tempfile.TemporaryDirectory() as folder:
            port = free_port()
            Path(folder, "users").write_text('"postgres" ""\n', encoding="ascii")
            settings = Path(folder, "settings.ini")
            settings.write_text(SETTINGS.format(server=server, port=port, folder=folder, mode=mode), encoding="ascii")
            Path(folder).chmod(0o755)
            # It refuses to run as root.
            pooler = subprocess.Popen(["/usr/sbin/pgbouncer", "-q", "-u", "postgres", settings],
                                      stdin=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True)
            try:
                deadline = time.monotonic() + 20
                while True:
                    try:
                        admin = connect(port, "pgbouncer")
                        break
                    except psycopg2.OperationalError:
                        if pooler.poll() is not None or time.monotonic() > deadline:
                            raise
                print(mode)
                use(port, mode)
                admin.close()
            finally:
                pooler.terminate()
                log = pooler.communicate()[1]
            if "ERROR" in log:
                print(log)


main(int(sys.argv[1]))
