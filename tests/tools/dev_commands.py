"""The machine's lock, the summary of failed tests, and the stability of unity groups."""

import os
import pathlib
import subprocess
import tempfile
import unittest

import unity_groups


class DevCommands(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def start(self, script):
        environment = os.environ | {"ROOT": str(unity_groups.ROOT), "DEV_LOCK_FILE": str(self.directory / "lock")}
        return self.enterContext(subprocess.Popen(
            ["bash", "-euc", f'. "$ROOT/tools/dev/lib.sh"; {script}'], env=environment, text=True,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT))

    def test_a_second_command_says_what_it_waits_for(self):
        first = self.start("locked 'the first' sh -c 'echo running; cat'")
        self.assertEqual(first.stdout.readline(), "running\n")
        second = self.start("locked 'the second' echo done")
        message = second.stdout.readline()
        first.communicate()
        self.assertIn(f"Waiting for the first in {unity_groups.ROOT}", message)
        self.assertEqual(second.stdout.read(), "done\n")

    def test_a_command_does_not_wait_for_itself(self):
        nested = self.start("""locked outer bash -c '. "$ROOT/tools/dev/lib.sh"; locked inner sh -c "exit 7"'""")
        self.assertEqual((nested.communicate()[0], nested.returncode), ("", 7))

    def test_a_process_that_outlives_its_command_holds_no_lock(self):
        process = self.start("locked first bash -c 'cat <&0 &'; locked second echo done")
        self.assertEqual(process.stdout.readline(), "done\n")

    def test_failed_tests_are_summarised(self):
        (self.directory / "CTestTestfile.cmake").write_text(
            'add_test(good true)\nadd_test(bad sh -c "echo bad: seed 42; echo FAILED: a lost row; seq 100; false")\n')
        report = self.directory / "report.xml"
        subprocess.run(["ctest", "--test-dir", self.directory, "--output-junit", report], capture_output=True)
        summary = subprocess.check_output([unity_groups.ROOT / "tools/dev/failed_tests.py", report], text=True)
        self.assertRegex(summary, r"^\nFAILED bad \(seed 42\)\n +FAILED: a lost row\n( +\d+\n){11} +100\n$")

    def source(self, name, private):
        path = self.directory / f"{name}.cc"
        path.write_text(f"namespace {{\nint {private}() {{ return 1; }}\n}}  // namespace\n")
        return path

    def test_files_with_the_same_private_name_are_separated(self):
        a, b, c = self.source("a", "One"), self.source("b", "One"), self.source("c", "Two")
        self.assertEqual(unity_groups.divide([a, b, c]), [[a, c], [b]])

    def test_a_new_file_changes_no_listed_group(self):
        listed = [[self.source(name, name) for name in names] for names in unity_groups.listed_groups("sql_types")]
        self.assertGreater(len(listed), 1)
        new = self.source("a_new_file", "New")
        self.assertEqual(unity_groups.groups_of("sql_types", sorted(sum(listed, [new]))), [*listed, [new]])


unittest.main()
