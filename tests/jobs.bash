# jobs.bash - the kinds of job of tests/run. Each prints to its own file, and leaves "passed failed skipped" in $result.
#
# A job counts the results that it has seen. A program that dies, stops early or exceeds its time limit is one more failed test.

# use_build BUILD SANITIZERS: sets the environment and the time limits of a job.
use_build() {
	export B=$1 SAN=$2 SANITIZED=$2
	MOSAIK_BIN=$(realpath -m "$B")/bin
	export MOSAIK_BIN PATH=$MOSAIK_BIN:$PATH:$PWD/build/tools
	if [ -z "${TEST_TIME_FACTOR:-}" ]; then
		TEST_TIME_FACTOR=1
		[ -z "$SAN" ] || TEST_TIME_FACTOR=3
		[ -z "$TEST_WRAPPER" ] || TEST_TIME_FACTOR=20
	fi
	export TEST_TIME_FACTOR
	# Seconds. The limits are there to end what hangs, not to judge what is slow, nor how busy the machine is.
	lint_limit=$((5400 * TEST_TIME_FACTOR))
	unit_limit=$((600 * TEST_TIME_FACTOR))
	bats_limit=$((1200 * TEST_TIME_FACTOR))
	test_limit=$((120 * TEST_TIME_FACTOR))
}

report() { echo "$*" >"$result.part" && mv "$result.part" "$result"; }

# ended STATUS LIMIT: says how a program ended that should have ended well; nothing for exit 0.
ended() {
	case $1 in
	0) ;;
	124 | 137) echo "*** stopped after $2 s, or killed" ;;
	12[67]) echo "*** could not be started" ;;
	1[2-9][0-9]) echo "*** died of signal $(($1 - 128))" ;;
	*) echo "*** exit status $1" ;;
	esac
}

limit() { timeout -k 5 "$@"; }

# A build is not a test, so it counts only if it fails.
job_build() {
	env -u SAN timeout -k 5 "$lint_limit" make --no-print-directory -j"$(nproc)" "$1" </dev/null | grep -vE '^  (cc|link|man) '
	report 0 $((PIPESTATUS[0] != 0)) 0
}

job_lint() {
	limit "$lint_limit" "$1" </dev/null
	case $? in
	0) report 1 0 0 ;;
	77) report 0 0 1 ;;    # it said "# skip REASON"
	*) report 0 1 0 ;;
	esac
}

# Counts TAP on stdin. The numbers of tests run on, so a result is known by its number even where the program under test
# printed something in front of it on the same line. cmocka says "not ok 3 # SKIP", bats "ok 3 name # skip".
count_tap() {
	awk '
	function new_group(line) { sub(/^1\.\./, "", line); planned += line; next_number = 1 }
	/^1\.\.[0-9]+$/ { new_group($0); next }
	match($0, "(not )?ok " next_number "( |$)") {
		failing = substr($0, RSTART, 3) == "not"
		if ($0 ~ /# [sS][kK][iI][pP]/)
			skipped++
		else if (failing)
			failed++
		else
			passed++
		next_number++
	}
	END { print planned + 0, passed + 0, failed + 0, skipped + 0 }'
}

# tally STATUS LIMIT OUTPUT: turns a TAP output and an exit status into a report.
tally() {
	local planned passed failed skipped
	read -r planned passed failed skipped < <(count_tap <"$3")
	# More was promised than came, or the program complains although all its tests are fine: it died.
	if [ $((passed + failed + skipped)) -ne "$planned" ] || [ "$planned" -eq 0 ] || { [ "$1" -ne 0 ] && [ "$failed" -eq 0 ]; }; then
		failed=$((failed + 1))
		echo "*** $((passed + failed + skipped - 1)) of $planned tests reported"
		ended "$1" "$2"
	fi
	report "$passed" "$failed" "$skipped"
}

job_unit() {
	local tap=$result.tap status
	# shellcheck disable=SC2086  # the wrapper is a command with arguments
	CMOCKA_MESSAGE_OUTPUT=tap limit "$unit_limit" $TEST_WRAPPER "$B/$1" </dev/null >"$tap" 2>&1
	status=$?
	cat "$tap"
	tally "$status" "$unit_limit" "$tap"
}

job_corpus() {
	local corpus=tests/fuzz/corpus/$1 program=$B/tests/fuzz/fuzz_$1 status
	if [ -z "$(find "$corpus" -type f 2>/dev/null | head -n 1)" ]; then
		echo "*** $corpus holds nothing to replay"
		report 0 1 0
	else
		limit "$unit_limit" "$program" "$corpus" </dev/null
		status=$?
		ended "$status" "$unit_limit"
		if [ "$status" -eq 0 ]; then report 1 0 0; else report 0 1 0; fi
	fi
}

# ours MARK: the processes that carry MOSAIK_TEST_RUN=MARK... in their environment and run a program of these builds: all
# that a test started, however far they drifted.
ours() {
	local dir first second
	first=$(realpath -m "$first_build") second=$(realpath -m "${second_build:-$first_build}")
	while read -r dir; do
		{ tr '\0' '\n' <"$dir/environ" | grep -q "^MOSAIK_TEST_RUN=$1"; } 2>/dev/null && echo "${dir#/proc/}"
	done < <(find /proc/[0-9]*/exe -maxdepth 0 \( -lname "$first/*" -o -lname "$second/*" \) -printf '%h\n' 2>/dev/null)
}

# watch TAP MARK: when no further result appears for test_limit seconds, and the same programs run as that long ago, ends
# them: the test is waiting for one. It then fails by itself and its file goes on. (bats has a limit a test, but it does not reach grandchildren.)
watch() {
	local seen=-1 now since=$SECONDS before='' running
	local -a lines
	while read -r -t 1 <>"$work/silence" || true; do # poll
		mapfile lines <"$1" || return
		now=${#lines[@]}
		if [ "$now" -ne "$seen" ]; then
			seen=$now since=$SECONDS
		elif [ "$SECONDS" -ge $((since + test_limit)) ]; then
			running=$(ours "$2")
			since=$SECONDS
			if [ "$running" != "$before" ]; then
				before=$running    # slow, but it goes on
				continue
			fi
			echo "*** no result for $test_limit s: ended what was running"
			# shellcheck disable=SC2046  # one word an id
			kill -KILL $running 2>/dev/null
		fi
	done
}

# Each file of command tests has a world of its own: home, state, rendezvous, temporary files.
job_bats() {
	local tap=$result.tap home=$result.home status watcher
	mkdir -p "$home" && mkdir -m 700 "$home/run" "$home/state" "$home/tmp"
	: >"$tap"
	watch "$tap" "$home" &
	watcher=$!
	HOME=$home XDG_CONFIG_HOME=$home/.config MOSAIK_RUNTIME_DIR=$home/run XDG_STATE_HOME=$home/state TMPDIR=$home/tmp MOSAIK_TEST_RUN=$home \
		limit "$bats_limit" bats --tap --print-output-on-failure "$1" </dev/null >"$tap" 2>&1
	status=$?
	kill "$watcher"
	cat "$tap"
	# bats ends with 1 when a test failed; tally sees to the rest
	tally "$status" "$bats_limit" "$tap"
}
