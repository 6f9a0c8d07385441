#!/usr/bin/env bash
# Tests of the tests: each planted bug (docs/design/simulation.md) must be found by one of the seeds named for it, by the rule
# named for it; the seed that finds it must pass without it. A line of the list: NAME ; RULE ; options of `dbserver sim`.
# Without options: NAME ; the unit test that finds it.
# check_planted.sh SERVER LIST PART PARTS: looks at each PARTS-th line from the PART-th on, so that some run side by side.
# check_planted.sh --renew SERVER LIST: all of them; and writes into the list from which seed on each is found, so that
# the next runs find it with their first one. As many seeds as before stay behind it, for the day the code has changed.
set -uo pipefail
renew=""
[ "$1" = --renew ] && { renew=1; shift; }
server=$1 list=$2 part=${3:-1} parts=${4:-1}
failed=0 line=0 line_of_file=0
names=" "
while IFS=';' read -r name rule options; do
  line_of_file=$((line_of_file + 1))
  name=${name// /}
  case $name in ''|'#'*) continue ;; esac
  rule=$(sed 's/^ *//; s/ *$//' <<< "$rule")
  names+="$name "
  if [ -z "${options// /}" ]; then
    in_code=k$(sed 's/\(^\|-\)\([a-z]\)/\U\2/g' <<< "$name")
    grep -q "::$in_code\b" "$(dirname "$list")/../../$rule" || { echo "$rule does not look for $name"; failed=1; }
    continue
  fi
  [ $((line++ % parts)) -eq $((part - 1)) ] || continue
  # shellcheck disable=SC2086  # several options
  output=$("$server" sim $options --plant="$name" --stop-at-failure 2>&1)
  code=$?
  # A change elsewhere may have shifted the seeds: search on.
  if [ $code -eq 0 ] && [[ $options =~ --seeds=[0-9]+\.\.([0-9]+) ]]; then
    further=--seeds=$((BASH_REMATCH[1] + 1))..$((BASH_REMATCH[1] + 3000))
    # shellcheck disable=SC2086
    output=$("$server" sim ${options/${BASH_REMATCH[0]}/$further} --plant="$name" --stop-at-failure 2>&1)
    code=$?
  fi
  if [ $code -ne 1 ] || ! grep -qE "violated: ($rule)" <<< "$output"; then
    printf '%s was not found by "%s" (exit code %s):\n%s\n' "$name" "$rule" "$code" "$output"
    failed=1
    continue
  fi
  again=$(sed -n 's/^ *again: dbserver \(sim .*\) --plant=[a-z-]*\(.*\)$/\1\2/p' <<< "$output" | head -1)
  echo "$name: $again"
  if [ -n "$renew" ] && [[ $options =~ --seeds=([0-9]+)\.\.([0-9]+) && $again =~ --seed=([0-9]+) ]]; then
    found=${BASH_REMATCH[1]}
    [[ $options =~ --seeds=([0-9]+)\.\.([0-9]+) ]]
    seeds=$found..$((found + BASH_REMATCH[2] - BASH_REMATCH[1]))
    sed -i "${line_of_file}s/--seeds=[0-9.]*/--seeds=$seeds/" "$list"
  fi
  # shellcheck disable=SC2086
  if ! output=$("$server" $again 2>&1); then
    printf 'without %s the run must pass:\n%s\n' "$name" "$output"
    failed=1
  fi
done < "$list"
known=$("$server" sim --help | tr '\n' ' ' | sed -n 's/.*--plant TEXT:{\([^}]*\)}.*/\1/p' | tr ',' ' ')
[ -n "${known// /}" ] || { echo "no planted bugs in the help"; failed=1; }
for name in $known; do
  [[ $names == *" $name "* ]] || { echo "nothing is known to find the planted bug $name"; failed=1; }
done
[ $failed -eq 0 ] && echo "all planted bugs of part $part are found"
exit $failed
