#!/usr/bin/python3
"""Generates the reference pages for dbctl, settings, the schema orrery, and types, functions and extensions from the
built programs. Fails if a page in docs differs; --write updates the pages instead."""

import argparse
import collections
import difflib
import re
import textwrap
from collections.abc import Iterable, Iterator

from harness.lone_node import LoneNode
from harness.run import ROOT, Run, check, main
from harness.wire import ServerError, Session

COMMAND = "tests/cluster/references.py --write"
OPTION = r"--[\w-]+"
PURPOSES = {
    "advice": "[Advice](monitoring.md#advice) for the current database.",
    "advice_results": "The advice that was applied, with the mean time of its statements before and after.",
    "alerts": "The firing and the recently resolved [alerts](alerts.md).",
    "capacity": "Each node's use of resources, with peaks and trends of up to seven days.",
    "metric_history": "The [stored metrics](monitoring.md#metric-history). Restrict `name`: at most 250,000 rows.",
    "metrics": "The current [metrics](metrics.md) of all nodes.",
    "range_load_history": "The 64 busiest ranges: every ten seconds for half an hour, and every ten minutes for a day.",
    "slow_statements": "Recent [slow executions](monitoring.md#slow-statements-and-traces).",
    "statement_history": "[Past statements](monitoring.md#history). Restrict `hour`: at most 250,000 rows.",
    "lock_history": "[Past lock waits](monitoring.md#history). Restrict `hour`.",
    "statement_plans": "The plans that each statement has used, with the rows of a sampled execution.",
    "statements": "[Statement statistics](monitoring.md#statements) of all nodes.",
    "team_usage": "What [roles and databases](security.md#quotas-and-weights) use of this node.",
    "traces": "The steps of [traced statements](monitoring.md#slow-statements-and-traces).",
    "transaction_records": "The stored transaction records; short transactions have none. `key` is for superusers.",
    "backup_schedules": "The [backup schedules](backup.md#schedules) and their latest results.",
    "cache": "[Cache statistics](redis.md#cache-statistics-and-hot-keys) of each node.",
    "cache_keys": "The keys that Redis clients [read most](redis.md#cache-statistics-and-hot-keys).",
    "events": "The recent [events](operating.md#events-and-logs) of all live nodes.",
    "hot_ranges": "The [ranges with load](scaling.md#inspect-ranges), busiest first.",
    "placement_violations": "Ranges that do not meet their [placement rule](zones.md#placement-rules), and why.",
    "ranges": "All [ranges](scaling.md#inspect-ranges), with the OIDs of their tables and indexes.",
    "index_faults": "Index entries that disagree with their table; `REINDEX` repairs them. Reads all indexed tables.",
    "jobs": "The running and finished [jobs](schema_changes.md#jobs) of the cluster.",
    "verification": "When the [audit](verification.md) last proved each table of each database, and what it found.",
    "rehearsals": "The [scheduled rehearsals](backup.md#rehearsals) and their latest results.",
    "cold_tables": "The [cold tables](cold_data.md) of the current database; `bytes` is their size in the bucket.",
    "cold_rules": "The current database's rules that [move old partitions](cold_data.md#move-partitions-by-age).",
    "subscriptions": "The state and lag of the current database's [subscriptions](replication.md#subscriptions).",
    "redis": "Runs a [Redis command](redis_scripts.md#commands-in-sql) in the current transaction, for any role.",
    "move_to_cold": "Starts moving a table to [object storage](cold_data.md) and returns the job number.",
    "move_to_local": "Starts bringing a cold table back and returns the job number.",
    "repair_rate": "Returns the [repair rate](production.md#repair) of this node, in MiB a second.",
    "set_repair_rate": "Sets the [repair rate](production.md#repair) of all nodes: 0 is unlimited, NULL the default.",
    "set_cold_rule": "Moves a table's partitions to object storage [as they age](cold_data.md#move-partitions-by-age).",
    "drop_cold_rule": "Removes the rule of `set_cold_rule`. Cold partitions stay cold.",
    "cancel_job": "Cancels a job of `orrery.jobs`.",
    "pause_job": "Pauses a job of `orrery.jobs`.",
    "resume_job": "Resumes a paused job.",
    "create_change_feed": "Starts a [change feed](change_feeds.md) and returns its job number.",
    "create_backup": "Starts a backup of the cluster and returns its job number. Only `url` is required.",
    "drop_backup_schedule": "Removes a backup schedule, but not its backups.",
    "drop_rehearsal": "Removes a scheduled rehearsal.",
    "rehearse_restore": "Starts one rehearsal and returns its job number. Only `url` is required.",
    "scatter": "`ALTER TABLE … SCATTER`. Returns the number of ranges moved.",
    "standby": "One step of [`dbctl standby`](standby.md), or with `'status'` the state of this cluster.",
    "split_at": "`ALTER TABLE … SPLIT AT` for one key, given as the text of a row, such as `'(17,abc)'`.",
    "unsplit_all": "`ALTER TABLE … UNSPLIT ALL`. Returns the number of boundaries unpinned.",
    "unsplit_at": "`ALTER TABLE … UNSPLIT AT` for one key, given as for `split_at`.",
    "schedule_backup": "Creates a [backup schedule](backup.md#schedules). The arguments after `keep` are optional.",
    "put_extension_file": "Stores one file of an [extension](postgresql.md#adding-extensions); NULL removes it.",
    "next_cron_time": "Returns the next time of a `pg_cron` schedule after the given one, for any role.",
    "audit_step": "Used by the [audit](verification.md) to check one page of a table. Its format is internal.",
    "schedule_rehearsal": "Schedules a [rehearsal](backup.md#rehearsals). The arguments after `every` are optional.",
}
# Of the columns whose names do not tell.
MEANINGS = {
    "advice.kind": "one of the [kinds of advice](monitoring.md#advice)",
    "advice.undo": "the statement that reverses `statement`",
    "alerts.severity": "`warning` or `critical`",
    "alerts.subject": "the node, job, process or statement concerned",
    "alerts.resolved": "NULL while it is firing",
    "cache.clients": "connections of Redis clients",
    "cache.hits": "keys that they have read since the node started, and that existed; the others are `misses`",
    "cache.rows": "row versions and index entries in the version cache; `bytes` is their size",
    "cache.lent_bytes": "memory of rows that have no replica on the node; at most 32 MiB",
    "cache.reads_lent": "reads by key, including SQL's, that were served under a follower read lease",
    "cache.reads_asked": "such reads that were sent to the leaseholder",
    "capacity.cpu": "the share of the node's CPUs in use, from 0 to 1",
    "capacity.days_until_full": "NULL if the disk is not filling, or during the first hour",
    "capacity.trend_seconds": "the period that the peak and the trend cover",
    "cold_tables.prefix": "of the objects' names below `url`",
    "events.evidence": "details as a JSON object",
    "jobs.node": "the node that runs it",
    "jobs.kind": "one of the [kinds of job](schema_changes.md#jobs); a backup is `create`",
    "jobs.state": "`running`, `paused`, `done`, `failed` or `cancelled`",
    "jobs.phase": "the current step as free text, or `retrying:` and the last error",
    "jobs.schedule": "the schedule that started it",
    "metric_history.seconds": "the length of the interval",
    "verification.proven": "the oldest of the next three",
    "verification.backup": "the timestamp of the last backup that matched",
    "verification.obstacle": "why the latest check could not be made",
    "rehearsals.restored": "the time that the last successful run restored",
    "subscriptions.state": "`copying`, `following`, `interrupted` (see `error`) or `disabled`",
    "subscriptions.applied_lsn": "all of the publisher's earlier commits are applied",
    "subscriptions.lag": "the age of the publisher's state that has been applied",
    "transaction_records.state": "`pending`, `staging` (committing), `committed` or `aborted`",
}
SHORT_TYPES = {"timestamp with time zone": "timestamptz", "double precision": "float8"}
CATEGORIES = {"Numbers": "N", "Strings": "S", "Dates and times": "DT", "Ranges": "R", "Network addresses": "I"}
KINDS = {"Aggregate functions": "a", "Window functions": "w", "Other functions": "f"}
SUPPORT_FUNCTION = re.compile(r".*(cmp|larger|smaller|handler|send|typmodin)|tsvector_unnest|"
                              r"xml(parse|serialize)_.*|xml_is_document|pg_is_json.*")
# Functions that implement an operator and are also called by name.
ALSO_OPERATORS = re.compile(r"array_(append|prepend|cat)|starts_with|jsonb?_extract_path(_text)?|jsonb_exists.*|"
                            r"delete|exist|slice|(l1|l2|cosine)_distance")


def wrap(text: str, indent: str = "") -> str:
    return textwrap.fill(text, 120, subsequent_indent=indent, break_long_words=False, break_on_hyphens=False)


def names(items: Iterable[str]) -> str:
    return ", ".join(f"`{item}`" for item in sorted(set(items)))


def option_item(syntax: str, meaning: str) -> str:
    """Turns the parser's notation into sentences."""
    notes = []
    for pattern, note in ((r" Excludes: (.*)", "Not with {}."), (r" Needs: (.*)", "Requires {}."),
                          (r" \(Env:(\w+)\)", "Variable: `{}`."), (r" (REQUIRED)", "Required."),
                          (r" (\.\.\.)", "May be repeated."), (r"=(.*)", "Default: `{}`."),
                          (r":\w+ in \[(\S+) - (\S+)\]", "From {} to {}.")):
        if found := re.search(pattern, syntax):
            syntax = syntax.replace(found[0], "")
            notes.insert(0, note.format(*found.groups()).replace(" --", ", --").replace(", --", " --", 1))
    syntax = re.sub(r"TEXT:\{(.*)\}", lambda choices: choices[1].replace(",", "|"), syntax.replace("{false}", ""))
    syntax = re.sub(r"\b(U?INT|FLOAT)(:\w+)?", "NUMBER", syntax).replace(",-", ", -")
    return wrap(" ".join([f"* `{syntax}`: {meaning.rstrip('.')}.", *notes]), "  ")


def options_of(help_text: str) -> list[str]:
    """The arguments and options of a help text, as list items."""
    items = []
    for section in re.findall(r"^(?:Positionals|Options):\n((?: .*\n)+)", help_text, re.M):
        for first, second in re.findall(r"^  (\S.*)\n(?: {30}(.*)\n)?", section, re.M):
            syntax, meaning = (first, second) if second else (first[:28].strip(), first[28:])
            check(meaning.strip(), f"{syntax} has no description")
            items.append(option_item(syntax, meaning))
    return items


def commands(run: Run, words: list[str]) -> Iterator[tuple[str, str]]:
    """The name and the help text of each command."""
    text = run.command([run.bin / "dbctl", *words, "--help"])
    children = re.findall(r"^  (\S+)", text.partition("\nSubcommands:\n")[2], re.M)
    for child in children:
        yield from commands(run, [*words, child])
    if not children:
        yield " ".join(words), text


def option_name(item: str) -> str:
    return item.split("`")[1].split()[0]


def dbctl_page(run: Run) -> Iterator[str]:
    texts = dict(commands(run, []))
    common = options_of(texts["init"])
    options = {name: [item for item in options_of(text) if item not in (common if "  --host " in text else common[:1])]
               for name, text in texts.items()}
    uses = collections.Counter(item for items in options.values() for item in items)
    # Of the meanings that a name has, the most frequent one is shared.
    shared = {option_name(item): item for item, count in reversed(uses.most_common())
              if count > 2 and item.startswith("* `--")}
    yield wrap("`dbctl` administers a cluster. Its exit status is 0 for success, 1 for failure and 2 for incorrect "
               "usage. In the examples, replace the hosts, locations and numbers with yours.")
    yield "## Common options\n\nAll commands marked with † connect to a node's node-to-node port, and take these:"
    yield "\n".join(common)
    yield "## Shared options\n\nThese have the same meaning in all commands that list them after \"Also\":"
    yield "\n".join(sorted(shared.values()))
    for name, text in texts.items():
        also = names(option_name(item) for item in options[name] if item in shared.values())
        usage, _, examples = text.partition("Examples:\n")
        unknown = set(re.findall(OPTION, examples)) - set(re.findall(OPTION, usage))
        check(not unknown, f"an example of dbctl {name} has the unknown options {unknown}")
        yield f"## dbctl {name}"
        yield wrap(text.splitlines()[0] + (".†" if "  --host " in text else ".") + (also and f" Also: {also}."))
        yield "\n".join(item for item in options[name] if item not in shared.values())
        yield from (f"Example: `{example.strip()}`" for example in examples.strip().splitlines())


def schema_page(session: Session) -> Iterator[str]:
    yield wrap("Every database has the schema `orrery`, with views and functions for the whole cluster. Its functions "
               "are for superusers, except that a table's owner may change its ranges. Their names must be qualified "
               "with the schema.")
    yield wrap("Every role can read the views, with these exceptions: `backup_schedules`, `cold_rules`, "
               "`cold_tables`, `events`, `jobs`, `rehearsals` and `subscriptions` need `pg_monitor`, and `cache_keys`, "
               "`index_faults` and `verification` need `pg_read_all_data`.")
    yield "## Views"
    for oid, name in session.rows("SELECT oid, relname FROM pg_class WHERE relnamespace = 'orrery'::regnamespace "
                                  "ORDER BY 2"):
        columns = session.rows("SELECT attname, format_type(atttypid, NULL) FROM pg_attribute "
                               f"WHERE attrelid = {oid} AND attnum > 0 ORDER BY attnum")
        yield f"### orrery.{name}\n\n{PURPOSES[name]}"
        yield wrap("Columns: "
                   + ", ".join(f"`{column}` {SHORT_TYPES.get(kind, kind)}" for column, kind in columns) + ".")
        yield "\n".join(f"* `{column}`: {text}." for column, _ in columns if (text := MEANINGS.get(f"{name}.{column}")))
    yield "## Functions"
    # pg_proc does not have the names of the arguments.
    source = (ROOT / "src/sql/binder/expr/bind_function.cc").read_text(encoding="utf-8")
    for name, types, result in session.rows("SELECT proname, oidvectortypes(proargtypes), prorettype::regtype "
                                            "FROM pg_proc WHERE pronamespace = 'orrery'::regnamespace ORDER BY 1"):
        defaults = ""
        if named := re.search(rf'{{"{name}",\s*{{(.*?)}}(?:,\s*false,\s*{{}},\s*{{(.*)}}}},)?', source):
            arguments = re.findall(r"\w+", named[1])
            types = ", ".join(map(" ".join, zip(arguments, types.split(", "), strict=True)))
            defaults = ", ".join(f"`{argument} => '{value[1:-1]}'`" for argument, value
                                 in zip(arguments, (named[2] or "").split(", ")) if value.startswith('"'))
        yield f"### orrery.{name}\n\n{PURPOSES[name]}"
        yield wrap((types and f"Arguments: `{types}`. ") + f"Result: `{result}`."
                   + (defaults and f" Defaults: {defaults}."))


def functions(session: Session, condition: str) -> Iterator[str]:
    """Omits support functions, and those that are in the catalog but fail as unsupported."""
    operators = {oid for oid, in session.rows("SELECT oprcode::oid FROM pg_operator")}
    for oid, name, types, result in session.rows("SELECT oid, proname, oidvectortypes(proargtypes), "
                                                 f"prorettype::regtype FROM pg_proc WHERE {condition}"):
        if (re.search("cstring|internal", types + result) or SUPPORT_FUNCTION.fullmatch(name)
                or (oid in operators and not ALSO_OPERATORS.fullmatch(name))):
            continue
        arguments = ", ".join("NULL" if "any" in kind else f"NULL::{kind}" for kind in types.split(", ") if kind)
        try:
            session.query(f'PREPARE probe AS SELECT "{name}"({arguments}); DEALLOCATE probe')
        except ServerError as error:
            if error.sqlstate == "0A000" and result != "record":  # those lack a column definition list here
                continue
        yield name


def types_of(session: Session, condition: str) -> list[str]:
    return [name for name, in session.rows("SELECT format_type(oid, NULL) FROM pg_type WHERE typtype IN "
                                           f"('b', 'r', 'm') AND typcategory <> 'A' AND {condition}")]


def features_page(session: Session) -> Iterator[str]:
    yield wrap("These objects work as described in the manual of PostgreSQL 15, apart from the "
               "[differences](../guide/postgresql.md). In psql, `\\df NAME` shows a function's arguments and "
               "`\\doS` lists the operators. Syntax such as `COALESCE`, and the support functions of types and "
               "operators, are omitted.")
    yield "## Types\n\nArrays and [user-defined types](../guide/types.md) are supported too."
    groups = {title: f"typcategory::text ~ '[{codes}]' AND typname !~ '^reg'" for title, codes in CATEGORIES.items()}
    groups["Others"] = f"NOT ({' OR '.join(groups.values())})"
    yield "\n".join(wrap(f"* **{title}**: {names(types_of(session, rule))}", "  ") for title, rule in groups.items())
    for title, kind in KINDS.items():
        yield f"## {title}"
        yield wrap(names(functions(session, f"prokind = '{kind}' AND pronamespace <> 'orrery'::regnamespace")))
    yield "## Extensions"
    yield wrap("Enable an extension with `CREATE EXTENSION`. `btree_gist` is accepted so that dumps "
               "load; exclusion constraints work without it.")
    for name, version in session.rows("SELECT name, default_version FROM pg_available_extensions "
                                      "WHERE installed_version IS NULL ORDER BY 1"):
        if name == "earthdistance":
            session.query("CREATE EXTENSION cube")  # which it requires
        new_type, new_function = ("oid <> ALL ('" + session.value(f"SELECT array_agg(oid) FROM {catalog}") + "')"
                                  for catalog in ("pg_type", "pg_proc"))
        session.query(f'CREATE EXTENSION "{name}"')
        parts = {"Types": names(types_of(session, new_type)), "Functions": names(functions(session, new_function))}
        lists = "".join(f" {title}: {text}." for title, text in parts.items() if text)
        yield wrap(f"**{name}** {version}.{lists}")
        session.query(f'DROP EXTENSION "{name}"; DROP EXTENSION IF EXISTS cube')


def settings_page(session: Session) -> Iterator[str]:
    settings = session.rows("SELECT name, vartype, coalesce(boot_val, '') || coalesce(' ' || unit, ''), short_desc "
                            "FROM pg_settings WHERE context IN ('user', 'superuser') OR name ~ '^orrery' "
                            "ORDER BY lower(name)")
    yield "## Settings of OrreryDB\n\nEach is shown with its type and default."
    yield "\n".join(wrap(f"* `{name}` ({kind}, `{default or 2 * chr(39)}`): {meaning}", "  ")
                    for name, kind, default, meaning in settings if name.startswith("orrery."))
    yield "## Settings of PostgreSQL"
    yield wrap("These are accepted, and have the defaults in parentheses. PostgreSQL's manual describes them and their "
               "types. Some [have no effect](differences.md#settings).")
    yield wrap(", ".join(f"`{name}`" + (default and f" ({default})")
                         for name, _, default, _ in settings if not name.startswith("orrery.")))


def check_options(run: Run) -> None:
    """The page on server options has each option with its default, and no other."""
    page = (ROOT / "docs/guide/options.md").read_text(encoding="utf-8")
    items = {option_name(item): item for item in options_of(run.command([run.bin / "dbserver", "start", "--help"]))[1:]}
    different = set(re.findall(f"`({OPTION})", page)) ^ {*items, "--format"}
    check(not different, f"options.md and dbserver start differ in {different}")
    for name, item in items.items():
        if default := re.search(r"Default:\s+`(.*)`", item):
            check(re.search(rf"`{name}( [^`]+)?` \(`?{re.escape(default[1])}`?\)", page),
                  f"options.md lacks the default {default[1]} of {name}")


def test(run: Run) -> None:
    check_options(run)
    node = LoneNode(run, "node")
    node.start()
    with Session(node.port, timeout=60) as session:
        for file, title, parts in (("guide/dbctl.md", "dbctl", dbctl_page(run)),
                                   ("guide/settings.md", "Settings", settings_page(session)),
                                   ("guide/orrery_schema.md", "The schema orrery", schema_page(session)),
                                   ("reference/functions.md", "Types, functions and extensions",
                                    features_page(session))):
            text = "\n\n".join([f"# {title}", f"<!-- Generated by {COMMAND} -->", *filter(None, parts)]) + "\n"
            page = ROOT / "docs" / file
            if run.options.write:
                page.write_text(text, encoding="utf-8")
            changes = "\n".join(difflib.unified_diff(page.read_text(encoding="utf-8").split("\n"), text.split("\n")))
            check(not changes, f"{file} is out of date: run {COMMAND}\n{changes}")
    node.stop()


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--write", action="store_true", help="update the pages")


if __name__ == "__main__":
    main(test, "references", 60, add_options)
