#!/usr/bin/env bash
# A directory's test program runs exactly the cases of the file that --test_file names.
set -euo pipefail
program=$1
# These would apply to the program under test.
unset XML_OUTPUT_FILE TEST_PREMATURE_EXIT_FILE TESTBRIDGE_TEST_ONLY

# cases FLAG...   prints the cases that pass.
cases() { "$program" "$@" | sed -n 's/^\[       OK \] \([^ ]*\).*/\1/p' | sort; }
same() { [ "$2" = "$3" ] || { printf '%s: want\n%s\ngot\n%s\n' "$@"; exit 1; }; }

all=$(cases)
axis=$(grep -E '^(LinearScale|RoundTicks)Test' <<<"$all")
first=${axis%%$'\n'*}
same 'one file' "$axis" "$(cases --test_file=axis_test.cc)"
"$program" --gtest_list_tests --gtest_output="xml:$TEST_TMPDIR/list.xml" >/dev/null
files=$(grep -oP 'file="[^"]*/\K[^"/]*' "$TEST_TMPDIR/list.xml" | sort -u)
same 'every case belongs to one file' "$all" "$(for file in $files; do cases --test_file="$file"; done | sort)"
same 'a filter selects within the file' "$first" "$(cases --test_file=axis_test.cc --gtest_filter="$first:HeatMap*")"
same 'a negative filter' "${axis#*$'\n'}" "$(cases --test_file=axis_test.cc --gtest_filter="-$first")"

# chart_test.cc is only the end of line_chart_test.cc.
status=0
message=$("$program" --test_file=chart_test.cc 2>&1) || status=$?
same 'a file without tests' '2 no test of this program is defined in chart_test.cc' "$status $message"
