#!/usr/bin/env bash
# See --help.
tools=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
PYTHONPATH=$tools/dev exec /usr/bin/python3 -B "$tools/lint/run_linters.py" "$@"
