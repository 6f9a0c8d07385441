#!/usr/bin/python3
"""`dbctl import`: one table in all the forms in which people, Windows and spreadsheets save it becomes the same rows;
what cannot be known is refused with its line."""

import json
import subprocess
import zipfile

from harness import run as run_module, servers
from harness.run import check

NAMES = ["Order No", "Customer", "Total", "Day", "Paid", "Note"]
ROWS = [[1, "Müller", 1234.5, "2024-01-31", True, 'said "hi"'], [2, "O'Neil", -3.25, "2024-02-01", False, None],
        [3, "Łódź, S.A.", 1000.0, "2024-12-24", True, "two\nlines"]]
WANTED = [("1", "Müller", "1234.5", "2024-01-31", "t", 'said "hi"'), ("2", "O'Neil", "-3.25", "2024-02-01", "f", None),
          ("3", "Łódź, S.A.", "1000", "2024-12-24", "t", "two\nlines")]


def cell(value, comma, day):
    if value is None:
        return ""
    if isinstance(value, bool):
        return str(value).lower()
    if isinstance(value, float):
        text = f"{value:,.2f}"
        return text.translate(str.maketrans(",.", ".,")) if comma else text
    text = str(value)
    if len(text) == 10 and text[4] == "-":
        text = day.format(y=text[:4], m=text[5:7], d=text[8:])
    return text


def delimited(delimiter=",", comma=False, day="{y}-{m}-{d}", end="\n", title="", rows=None):
    lines = []
    for row in [NAMES] + (ROWS if rows is None else rows):
        fields = [cell(value, comma, day) for value in row]
        quoted = ['"' + f.replace('"', '""') + '"' if any(c in f for c in delimiter + '"\n') else f for f in fields]
        lines.append(delimiter.join(quoted))
    return title + end.join(lines) + end


def workbook(path):
    """What a spreadsheet writes, as far as it matters: typed cells, shared texts, days as numbers."""
    texts, rows = [], []
    for number, row in enumerate([NAMES] + ROWS, 1):
        cells = []
        for column, value in zip("ABCDEF", row):
            place = f'<c r="{column}{number}"'
            if value is None:
                continue
            if isinstance(value, bool):
                cells.append(f'{place} t="b"><v>{int(value)}</v></c>')
            elif column == "D" and number > 1:
                cells.append(f'{place} s="1"><v>{[45322, 45323, 45650][number - 2]}</v></c>')
            elif isinstance(value, (int, float)):
                cells.append(f"{place}><v>{value}</v></c>")
            else:
                cells.append(f'{place} t="s"><v>{len(texts)}</v></c>')
                texts.append(value.replace("&", "&amp;").replace("<", "&lt;"))
        rows.append(f'<row r="{number}">{"".join(cells)}</row>')
    head = '<?xml version="1.0" encoding="UTF-8"?>'
    files = {
        "xl/workbook.xml": '<workbook xmlns:r="r"><sheets><sheet name="Hidden" state="hidden" r:id="x0"/>'
                           '<sheet name="Orders" r:id="x1"/></sheets></workbook>',
        "xl/_rels/workbook.xml.rels": '<Relationships><Relationship Id="x1" Target="worksheets/sheet1.xml"/>'
                                      '</Relationships>',
        "xl/styles.xml": '<styleSheet><cellXfs><xf numFmtId="0"/><xf numFmtId="14"/></cellXfs></styleSheet>',
        "xl/sharedStrings.xml": "<sst>" + "".join(f"<si><t>{text}</t></si>" for text in texts) + "</sst>",
        "xl/worksheets/sheet1.xml": f'<worksheet><sheetData>{"".join(rows)}</sheetData></worksheet>'}
    with zipfile.ZipFile(path, "w", zipfile.ZIP_DEFLATED) as archive:
        for name, text in files.items():
            archive.writestr(name, head + text)


def json_lines():
    lines = [json.dumps({name: value for name, value in zip(NAMES, row) if value is not None}) for row in ROWS]
    return "\n".join(lines) + "\n"


def forms():
    """Name → bytes of the file, options."""
    german = delimited(";", comma=True, day="{d}.{m}.{y}", end="\r\n")
    western = delimited(";", comma=True, day="{d}.{m}.{y}", rows=ROWS[:2])
    return {
        "plain": (delimited().encode(), []),
        "windows": (delimited(end="\r\n").encode("utf-8-sig"), []),
        "utf16": (delimited("\t").encode("utf-16"), []),
        "utf16be": (delimited().encode("utf-16-be"), []),
        "german": (german.encode(), []),
        "title": (("Orders of 2024;;;;;\r\n;;;;;\r\n" + german).encode(), []),
        "declared": (("sep=;\r\n" + german).encode(), []),
        "american": (delimited(day="{m}/{d}/{y}").encode(), []),
        "bars": (delimited("|", day="{d}/{m}/{y}").encode(), []),
        "old page": (western.encode("windows-1252"), ["--encoding", "windows-1252"]),
        "json": (json_lines().encode(), []),
    }


def load(run, cluster, path, table, *options):
    words = [run.bin / "dbctl", "import", path, table, "--url", cluster.nodes[1].url, "--format", "json", *options]
    return subprocess.run([str(word) for word in words], capture_output=True, text=True, check=False)


def check_rows(session, table, wanted):
    got = session.rows(f'SELECT order_no, customer, total::float8, day, paid, note FROM "{table}" ORDER BY order_no')
    check(got == wanted, f"{table}: {got}")
    types = session.rows(f"SELECT string_agg(format_type(atttypid, -1), ' ' ORDER BY attnum) FROM pg_attribute "
                         f"WHERE attrelid = '\"{table}\"'::regclass AND attnum > 0")
    check(types[0][0] in ("bigint text numeric date boolean text", "bigint text double precision date boolean text"),
          f"{table}: {types}")


def all_forms(run, cluster, session):
    for name, (content, options) in forms().items():
        path = run.folder / f"{name}.txt"
        path.write_bytes(content)
        done = load(run, cluster, path, f'"{name}"', *options)
        check(done.returncode == 0, f"{name}: {done.stderr}")
        wanted = WANTED[:2] if name == "old page" else WANTED
        check(json.loads(done.stdout)["rows"] == len(wanted), f"{name}: {done.stdout}")
        check_rows(session, name, wanted)
    workbook(run.folder / "orders.xlsx")
    done = load(run, cluster, run.folder / "orders.xlsx", "sheet")
    check(done.returncode == 0, done.stderr)
    check_rows(session, "sheet", WANTED)
    # A word of SQL is as good a name as any.
    done = load(run, cluster, run.folder / "orders.xlsx", "public.Order")
    check(done.returncode == 0, done.stderr)
    check_rows(session, "order", WANTED)


def refused(run, cluster, text, table, *wanted):
    path = run.folder / "bad.csv"
    path.write_bytes(text.encode("windows-1252"))
    done = load(run, cluster, path, table)
    check(done.returncode == 1 and all(word in done.stderr for word in wanted), f"{wanted}: {done}")


def last_letters(run, cluster, session):
    """A file that ends without a line break keeps its last letter in every encoding."""
    for encoding, word in (("windows-1255", "שלום"), ("windows-1258", "chào"), ("windows-1251", "мир"),
                           ("shift_jisx0213", "ほか"), ("iso-2022-jp", "ほか"), ("utf-7", "мир")):
        path, table = run.folder / "last.csv", "last_" + encoding.replace("-", "_")
        path.write_bytes(f"a,b\n1,{word}".encode(encoding))
        done = load(run, cluster, path, table, "--encoding", encoding)
        check(done.returncode == 0, done.stderr)
        got = session.rows(f"SELECT b FROM {table}")
        check([list(row) for row in got] == [[word]], f"{encoding}: {got}")


def refusals(run, cluster, session):
    refused(run, cluster, "a,b\n1,M\xfcller\n", "x", "line 2", "--encoding windows-1252", "Müller")
    refused(run, cluster, "d,v\n01/02/2024,1\n", "x", "line 2", "--dates day-first")
    path = run.folder / "old.xls"
    path.write_bytes(b"\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1")
    done = load(run, cluster, path, "x")
    check(done.returncode == 1 and ".xlsx" in done.stderr, f"an old workbook: {done}")
    session.query("CREATE TABLE strict (id int PRIMARY KEY, v int CHECK (v > 0))")
    refused(run, cluster, "id,v\n1,1\n2,1\n\n3,-1\n", "strict", "line 5", "strict_v_check")
    refused(run, cluster, "id,w\n1,1\n", "strict", '"w"', "id, v")
    check(session.rows("SELECT count(*) FROM strict") == [("0",)], "rows of a file that was refused")
    check(session.rows("SELECT to_regclass('x')") == [(None,)], "a table of a file that was refused")


def test(run):
    cluster = servers.make(run, 1)
    cluster.up()
    with cluster.session(1) as session:
        all_forms(run, cluster, session)
        run.say("the same rows out of every form")
        last_letters(run, cluster, session)
        refusals(run, cluster, session)
    cluster.down()


run_module.main(test, "imports", deadline=120)
