#!/usr/bin/python3
"""`dbctl import` never changes or drops a value silently: each small file here loads as stated, or is refused with
its line and the option that decides. The rules are those of docs/guide/import.md."""

import io
import subprocess
import zipfile
from xml.sax.saxutils import escape, quoteattr

from harness import run as run_module, servers
from harness.run import check


def sheet(*rows, start=1, head="", tail=""):
    """A workbook. A cell is None, a text, XML that begins with "<", a number, or (stored number, format)."""
    formats, lines = ["General"], []
    for number, row in enumerate(rows, start):
        cells = []
        for column, value in zip("ABCDEF", row):
            place = f'<c r="{column}{number}"'
            if isinstance(value, str):
                cells.append(f"{place}>{value}</c>" if value.startswith("<") else
                             f'{place} t="inlineStr"><is><t>{escape(value)}</t></is></c>')
            elif value is not None:
                stored, code = value if isinstance(value, tuple) else (value, "General")
                formats.append(code)
                cells.append(f'{place} s="{len(formats) - 1}"><v>{stored}</v></c>')
        lines.append(f'<row r="{number}">{"".join(cells)}</row>')
    codes = "".join(f'<numFmt numFmtId="{164 + i}" formatCode={quoteattr(code)}/>'
                    for i, code in enumerate(formats) if isinstance(code, str))
    styles = "".join(f'<xf numFmtId="{164 + i if isinstance(code, str) else code}"/>' for i, code in enumerate(formats))
    out = io.BytesIO()
    with zipfile.ZipFile(out, "w") as archive:
        archive.writestr("xl/workbook.xml",
                         f'<workbook>{head}<sheets><sheet name="S" id="x"/></sheets>{tail}</workbook>')
        archive.writestr("xl/_rels/workbook.xml.rels", '<Rs><Relationship Id="x" Target="s.xml"/></Rs>')
        archive.writestr("xl/styles.xml", f"<s><numFmts>{codes}</numFmts><cellXfs>{styles}</cellXfs></s>")
        archive.writestr("xl/s.xml", f'<worksheet><sheetData>{"".join(lines)}</sheetData></worksheet>')
    return out.getvalue()


def loads(content, columns, rows, options="", into=None, says=""):
    """`rows`: "|" between the values, " / " between the rows, "~" for NULL.
    `into`: the table exists, with `columns`. `says`: a part of the output."""
    return content, options, into and columns, (columns, rows), (says,)


def refused(content, *words, options="", into=None):
    return content, options, into, None, words


MAC = '<workbookPr date1904="1"/>'
TOTALS = "id,item,n\n1,bolt,4\n2,nut,7\nTotal,,11\n"
SPARSE = "1,bolt,,\n2,nut,,\n3,washer,40,box\n4,screw,15,bag\n5,rivet,60,box\n"
SPARSE_TABLE = ("column_1 bigint, column_2 text, column_3 bigint, column_4 text",
                "1|bolt|~|~ / 2|nut|~|~ / 3|washer|40|box / 4|screw|15|bag / 5|rivet|60|box")
STRAY_QUOTES = 'id\ttitle\n1\t"Odd\n2\tThe 7"\n'

DELIMITERS = [
    refused(STRAY_QUOTES, "line 2", "--quotes"),
    loads(STRAY_QUOTES, "id bigint, title text", '1|"Odd / 2|The 7"', "--quotes no"),
    loads(STRAY_QUOTES, "id bigint, title text", "1|Odd\n2\tThe 7", "--quotes yes"),
    loads('id,title\n1,"two\nlines"\n', "id bigint, title text", "1|two\nlines"),
    refused("amount\n1,5\n20,75\n3,25\n", "line 1", "--delimiter"),
    loads("amount\n1,5\n20,75\n", "amount numeric", "1.5 / 20.75", "--delimiter none"),
    refused("1,5\n20\n3,25\n", "line 1", "--delimiter"),
    refused("Name\nSmith, John\nDoe, Jane\n", "line 1", "--delimiter"),
    refused("item,price\nbolt,1,5\nnut,20,75\n", "line 1", "--delimiter"),
    loads("1;2,5;10,25\n2;3,5;11,75\n", "column_1 bigint, column_2 numeric, column_3 numeric",
          "1|2.5|10.25 / 2|3.5|11.75"),
    loads("1\t2,5\n2\t3,5\n", "column_1 bigint, column_2 numeric", "1|2.5 / 2|3.5"),
    loads("a;b\n" + "1,5;2,5\n" * 2000, "a numeric, b numeric", " / ".join(["1.5|2.5"] * 2000)),
    loads("id,tags\n1,a;b;c\n2,d;e;f\n", "id bigint, tags text", "1|a;b;c / 2|d;e;f"),
    refused("a,b;c\nd,e;f\n", "line 1", "--delimiter"),
    loads('id, item, n\n1, bolt, 4\n2, "nut, big", \n', "id bigint, item text, n bigint", "1|bolt|4 / 2|nut, big|~"),
    loads("id, item\n1, bolt\n", "id bigint, item text", "1| bolt", "--blanks keep"),
    loads("id,item\n1, bolt \n2,nut\n", "id bigint, item text", "1| bolt  / 2|nut"),
    loads('id,item\n1,"Big" bolt\n', "id bigint, item text", '1|"Big" bolt'),
]

LAYOUTS = [
    refused("\ufeffid,item\n1,bolt\n\ufeffid,item\n2,nut\n", "line 3", "--skip 3"),
    loads("# shed 12, north\n# mm\nid,rain\n1,3\n2,0\n", "id bigint, rain bigint", "1|3 / 2|0", says="shed 12"),
    refused("x y z\n1 200 300\n2 250 350\n", "line 2", "--delimiter"),
    loads("id,phone\n1,555 010 199\n2,555.010.198\n", "id bigint, phone text", "1|555 010 199 / 2|555.010.198"),
    refused("id,lap_time\n1,4:35\n", "line 2", "--text lap_time"),
    loads("id,lap\n1,4:35\n", "id bigint, lap text", "1|4:35", "--text lap"),
    loads("id,starts\n1,4:35\n", "id bigint, starts time without time zone", "1|04:35:00", says="hours and minutes"),
    refused("Staff,,,\nas,of,,today\nby,,,team\nname,job,age,born\nAnn,cook,31,1990-01-02\nBo,vet,40,1981-03-04\n",
            "line 4", "--skip 1-3"),
    refused('id\tt\n1\t"Odd\n\n2\tb\n3\tThe 7"\n4\tz\n', "line 2", "--quotes"),
    refused("[]\n", "empty JSON array"),
    loads("n\n1 200 300\n", "n bigint", "1200300"),
    loads(SPARSE, *SPARSE_TABLE),
    loads(SPARSE, *SPARSE_TABLE, "--names no"),
    loads("bolt,,\nnut,4,box\npin,5,bag\n", "column_1 text, column_2 bigint, column_3 text",
          "bolt|~|~ / nut|4|box / pin|5|bag", "--names no"),
    loads(",colour\nbolt,grey\nnut,black\n", "column_1 text, colour text", "bolt|grey / nut|black"),
    loads(",n\n0,4\n1,7\n", "column_1 bigint, n bigint", "0|4 / 1|7"),
    refused("item,\nbolt,grey\nnut,black\n", "line 1", "--skip 1", "--keep 1"),
    loads("item,\nbolt,grey\n", "item text, column_2 text", "bolt|grey", "--keep 1"),
    refused(",,c,\na,b,e,f\ng,h,i,j\n", "line 1", "--keep 1"),
    loads("word,meaning\nword,Wort\n", "word text, meaning text", "word|Wort"),
    loads("Report\nitem,colour\nbolt,grey\n", "item text, colour text", "bolt|grey"),
    loads("# a\n# b\n# c\nid,item\n1,bolt\n", "id bigint, item text", "1|bolt"),
    refused("Exported,2024-01-31\n\nid,item\n1,bolt\n2,nut\n", "line 3", "--skip 1-2"),
    loads(sheet([None, None, "id", "item"], [None, None, 1, "bolt"], [None, None, 2, "nut"], start=3),
          "id bigint, item text", "1|bolt / 2|nut"),
    refused("region,2023,2024\nnorth,10,12\nsouth,7,9\n", "line 1", "--names"),
    refused(sheet(["id", (45322, 14)], [1, 10], [2, 7]), "row 1", "--names"),
    loads("region,2023\nnorth,10\n", "region text, _2023 bigint", "north|10", "--names yes"),
    loads("bolt,2023\nnut,2021\n", "column_1 text, column_2 bigint", "bolt|2023 / nut|2021"),
    refused("007,bolt\n008,nut\n", "line 1", "--names"),
    loads("id,item\n1,bolt\n   \n , \n2,nut\n", "id bigint, item text", "1|bolt / 2|nut"),
    loads("a,a,a_2\n1,2,3\n", "a bigint, a_2 bigint, a_2_2 bigint", "1|2|3"),
    refused(TOTALS, "line 4", "--skip 4", "--keep 4"),
    loads(TOTALS, "id bigint, item text, n bigint", "1|bolt|4 / 2|nut|7", "--skip 4"),
    loads(TOTALS, "id text, item text, n bigint", "1|bolt|4 / 2|nut|7 / Total|~|11", "--keep 4"),
    refused("item;n\nbolt;4,5\nnut;7\nSumme;11,5\n", "line 4", "--skip"),
    refused("item,n\nbolt,4\nnut,7\n,11\n", "line 4", "--skip", into="item text, n integer"),
    refused("item,colour,n\nbolt,grey,4\nnut,red,7\nTotal,,11\n", "line 4", "--skip"),
    loads("firm,n\nShell,4\nBP,7\nTotal,5\n", "firm text, n bigint", "BP|7 / Shell|4 / Total|5"),
    loads("id,item,n\n1,a,1\n2,b,2\n3,,3\n", "id bigint, item text, n bigint", "1|a|1 / 2|b|2 / 3|~|3"),
    refused("id,item\n1,bolt\n2,nut\n(2 rows)\n", "line 4", "--skip"),
    refused("id,item\n1,bolt\nid,item\n2,nut\n", "line 3", "--skip"),
    refused("id,weight\n,kg\n1,4\n2,7\n", "line 2", "--skip 2"),
    loads("item,size\nshirt,XL\nshoe,42\n", "item text, size text", "shirt|XL / shoe|42"),
]

NUMBERS = [
    loads("price;lat\n1,50;52.520\n", "price numeric, lat bigint", "1.50|52520", says="52.520 is 52520"),
    loads('id,ids\n1,"101,102"\n', "id bigint, ids bigint", "1|101102", says="101,102 is 101102"),
    loads('id,share\n1,"0,125"\n2,"0,750"\n', "id bigint, share numeric", "1|0.125 / 2|0.750"),
    loads("id\tshare\n1\t0.125\n2\t1.750\n", "id bigint, share numeric", "1|0.125 / 2|1.750"),
    loads("address,load\n192.168.100.101,1.250\n", "address text, load numeric", "192.168.100.101|1.250"),
    refused("phone,load\n555.123.456,1.250\n", "line 2", "--decimal"),
    loads("a;b\n1.234.567.890;1.250\n", "a bigint, b bigint", "1234567890|1250"),
    loads("code\n12E3\n9007199254740993\n", "code text", "12E3 / 9007199254740993"),
    loads("a,b\n1.5e3,1.5e3\n2,9007199254740993\n", "a double precision, b numeric", "1500|1500 / 2|9007199254740993"),
    loads("phone,change\n+15550100,+5\n15550101,-3\n", "phone text, change bigint", "+15550100|5 / 15550101|-3"),
    loads("n\n+5\n007\n12.0\n", "n integer", "12 / 5 / 7", into=True),
    refused("id;n\n1;1,5\n2;2.5\n", "line 2", "line 3", "--decimal", into="id integer, n numeric"),
    loads("id;n\n1;1.250\n", "id integer, n text", "1|1.250", into=True),
    refused("n\n1.50\n1.2345\n", "line 3", "--round", into="n numeric(6,2)"),
    refused("n\n1.2345\n", "line 2", "--round", into="n price"),
    loads("n\n1.2345\n", "n numeric(6,2)", "1.23", "--round", into=True),
    refused("n\n0.1\n16777217\n", "line 3", "--round", into="n real"),
]

DATES = [
    refused("born\n14/03/48\n25/12/69\n30/01/85\n", "line 3", "1969", "--last-year"),
    refused("born\n25-Dec-69\n", "line 2", "--last-year", into="born date"),
    loads("born\n14/03/31\n25/12/30\n", "born date", "1931-03-14 / 2030-12-25", "--last-year 2030"),
    refused("day\n25-01-14\n24-12-20\n", "line 3", "year-first"),
    loads("day\n25-01-14\n99-12-30\n", "day date", "1999-12-30 / 2025-01-14", "--dates year-first"),
    loads("day\n25-01-14\n", "day date", "2014-01-25", "--dates day-first", says="25-01-14 is in 2014"),
    loads("day\n25-01-14\n24-12-99\n", "day date", "1999-12-24 / 2014-01-25"),
    loads(sheet(["day"], ["3/4/2024"], ["12/25/2024"]), "day date", "2024-03-04 / 2024-12-25", into=True),
    loads('{"day":"3/4/2024"}\n{"day":"25/12/2024"}\n', "day date", "2024-04-03 / 2024-12-25", into=True),
    refused('{"day":"3/4/2024"}\n', "line 1", "--dates", into="day date"),
    refused("day\n25/12/2024\n12/26/2024\n3/4/2024\n", "line 2", "line 3", "--dates", into="day date"),
    refused("day\n3/4/2024\n12/26/2024\n", "line 3", "--dates", options="--dates day-first", into="day date"),
    loads("at\n3/4/2024 10:00 UTC\n25/4/2024 10:00 UTC\n", "at timestamp with time zone",
          "2024-04-03 10:00:00+00 / 2024-04-25 10:00:00+00", into=True),
    loads("day\n3/4/2024\n", "day text", "3/4/2024", into=True),
    loads("day\n03.04.2024\n", "day date", "2024-03-04", "--dates month-first"),
    loads("day\n03.04.24\n", "day date", "2024-04-03"),
    loads("day\n31.12.24\n1.2.24\n", "day date", "2024-02-01 / 2024-12-31"),
    refused("version\n20.10.17\n", "line 2", "--text version"),
    refused("version\n1.2.10\n3.11.12\n", "line 2", "--dates", "--text version"),
    loads("version\n1.2.10\n3.11.12\n", "version text", "1.2.10 / 3.11.12", "--text version"),
    loads("version\n1.2.10\n3.14.12\n", "version text", "1.2.10 / 3.14.12"),
    refused("day\n2024-01-31 00:00\n2024-01-31 10:30\n", "line 3", "--round", into="day date"),
    refused("at\n2024-01-31T10:30:00+02:00\n", "line 2", "--round", into="at timestamp"),
    refused("at\n2024-01-31 10:30:00.123456789\n", "line 2", "--round", "--text at"),
]

WORKBOOKS = [
    loads(sheet(["day", "opens"], [(43860, 14), (0.3541666666666667, 20)], head=MAC, tail="<x15:workbookPr/>"),
          "day date, opens time without time zone", "2024-01-31|08:30:00"),
    loads(sheet(["a", "b", "c"], [(1.5625, "[h]:mm"), (0.5, 46), (0.5, 20)], [(-0.25, "[mm]:ss"), (2, 46), (1, 20)]),
          "a interval, b interval, c interval", "-06:00:00|48:00:00|24:00:00 / 37:30:00|12:00:00|12:00:00"),
    loads(sheet(["at"], [(45322.500002893518, "yyyy-mm-dd hh:mm:ss.000")], [(45322.354167, 22)]),
          "at timestamp without time zone", "2024-01-31 08:30:00 / 2024-01-31 12:00:00.25"),
    loads(sheet(["a", "b"], [4000123412341234, 0.1 + 0.2], [("4.000123412341233E+15", 1), 1234567890123.456]),
          "a bigint, b numeric", "4000123412341233|1234567890123.456 / 4000123412341234|0.3"),
    loads(sheet(["zip", "ssn", "n"], [(420, "00000"), (1234567, "000\\-00\\-0000"), (0.15, "0%")]),
          "zip text, ssn text, n numeric", "00420|001-23-4567|0.15"),
    loads(sheet(["zip"], [(420, "00000")]), "zip integer", "420", into=True),
    refused(sheet(["n", "twice"], [4, "<f>A2*2</f><v></v>"]), "row 2", "formula"),
    refused(sheet(["n", "twice"], [4, "<f>A2*2</f><v>0</v>"], tail='<calcPr fullCalcOnLoad="1"/>'), "row 2", "formula"),
    loads(sheet(["n", "twice"], [4, "<f>A2*2</f><v>8</v>"]), "n bigint, twice bigint", "4|8"),
    loads(sheet(["n", "day", "t"], ["1,5", "31.01.2024", "a_x000D_b"], [2.5, (45323, 14), "007"]),
          "n numeric, day date, t text", "1.5|2024-01-31|a\rb / 2.5|2024-02-01|007"),
]

JSON = [
    loads('[{"a":1,"b":"],\\"}"},{"a":2,"c":[1,{}]}]', "a bigint, b text, c jsonb", '1|],"}|~ / 2|~|[1, {}]'),
    loads("[\n" + ",\n".join([' {\n  "a": 1\n }'] * 30000) + "\n]\n", "a bigint", " / ".join(["1"] * 30000)),
    refused('[{"a":1},\n{"a":2}', "line 2", "never closed"),
    refused('[{"a":1}]\n[{"a":2}]', "line 2", "follows"),
    refused('[{"a":1},\n7]', "line 2", "object"),
    refused('[{"a":1},\n]', "line 2", "invalid"),
    loads('{"item":"bolt","n":4}\n{"item":"","n":null}\n{}\n', "item text, n bigint", "bolt|4 / |~ / ~|~"),
    loads('{"a":1}\n{"b":1,"c":2,"d":3}\n', "a bigint, b bigint, c bigint, d bigint", "1|~|~|~ / ~|1|2|3"),
    refused('# export\n{"id":1,"item":"bolt"}\n', "line 1", "JSON", "--skip 1"),
    loads('# export\n{"id":1,"item":"bolt"}\n', "id bigint, item text", "1|bolt", "--skip 1"),
    refused("[1,2]\n[3,4]\n", "line 1", "object"),
    loads('{"a":123456789012345678901,"b":1234567890123456.78,"c":{"d":[1234567890123456.78,"x",{}],"e":null}}\n',
          "a numeric, b numeric, c jsonb",
          '123456789012345678901|1234567890123456.78|{"d": [1234567890123456.78, "x", {}], "e": null}'),
    loads('{"n":"1.250","day":"Jan 31, 2024","v":"1.2.10","t":"true"}\n', "n numeric, day date, v text, t text",
          "1.250|2024-01-31|1.2.10|true"),
    loads('{"j":"123"}\n{"j":123}\n', "j jsonb", '"123" / 123', into=True),
    refused('{"a":1}\n{"a":1,"a":2}\n', "line 2", "twice"),
    refused('{"a":' + "[" * 100000 + "]" * 100000 + "}\n", "line 1", "nested"),
]

AMOUNTS = "id integer, amount money"
MONEY = [
    loads("id;amount\n1;45,50\n2;1.007,25\n", AMOUNTS, "1|$45.50 / 2|$1,007.25", into=True),
    loads("id;amount\n1;$45,50\n2;007,25\n", AMOUNTS, "1|$45.50 / 2|$7.25", "--decimal comma", into=True),
    loads('id,amount\n1,"$1,234.50"\n2,($5.00)\n3,-$6\n4,7-\n5,\n', AMOUNTS,
          "1|$1,234.50 / 2|-$5.00 / 3|-$6.00 / 4|-$7.00 / 5|~", into=True),
    refused("id;amount\n1;$45,50\n", "line 2", "--decimal", into=AMOUNTS),
    refused("id;amount\n1;45,50\n", "line 2", "--decimal", options="--decimal point", into=AMOUNTS),
    refused("id;amount\n1;1,250\n", "line 2", "--decimal", into=AMOUNTS),
    refused("id,amount\n1,45.505\n", "line 2", "--round", into=AMOUNTS),
    refused("id,amount\n1,$45.505\n", "line 2", "--round", into=AMOUNTS),
    loads("id,amount\n1,45.505\n", AMOUNTS, "1|$45.51", "--round", into=True),
]

LONG = "q" * 63
LONG_COLUMNS = f"{LONG} bigint, {LONG[:61]}_2 bigint"
NAMES = [
    loads(f"{LONG} first,{LONG} last\n1,2\n", LONG_COLUMNS, "1|2"),
    loads(f"{LONG} first,{LONG} last\n1,2\n", LONG_COLUMNS, "1|2", into=True),
    refused(f"id,{LONG} last\n1,2\n", "no column", into=f"id int, {LONG_COLUMNS}"),
    loads(f"{'я' * 40}а,{'я' * 40}б\n1,2\n", f"{'я' * 31} bigint, {'я' * 30}_2 bigint", "1|2"),
    loads("xmin,XMAX,ymin\n1,2,3\n", "xmin_2 bigint, xmax_2 bigint, ymin bigint", "1|2|3"),
    loads("xmin,a,a\n1,2,3\n", "xmin_2 bigint, a bigint, a_2 bigint", "1|2|3", into=True),
    loads("NÚM;ЦЕНА\n1;2\n", "núm bigint, цена bigint", "1|2"),
    loads("RAZÓN;NÚM;STRASSE;ΟΔΟΣ\nSí;1;a;b\n", "núm integer, razón text, straße text, οδος text", "1|Sí|a|b",
          into=True),
    loads("NÚM;x\n1;2\n", "núm text, x bigint", "1|2", "--text Núm"),
    refused("NÚM;x\n1;2\n", "no column", into='"Núm" int, "nÚm" int, x int'),
]

PAGE = "<table><tr><td>id</td></tr>\n<tr><td>1</td></tr></table>\n"
OTHER_FORMATS = [
    refused(f"<html><body>{PAGE}</body></html>", "is HTML"),
    refused(f"\n <!DOCTYPE html>\n{PAGE}".encode("utf-16"), "is HTML"),
    refused(PAGE.upper(), "is HTML", "--delimiter"),
    refused(f"MIME-Version: 1.0\n\n{PAGE}", "is HTML"),
    refused('<?xml version="1.0"?>\n<Workbook><Table/></Workbook>\n', "is XML"),
    refused('<rows>\n<row id="1"/>\n</rows>\n', "is XML"),
    refused("%PDF-1.4\n1 0 obj\n", "PDF"),
    refused(b"\x1f\x8b\x08\x00", "gzip"),
    loads("<TICKER>,<CLOSE>\nA,1\n", "ticker text, close bigint", "A|1"),
    loads("id,body\n1,<html></html>\n", "id bigint, body text", "1|<html></html>"),
    loads("<b>a</b>\n", "column_1 text", "<b>a</b>", "--delimiter none --names no"),
]


def fault(run, url, session, table, case):
    """What is wrong with the outcome of the case, or None."""
    content, options, existing, wanted, words = case
    path = run.folder / table
    path.write_bytes(content if isinstance(content, bytes) else content.encode())
    if existing:
        session.query(f"CREATE TABLE {table} ({existing})")
    done = subprocess.run([str(run.bin / "dbctl"), "import", str(path), table, "--url", url, *options.split()],
                          capture_output=True, text=True, check=False)
    if done.returncode != (0 if wanted else 1):
        return f"status {done.returncode}: {done.stdout}{done.stderr}"
    if not wanted:
        left = f"SELECT count(*) FROM {table}" if existing else f"SELECT count(to_regclass('{table}'))"
        is_right = all(word in done.stderr for word in words) and session.rows(left) == [("0",)]
        return None if is_right else done.stderr
    if not all(word in done.stdout for word in words):
        return done.stdout
    columns = session.rows(f"SELECT attname || ' ' || format_type(atttypid, atttypmod) FROM pg_attribute "
                           f"WHERE attrelid = '{table}'::regclass AND attnum > 0 ORDER BY attnum")
    rows = sorted("|".join("~" if value is None else value for value in row)
                  for row in session.rows(f"SELECT * FROM {table}"))
    got = (", ".join(column for column, in columns), " / ".join(rows))
    return None if got == wanted else str(got)[:300]


def test(run):
    cluster = servers.make(run, 1)
    cluster.up()
    cases = DELIMITERS + LAYOUTS + NUMBERS + DATES + WORKBOOKS + JSON + MONEY + NAMES + OTHER_FORMATS
    faults = []
    with cluster.session(1) as session:
        session.query("CREATE DOMAIN price AS numeric(6,2)")
        for number, case in enumerate(cases):
            if found := fault(run, cluster.nodes[1].url, session, f"t{number}", case):
                faults.append(f"t{number} {case[0][:60]!r} {case[1]}: {found}")
    check(not faults, f"{len(faults)} of {len(cases)} files:\n" + "\n".join(faults))
    cluster.down()


run_module.main(test, "import_rules", deadline=240)
