# clean_helper.bash - programs under valgrind, for the bats files that look for leaks.
load "${BASH_SOURCE[0]%/*}/group_helper"

setup() {
	command -v valgrind >/dev/null || skip "no valgrind"
	[ -z "$SANITIZED" ] || skip "sanitizers and valgrind do not mix"
	group_setup
	TEST_TIME_FACTOR=$((${TEST_TIME_FACTOR:-1} * 4))
}

# shellcheck disable=SC2034  # used by the tests
checked=(valgrind -q --error-exitcode=99 --leak-check=full '--show-leak-kinds=definite,indirect,possible' "--log-file=valgrind.%p"
	--read-inline-info=no "--suppressions=${BASH_SOURCE[0]%/*}/clean.supp")

clean() {
	local log
	for log in valgrind.*; do
		[ ! -s "$log" ] || { cat "$log"; return 1; }
	done
}

# leaves PID: it is told to, and does it well.
leaves() {
	kill -TERM "$1"
	status_of "$1" 60
	[ "$exit_status" = 0 ]
}
