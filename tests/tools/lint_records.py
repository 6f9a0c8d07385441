"""The linters check new and changed files, and skip those that have only moved. Runs on a small tree of its own."""

import pathlib
import shutil
import subprocess
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
FILES = {
    "CMakeLists.txt": "",
    ".gitignore": "build\ntools\n",
    "src/shop/price.h": "int Price();\n",
    "src/shop/tax.h": "int Tax();\n",
    "src/shop/total.cc": '#include "shop/price.h"\n#include "shop/tax.h"\n\nint Total() { return Price() + Tax(); }\n',
    "tests/shop.py": "print(1)\n",
}


class LintRecords(unittest.TestCase):
    def setUp(self):
        self.tree = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for directory in ("tools/lint", "tools/dev", "proto"):
            shutil.copytree(ROOT / directory, self.tree / directory)
        for name in (".clang-format", ".clang-tidy", ".flake8"):
            shutil.copy(ROOT / name, self.tree)
        for name, text in FILES.items():
            self.write(name, text)
        self.command("git init -q && git add . && tools/lint/complete.sh --record")
        self.assertIn("checking 3 C++", self.command("tools/lint/check.sh --record"))
        shutil.rmtree(self.tree / "build")

    def write(self, name, text):
        (self.tree / name).parent.mkdir(parents=True, exist_ok=True)
        (self.tree / name).write_text(text)

    def command(self, line, status=0):
        result = subprocess.run(line, shell=True, cwd=self.tree, capture_output=True, text=True)
        self.assertEqual(result.returncode, status, result.stdout + result.stderr)
        return result.stdout

    def test_moved_files_are_skipped(self):
        self.write("moves", "src/shop/tax.h src/law/tax.h\nsrc/shop/total.cc src/till/total.cc\n"
                            "tests/shop.py tests/till/shop.py\n")
        self.command("/usr/bin/python3 tools/dev/move_files.py <moves")
        self.assertRegex(self.command("tools/lint/check.sh"), r"checking 0 Python.*\n.*checking 0 C\+\+")
        self.assertIn("checking 0 files", self.command("tools/lint/complete.sh"))
        self.assertIn("checking 3 files", self.command("tools/lint/complete.sh --all"))

    def test_findings_fail_and_are_not_recorded(self):
        self.write("src/shop/total.cc", FILES["src/shop/total.cc"] + "struct changed_file {};\n")
        self.write("src/shop/new.cc", "struct new_file {};\n")
        self.write("tests/shop.py", "import os\n")
        for _ in range(2):
            output = self.command("tools/lint/check.sh --record", 1)
            for finding in ("changed_file", "new_file", "F401"):
                self.assertIn(finding, output)

    def test_headers_layout_and_locks_are_checked_except_in_older_files(self):
        self.write("src/shop/name.h", "struct bad_name {};\n")
        self.write("src/shop/layout.cc", "int  Layout( );\n")
        self.write("src/shop/lock.h", 'struct [[clang::capability("mutex")]] Mutex {};\nextern Mutex mutex;\n'
                   "extern int count __attribute__((guarded_by(mutex)));\ninline int Count() { return count; }\n")
        self.command("clang-format-14 -i src/shop/lock.h")
        output = self.command("tools/lint/check.sh", 1)
        for finding in ("bad_name", "layout.cc: error: not formatted", "requires holding mutex"):
            self.assertIn(finding, output)
        self.write("tools/lint/older_files.txt", "src/shop/name.h\nsrc/shop/layout.cc\nsrc/shop/lock.h\n")
        self.write("src/shop/user.h", '#include "shop/lock.h"\n#include "shop/name.h"\n')
        self.command("tools/lint/check.sh")

    def test_a_removed_include_is_a_change(self):
        self.write("src/shop/total.cc", FILES["src/shop/total.cc"].replace('#include "shop/tax.h"\n', ""))
        self.assertIn("total.cc does not compile", self.command("tools/lint/complete.sh", 1))


unittest.main()
