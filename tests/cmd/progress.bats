#!/usr/bin/env bats
# The line of progress, where somebody else may print on the same terminal.
load helper

# sit NAME COMMANDS: a shell with a terminal of its own, whose screen is the file NAME
sit() { background script -qfec "bash -c '$2'" "$1" <>silence >/dev/null 2>&1; }

lines_of() { grep -aoF 'MiB/s, 1 producers' "$1" | wc -l; }
has_shown_two() { [ "$(lines_of "$1")" -ge 2 ]; }

@test "progress is shown beside files, and not in the background, nor where a pipe, a job or the log prints" {
	command -v script >/dev/null || skip "no script(1)"
	mkfifo silence words
	sit pipe 'mosaik-consume -e s | cat'
	sit job 'set -m; mosaik-consume -e s & mosaik-consume -e s >job.out; wait'
	sit log 'mosaik-consume -v -e s >log.out'
	sit back 'set -m; mosaik-consume -e s >back.out & wait'
	sit front 'mosaik-consume -e s >front.out'
	sit packed 'mosaik-consume -e s | gzip >packed.gz'
	exec 8<>words
	background mosaik-produce --min-consumers 7 s <words
	echo hello >&8
	eventually has_shown_two front     # and so all others have had the time for it
	eventually has_shown_two packed
	echo bye >&8
	exec 8>&-
	for child in "${children[@]}"; do status_of "$child"; done
	[ "$(lines_of pipe) $(lines_of job) $(lines_of log) $(lines_of back)" = "0 0 0 0" ]
	for screen in pipe job; do [ "$(tr -d '\r' <"$screen" | grep -axE 'hello|bye' | tr '\n' ' ')" = "hello bye " ]; done
	for file in job.out log.out back.out; do cmp front.out "$file"; done
	[ "$(gzip -dc packed.gz | tail -n 1)" = bye ]
}

# begin NAME COMMAND: runs it with stderr on the screen NAME.tty and in a pipe to NAME.pipe. $where tells the two apart.
# Returns when both wait.
begin() {
	local where
	for where in tty pipe; do
		printf 'where=%s; echo $$ >%s.pid; exec %s\n' "$where" "$1.$where" "$2" >"$1.$where.sh"
	done
	sit "$1.tty" "bash $1.tty.sh; echo \$? >$1.tty.status"
	sit /dev/null "set -o pipefail; bash $1.pipe.sh 2>&1 | cat >$1.pipe; echo \$? >$1.pipe.status"
	for where in tty pipe; do
		eventually test -s "$1.$where.pid"
		eventually is_asleep "$(<"$1.$where.pid")"
	done
}

# Returns when a line is due in every command that was begun.
await_interval() {
	sit clock 'mosaik-consume -n clock s >clock.out'
	eventually grep -aq MiB/s clock
}

# has_drawn NAME REGEX: both runs have succeeded. Only the terminal had the line, and it was erased.
has_drawn() {
	local where
	for where in tty pipe; do
		eventually test -s "$1.$where.status"
		[ "$(<"$1.$where.status")" = 0 ]
	done
	eventually grep -aqE "$2"$'\r\033\\[K' "$1.tty"
	[ "$(grep -acE $'\r|\033|MiB/s|/min' "$1.pipe")" = 0 ]
}

# shellcheck disable=SC2016  # begin expands $where
@test "long operations show their progress on a terminal, and not in a pipe" {
	command -v script >/dev/null || skip "no script(1)"
	local bytes='[0-9.]+ MiB, [0-9.]+ MiB/s' rest=', [0-9]+%, [0-9:]+ left'
	mkfifo silence
	ready mosaik-bootstrap --pool -b 127.0.0.1:0 --data data >/dev/null 2>daemon.err
	daemon=$pid
	for store in conf conf.tty conf.pipe; do mosaik map create -q "$store"; done
	for store in log log.tty log.pipe; do mosaik stream create -q "$store"; done
	seq 5000 | sed 's/.*/{"key":"k&","value":"a value for key &"}/' >entries
	mosaik map load conf <entries
	mosaik produce --replicated --stats log <entries 2>stats
	grep -E ': stats records=5000 record_bytes=[0-9]{6} confirmed=5000 ' stats
	mosaik backup save saved conf log
	export MOSAIK_WAIT=120

	kill -STOP "$daemon"
	begin publish 'mosaik produce --replicated --rate 4000/s log <entries'
	begin load 'mosaik map load conf <entries'
	begin dump 'mosaik map dump conf >dumped.$where'
	begin save 'mosaik backup save saved.$where conf'
	begin restore 'mosaik backup restore saved conf --into conf.$where'
	begin restore-stream 'mosaik backup restore saved log --into log.$where'
	begin rebalance 'mosaik node rebalance'
	await_interval
	kill -CONT "$daemon"
	has_drawn publish "[0-9]+ records, $bytes, [0-9]+ confirmed$rest"
	has_drawn load "[0-9]+ records, $bytes$rest"
	has_drawn dump "[1-9][0-9]+ records, $bytes"
	has_drawn save "$bytes"
	has_drawn restore "$bytes, [0-9]+%(, [0-9:]+ left)?"
	has_drawn restore-stream "$bytes, [0-9]+%(, [0-9:]+ left)?"
	has_drawn rebalance '0 stores moved, 0.0/min'
	cmp dumped.tty dumped.pipe
}

@test "a drain shows its progress on a terminal, and not in a pipe" {
	command -v script >/dev/null || skip "no script(1)"
	mkfifo silence
	ready mosaik-bootstrap -b 127.0.0.1:0 --data data >/dev/null 2>daemon.err
	daemon=$pid
	kill -STOP "$daemon"
	begin drain 'mosaik node drain --data data'
	await_interval
	kill -CONT "$daemon"
	has_drawn drain '0 groups drained, 0.0/min'
}
