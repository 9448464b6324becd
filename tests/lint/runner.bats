#!/usr/bin/env bats
# tests/run itself: it must count what really ran, and must not take a crash for a success.

bats_require_minimum_version 1.5.0

setup() {
	runner=$PWD/tests/run
	cd "$BATS_TEST_TMPDIR" || return
	mkdir -p tests/unit/core/base tests/cmd tests/lint tests/fuzz/corpus B/bin B/tests/unit/core/base B/tests/fuzz
	unset SAN TEST_WRAPPER TEST_TIME_FACTOR
}

unit() { # NAME SCRIPT: what would be a compiled program of tests
	: >"tests/unit/core/base/$1_test.c"
	printf '#!/bin/sh\n%s\n' "$2" >"B/tests/unit/core/base/$1_test"
	chmod +x "B/tests/unit/core/base/$1_test"
}

verdict() { [ "${lines[-1]}" = "$1" ] || { echo "$output"; return 1; }; }

@test "an empty tree is no success" {
	run -1 "$runner" B
	verdict "0 passed, 0 failed"
}

@test "unit programs: groups, skips and noise before a result are counted" {
	unit a 'echo 1..2; echo ok 1 - x; echo "noiseok 2 - y"; echo 1..2; echo ok 1 - x; echo "# skip no z here"; echo "not ok 2 # SKIP y"'
	run -0 "$runner" B
	[[ $output == *"skipped: no z here"*"skipped: y"* ]]
	verdict "3 passed, 0 failed, 1 skipped"
}

@test "a failed test is shown in full, and again in a summary" {
	unit a 'echo 1..2; echo ok 1 - x; echo not ok 2 - y; echo "# 1 != 2"; exit 1'
	unit b 'echo 1..1; echo ok 1 - z'
	run -1 "$runner" B
	[[ $output == *"FAIL  unit core/base/a (1 passed, 1 failed)"*"not ok 2 - y"*"# 1 != 2"* ]]
	[[ $output == *"ok    unit core/base/b"*"Summary of failures:"*"FAIL  unit core/base/a"*"not ok 2 - y"* ]]
	verdict "2 passed, 1 failed"
}

@test "a program that dies is one failed test more" {
	unit a 'echo 1..3; echo ok 1 - x; kill -SEGV $$'
	run -1 "$runner" B
	[[ $output == *"1 of 3 tests reported"* && $output == *"died of signal 11"* ]]
	verdict "1 passed, 1 failed"
}

@test "a program that fails after its last test failed" {
	unit a 'echo 1..1; echo ok 1 - x; echo "ERROR: LeakSanitizer"; exit 99'
	run -1 "$runner" B
	verdict "1 passed, 1 failed"
}

@test "a program that was never built failed" {
	unit a 'true'
	rm B/tests/unit/core/base/a_test
	run -1 "$runner" B
	verdict "0 passed, 1 failed"
}

@test "lints and corpora are a test each" {
	printf '#!/bin/sh\nexit 0\n' >tests/lint/good
	printf '#!/bin/sh\necho offender\nexit 1\n' >tests/lint/bad
	echo data >tests/lint/exceptions
	printf '#!/bin/sh\necho "# skip no tool here"\nexit 77\n' >tests/lint/idle
	chmod +x tests/lint/good tests/lint/bad tests/lint/idle
	: >tests/fuzz/fuzz_one.c
	: >tests/fuzz/fuzz_two.c
	mkdir tests/fuzz/corpus/one
	: >tests/fuzz/corpus/one/seed
	printf '#!/bin/sh\n[ -f "$1/seed" ]\n' >B/tests/fuzz/fuzz_one
	chmod +x B/tests/fuzz/fuzz_one
	run -1 "$runner" B
	[[ $output == *"FAIL  lint bad"*"offender"* && $output == *"FAIL  corpus two"*"nothing to replay"* ]]
	[[ $output == *"skipped: no tool here"* ]]
	verdict "2 passed, 2 failed, 1 skipped"
}

@test "a lint runs beside a command test, at a lower priority, and its failure counts" {
	mkfifo meeting
	printf '#!/bin/sh\nnice | timeout 60 tee meeting\nexit 1\n' >tests/lint/long
	chmod +x tests/lint/long
	printf '@test "x" {\n\t[ "$(timeout 60 cat "%s")" -gt "$(nice)" ]\n}\n' "$PWD/meeting" >tests/cmd/a.bats
	run -1 "$runner" B
	[[ $output == *"FAIL  lint long"* ]]
	verdict "1 passed, 1 failed"
}

@test "command tests: a world of their own" {
	# bats would take a line that starts with its @ for a test of this file
	sed 's/^TEST/@test/' >tests/cmd/a.bats <<'END'
TEST "fresh" {
	[ -d "$MOSAIK_RUNTIME_DIR" ] && [ -z "$(ls -A "$MOSAIK_RUNTIME_DIR")" ]
	[ -d "$XDG_STATE_HOME" ] && [ "$MOSAIK_BIND" = 127.0.0.1:0 ] && [ -z "${MOSAIK_NETWORK:-}" ]
	[[ $PATH == "$MOSAIK_BIN":* ]] && [ "$TEST_TIME_FACTOR" -ge 1 ]
	touch "$MOSAIK_RUNTIME_DIR/used"
}
TEST "later" { skip "no reason"; }
END
	sed s/later/other/ tests/cmd/a.bats >tests/cmd/b.bats
	MOSAIK_NETWORK=mine run -0 "$runner" B
	[[ $output == *"skipped: later: no reason"*"skipped: other: no reason"* || $output == *"skipped: other: no reason"*"skipped: later: no reason"* ]]
	verdict "2 passed, 0 failed, 2 skipped"
}

@test "command tests: failures and files that do not parse" {
	printf '@test "wrong" {\n\tfalse\n}\n@test "right" {\n\ttrue\n}\n' >tests/cmd/a.bats
	printf '@test "open" {\n\tif\n}\n' >tests/cmd/b.bats
	run -1 "$runner" B
	verdict "1 passed, 2 failed"
}

@test "command tests: long files start first, and every file runs once" {
	file() { printf '%s\n@test "x" {\n\techo "${HOME##*/} %s" >>"%s"\n}\n' "$2" "$1" "$PWD/ran" >"tests/cmd/$1.bats"; }
	for name in a b c; do file $name '# a comment that makes the file larger'; done
	file z '# tests/run: long'
	run -0 "$runner" B
	verdict "4 passed, 0 failed"
	[ "$(sort ran | cut -d ' ' -f 2 | xargs)" = "z a b c" ] # HOME begins with the number of the job
}

@test "unit tests run once, and beside a command test that waits" {
	mkfifo meeting
	printf '@test "x" {\n\ttimeout 60 cat "%s"\n}\n' "$PWD/meeting" >tests/cmd/a.bats
	unit a 'echo 1..1; echo ok 1 - first'
	unit b 'echo 1..1; echo ok 1 - met | timeout 60 tee meeting'
	unit c 'echo 1..1; echo not ok 1 - last'
	run -1 "$runner" B
	verdict "3 passed, 1 failed"
}

@test "teardown does not signal a process that has only inherited the id of a child" {
	mkfifo hold
	cat <>hold >/dev/null 3>&- &
	stranger=$!
	printf 'load %s\n@test "x" {\n\tchildren+=(%d)\n}\n' "${runner%/run}/cmd/helper" "$stranger" >tests/cmd/a.bats
	run "$runner" B
	kill -TERM "$stranger"
	wait "$stranger" || ended=$?
	[ "$ended" = 143 ]
	verdict "1 passed, 0 failed"
}

@test "SIGTERM ends the run without a verdict, and with all of its children" {
	mkfifo started never
	unit a 'exec 9>held; flock 9; trap "" TERM; (setsid cat never &); env -i cat never & echo >started; wait'
	"$runner" B >out 2>&1 3>&- &
	read -r <started
	kill -TERM $!
	wait $! || ended=$?
	[ "$ended" = 130 ]
	run -1 grep passed out
	flock -n held true
}

@test "a run that changes the source tree fails" {
	ln -s "$runner" tests/run
	unit a 'echo 1..1; echo ok 1 - x; touch B/result'
	"$runner" B >log
	unit a 'echo 1..1; echo ok 1 - x; mkdir 1; echo more >>tests/unit/core/base/a_test.c'
	run -1 "$runner" B
	[[ $output == *"the source tree changed"*"> 1"*"> tests/unit/core/base/a_test.c 5 "* ]]
	verdict "1 passed, 1 failed"
}

@test "the main suite and the rest divide all jobs, and only a simulator runs in both" {
	jobs_of() { "$runner" --suite "$1" --sanitized S B | sed -n 's/^  ok  *\(.*\) (.*/\1/p' | sort | paste -sd ,; }
	unit a 'echo 1..1; echo ok 1 - x'
	unit b 'echo 1..1; echo ok 1 - x; echo "$0 ${TEST_FEW_SEEDS:-all}" >>ran'
	echo seed_runner_affordable >tests/unit/core/base/b_test.c
	cp -r B S
	printf '@test "x" {\n\ttrue\n}\n' | tee tests/cmd/c.bats >tests/cmd/d.bats
	printf '# tests/run: %s\n' main sanitized >>tests/cmd/c.bats
	ln -s /bin/true tests/lint/e
	[ "$(jobs_of main)" = "bats c,unit core/base/a,unit core/base/b" ]
	[ "$(jobs_of rest)" = "bats d,lint e,sanitized bats c,sanitized unit core/base/a,sanitized unit core/base/b,unit core/base/b" ]
	[ "$(jobs_of lint)" = "lint e" ]
	[ "$(awk '/^B/ { print $2 }' ran | xargs)" = "1 all" ]
}

@test "a process that is left behind is seen and ended" {
	cp "$(command -v sleep)" B/bin/mosaik-x     # poll: stands for a daemon
	printf '@test "leaves one" {\n\tsetsid mosaik-x 60 >/dev/null 2>&1 3>&- 4>&- &\n}\n' >tests/cmd/a.bats
	run -1 "$runner" B
	[[ $output == *"left running: mosaik-x 60"* ]]
	verdict "1 passed, 1 failed"
}

@test "a test that waits for ever fails, and its file goes on" {
	cp "$(command -v sleep)" B/bin/mosaik-x     # poll: stands for a program that hangs
	printf '@test "hangs" {\n\trun mosaik-x 60\n\t[ "$status" = 0 ]\n}\n@test "next" {\n\ttrue\n}\n' >tests/cmd/a.bats
	sed 's/^\ttest_limit=.*/test_limit=1/' "${runner%/run}/jobs.bash" >jobs.bash
	cp "$runner" "${runner%/run}/sanitizers.bash" .
	run -1 ./run B
	[[ $output == *"no result for 1 s"*"not ok 1 hangs"* ]]
	verdict "2 passed, 1 failed"     # the second one passes, and nothing is left behind
}

@test "words select jobs, and a word with a minus excludes them" {
	unit a 'echo 1..1; echo ok 1 - x'
	unit b 'echo 1..1; echo not ok 1 - x; exit 1'
	unit c 'echo 1..1; echo ok 1 - x'
	run -0 "$runner" B base/a
	verdict "1 passed, 0 failed"
	run -0 "$runner" B base/a base/c
	verdict "2 passed, 0 failed"
	run -0 "$runner" B unit -base/b
	verdict "2 passed, 0 failed"
	run -0 "$runner" B -base/b -base/c
	verdict "1 passed, 0 failed"
}

@test "--needs names the goals of the selected jobs, and runs none" {
	unit a 'touch ran'
	unit b 'touch ran'
	touch tests/fuzz/fuzz_a.c tests/cmd/c.bats
	install /dev/null tests/lint/d
	needs() { "$runner" --needs B "$@" | xargs; }
	[ "$(needs base/a)" = B/tests/unit/core/base/a_test ]
	[ "$(needs unit corpus -base/a)" = "B/tests/fuzz/fuzz_a B/tests/unit/core/base/b_test" ]
	[ "$(needs bats)" = "all tools" ]
	[ "$(needs lint)" = "all objects" ]
	[ ! -e ran ]
}

@test "a sanitized build repeats the unit tests and the marked files" {
	unit a 'echo 1..1; echo "ok 1 - $0 [$SANITIZED]" | tee -a ran'
	unit b 'echo 1..1; echo "ok 1 - $0 [$SANITIZED]" | tee -a ran'
	cp -r B S
	printf '@test "x" {\n\techo "a ${MOSAIK_BIN#"$PWD"/} [$SANITIZED]" >>ran\n}\n' >tests/cmd/a.bats
	{ echo '# tests/run: sanitized' && sed 's/"a /"b /' tests/cmd/a.bats; } >tests/cmd/b.bats
	run -0 "$runner" --sanitized S B
	verdict "7 passed, 0 failed"
	diff <(sort ran) - <<-END
		a B/bin []
		b B/bin []
		b S/bin [address,undefined]
		ok 1 - B/tests/unit/core/base/a_test []
		ok 1 - B/tests/unit/core/base/b_test []
		ok 1 - S/tests/unit/core/base/a_test [address,undefined]
		ok 1 - S/tests/unit/core/base/b_test [address,undefined]
	END
	run -0 "$runner" --sanitized S B sanitized
	verdict "3 passed, 0 failed"
}

@test "with --build, a job waits for its build, and a failed build fails the run" {
	unit a 'echo 1..1; echo ok 1 - x'
	printf 'sanitized-tests:\n\tcp -r B S\n' >Makefile
	run -0 env -u MAKEFLAGS "$runner" --sanitized S --build B sanitized
	verdict "1 passed, 0 failed"
	printf 'sanitized-tests:\n\t@echo no compiler; false\n' >Makefile
	run -1 env -u MAKEFLAGS "$runner" --sanitized S --build B sanitized
	[[ $output == *"FAIL  build sanitized-tests"*"no compiler"* ]]
	verdict "0 passed, 1 failed"
}

@test "a run keeps the time of each job, and prints the 20 slowest" {
	for n in {1..21}; do unit "a$n" 'echo 1..1; echo ok 1 - x'; done
	run -0 "$runner" B
	[ "$(grep -c 'unit core/base/a' B/times.tsv)" = 21 ]
	[ "$(grep -c $'\tunit core/base/a' <<<"$output")" = 20 ]
	verdict "21 passed, 0 failed"
}

# Builds S/bin/mosaik-x with the Makefile's rule for programs. It has the fault that its argument names, or none.
make_faulty_program() {
	local flags
	mkdir -p S/bin
	cat >faulty.c <<-'END'
		#include <limits.h>
		#include <signal.h>
		#include <stdio.h>
		#include <stdlib.h>
		#include <string.h>
		#include <sys/wait.h>
		#include <unistd.h>
		static void leak(void) { for (int i = 0; i < 100; i++) *(volatile char *)malloc(1) = 0; }
		int main(int argc, char **argv)
		{
			char *volatile freed = malloc(1);
			volatile int number = INT_MAX;
			sigset_t term;
			int received;

			free(freed);
			if (strcmp(argv[1], "child") == 0)
				return fork() == 0 ? *freed : wait(NULL) < 0;
			if (strcmp(argv[1], "overflow") == 0)
				number += argc;
			if (strcmp(argv[1], "assert") == 0)
				abort();
			sigemptyset(&term);
			sigaddset(&term, SIGTERM);
			sigprocmask(SIG_BLOCK, &term, NULL);
			fclose(fopen("started", "w"));
			sigwait(&term, &received);
			if (strcmp(argv[1], "leak") == 0)
				leak();
			return strcmp(argv[1], "shutdown") == 0 ? *freed : 0;
		}
	END
	# shellcheck disable=SC2016  # make expands it
	flags=$(env -u MAKEFLAGS make -s -C "${runner%/tests/run}" CC="${CC:-gcc}" SAN=address,undefined TRAP=1 \
		--eval 'flags: ; @echo $(ALL_LDFLAGS)' flags)
	# shellcheck disable=SC2086  # one word for each flag
	${CC:-gcc} -w -g1 -fPIE $flags -o S/bin/mosaik-x faulty.c
}

@test "a sanitizer report fails the test whose background process or child wrote it" {
	make_faulty_program
	{ echo '# tests/run: sanitized' && echo "load ${runner%/run}/cmd/helper" && sed 's/^TEST/@test/'; } >tests/cmd/a.bats <<'END'
TEST "child" { mosaik-x child 2>/dev/null; }
TEST "overflow" { background mosaik-x overflow 2>/dev/null; status_of "$pid"; }
TEST "assert" { background mosaik-x assert 2>/dev/null; status_of "$pid"; }
TEST "shutdown" { background mosaik-x shutdown 2>/dev/null; eventually test -e started; }
TEST "leak" { background mosaik-x leak 2>/dev/null; eventually test -e started; }
TEST "clean" { background mosaik-x clean 2>/dev/null; eventually test -e started; }
END
	run -1 "$runner" --sanitized S B sanitized
	verdict "1 passed, 5 failed"
	[[ $output == *"not ok 1 child"*heap-use-after-free*"not ok 2 overflow"*"AddressSanitizer: ILL"*faulty.c:20*"not ok 3 assert"*ABRT* ]]
	[[ $output == *"not ok 4 shutdown"*heap-use-after-free*"not ok 5 leak"*"detected memory leaks"* ]]
}

@test "a sanitizer report fails a job whose tests all pass" {
	make_faulty_program
	mkdir -p S/tests/unit/core/base
	unit a 'echo 1..1; S/bin/mosaik-x child 2>/dev/null; echo ok 1 - x'
	cp B/tests/unit/core/base/a_test S/tests/unit/core/base
	run -1 "$runner" --sanitized S B sanitized
	[[ $output == *"FAIL  sanitized unit core/base/a"*heap-use-after-free* ]]
	verdict "1 passed, 1 failed"
}
