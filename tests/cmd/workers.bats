#!/usr/bin/env bats
# --drain, --job-timeout, --attempts inf and --persistent-json, for consumer groups and the workers of a queue.
# tests/run: sanitized
# shellcheck disable=SC2154,SC2016  # helper.bash sets pid and exit_status; workers expand their own scripts
load helper

has_lines() { [ -e "$2" ] && [ "$(wc -l <"$2")" -eq "$1" ]; } # COUNT FILE

# Serves the jobs under a new name, and sets `worker` to the start of a command that runs them.
offer() { # memory|spool|replicated|ordered|queue JOB...
	name=s$BASHPID
	worker=(mosaik-consume "$name" --as g -W "$(scaled 60)")
	printf '%s\n' "${@:2}" >input
	case $1 in
	memory) ready mosaik-produce --keep 1M --linger inf "$name" <input ;;
	spool) ready mosaik-produce --data d --follow "$name" <input ;;
	queue)
		background mosaik-pqueue serve "$name" -q --lan
		mosaik-pqueue add "$name" 1 - -w "$(scaled 60)" <input
		worker=(mosaik-pqueue work "$name" -W "$(scaled 60)")
		;;
	*)
		background mosaik-stream serve "$name" -q --keep all --expect 1 --lan --data d
		mosaik-produce --replicated -w "$(scaled 60)" "$name" <input
		[ "$1" = replicated ] || worker+=(--order-by k)
		;;
	esac
}

# Runs the function for every kind of source and style of command, all at once. `job` runs the script `step` for each job.
in_every_case() { # FUNCTION
	local kind style one cases=() failures=0
	for kind in memory spool replicated ordered queue; do
		for style in arg persistent; do
			(
				children=()
				trap 'builtin kill "${children[@]}" 2>/dev/null || :; wait' EXIT
				mkdir "$kind-$style" && cd "$kind-$style" || exit
				export MOSAIK_NETWORK=$MOSAIK_NETWORK-$kind-$style
				job=(--arg -- sh ../step)
				[ $style = arg ] ||
					job=(--persistent -- sh -c 'while read -r _ id _ data; do sh ../step "$data" && echo ok $id; done')
				set -x
				"$1" $kind
			) >"$kind-$style.log" 2>&1 3>&- &
			cases+=("$!:$kind-$style")
		done
	done
	for one in "${cases[@]}"; do
		wait "${one%:*}" || { tail -v -n 40 "${one#*:}.log" && failures=$((failures + 1)); }
	done
	[ $failures -eq 0 ]
}

# Each job waits for the lock on descriptor 8.
gated_step() { echo 'echo "$1" >>started; flock gate true && echo "$1" >>finished' >step; }
close_gate() { exec 8>gate && flock 8; }
open_gate() { flock -u 8; }

@test "--drain lets the running commands finish, acknowledges them, and starts no others" {
	drains() {
		offer "$1" '{"k":1}' '{"k":2}' '{"k":3}'
		close_gate
		background "${worker[@]}" -P 2 --drain 1h "${job[@]}" 2>err
		eventually has_lines 2 started
		kill "$pid"
		eventually grep -q 'a second signal' err
		open_gate
		status_of "$pid"
		if [ "$1" = queue ]; then [ "$exit_status" -eq 0 ]; else [ "$exit_status" -eq 143 ]; fi
		has_lines 2 started
		has_lines 2 finished
		"${worker[@]}" -c 1 "${job[@]}"
		sort finished | cmp - input
	}
	gated_step
	in_every_case drains
}

@test "--drain also works without a group" {
	gated_step
	offer spool a b
	close_gate
	background mosaik-consume "$name" --drain inf --arg -- sh step 2>err
	eventually has_lines 1 started
	kill "$pid"
	eventually grep -q 'a second signal' err
	open_gate
	status_of "$pid"
	[ "$(cat finished)" = a ]
	[ "$(mosaik-consume "$name" -c 1 -W "$(scaled 60)")" = b ]
}

@test "the end of --drain and a second signal stop the commands, and no attempt counts" {
	interrupts() {
		offer "$1" '{"k":1}'
		close_gate
		background "${worker[@]}" --attempts 1 --drain 50ms "${job[@]}" 2>err
		eventually has_lines 1 started
		kill "$pid" && status_of "$pid"
		[ "$exit_status" -eq 143 ]
		grep -q 'drain has expired' err
		background "${worker[@]}" --attempts 1 --drain 1h "${job[@]}" 2>second.err
		eventually has_lines 2 started
		kill "$pid"
		eventually grep -q 'a second signal' second.err
		kill "$pid" && status_of "$pid"
		[ "$exit_status" -eq 143 ]
		open_gate
		"${worker[@]}" --attempts 1 -c 1 "${job[@]}"
		cmp finished input
	}
	gated_step
	in_every_case interrupts
}

@test "--job-timeout ends a hung command before its job is retried, even if it then reports success" {
	retries() {
		offer "$1" '{"k":1}'
		background "${worker[@]}" -P 2 --attempts inf --job-timeout "$(scaled 2)" "${job[@]}" 2>err
		eventually has_lines 1 finished
		grep -q 'exceeded --job-timeout' err
		[ "$(cat finished)" = alone ]
	}
	cat >step <<-'END'
		trap 'exit 0' TERM
		mkdir hung && flock lock tail -f /dev/null
		flock -n lock echo alone >>finished || echo overlap >>finished
	END
	in_every_case retries
}

@test "a timeout has status 124, and the list of failed records shows their keys" {
	offer ordered '{"k":"Zo\u00eb"}' '{"k":7}' '{}'
	"${worker[@]}" -P 3 -c 3 --attempts 1 --job-timeout 50ms -- tail -f /dev/null
	lists() { [ "$(mosaik-stream failed "$name" -j | jq -c '[.status, .key]' | tr -d '\n')" = "$1" ]; }
	eventually lists '[124,"Zoë"][124,"7"][124,""]'
	[ "$(mosaik-stream failed "$name" | head -n 1)" = $'g\t0\t1\t124' ]
}

@test "--job-timeout works without a group and with --reply, and spares the children of a command that succeeds" {
	offer memory a
	run -65 mosaik-consume "$name" -c 1 --job-timeout 50ms -- tail -f /dev/null
	[[ $output == *"exceeded --job-timeout"*"not acknowledged"* ]]
	close_gate
	background mosaik-consume --reply -c 1 --job-timeout 1h upper -- sh -c 'flock gate touch spared >/dev/null & tr a-z A-Z'
	[ "$(mosaik-produce --replies -W "$(scaled 60)" -m hello upper)" = HELLO ]
	status_of "$pid"
	open_gate
	eventually test -e spared
}

@test "an ordered member waits for the processes of a command, and fails the record if it has to stop them" {
	offer ordered '{"k":1}' '{"k":2}'
	# The first child continues once the command has exited.
	"${worker[@]}" -c 1 -- sh -c '{ while [ -e /proc/$$ ]; do :; done; touch finished; } &'
	[ -e finished ]
	run "${worker[@]}" -c 1 --attempts 1 -- sh -c 'tail -f /dev/null &'
	[[ $output == *'its remaining processes had to be stopped'* ]]
	has_failed() { [ "$(mosaik-stream failed "$name" -j | jq .status)" = 125 ]; }
	eventually has_failed
}

@test "--attempts inf overrides the stream's limit, until a member sets another" {
	ready mosaik-produce --retry 1 --keep 1M --linger inf --undelivered dead -m a events
	mosaik-consume events --as g -W "$(scaled 60)" --attempts inf -c 2 -- false
	[ ! -s dead ]
	background mosaik-consume events --as g --attempts 1 -- false
	eventually test -s dead
}

@test "--persistent-json passes text unchanged, and retries after a failure or a wrong reply" {
	cat >worker.py <<-'END'
		import json, sys
		for line in sys.stdin.buffer:
		    job = json.loads(line)
		    assert line.count(b'"again"') == 1
		    text = job.get("data") or job["value"]
		    if job["again"]:
		        with open("finished", "ab") as out:
		            out.write(text.encode() + b"\n")
		    ok = job["again"] or (None if text == "wrong" else False)
		    print(json.dumps({"id": job["id"], "ok": ok, "error": "no luck"}), flush=True)
	END
	for kind in memory queue; do
		offer $kind wrong '{"k":"Zo\u00eb Zoë \\ \"	"}'
		run -0 "${worker[@]}" -c 4 --persistent-json -- python3 worker.py
		[[ $output == *"replied"*"no luck"* && $output == *"instead of '{\"id\":"* ]]
		cmp <(sort finished) <(sort input)
		rm finished
	done
}

@test "options that cannot work are refused" {
	for options in '--drain 1' '--job-timeout 1' --persistent-json '--attempts 0' '--attempts never' \
		'--persistent-json --arg -- cat' '--persistent-json --reply -- cat' '--persistent-json -F raw -- cat'; do
		read -ra words <<<"$options"
		run -64 mosaik-consume events --as g "${words[@]}"
		[[ $output == *"${words[0]}"* ]]
	done
	run -64 mosaik-pqueue work q --persistent-json --arg -- cat
	run -64 mosaik-pqueue work q --attempts inf --retry 1 -- cat
}

@test "status notes a group that one key holds at its limit" {
	offer ordered '{"k":1}'
	yes '{"k":1}' | head -n 33000 | mosaik-produce --replicated "$name"
	background "${worker[@]}" --attempts 1 -- false
	notes() { [[ $(mosaik-status) == *"$1"* ]]; }
	eventually notes "key-limit: consumer group 'g' of stream '$name' runs no other key, because the key of record 0 fills"
}

@test "mosaik-consume(1), A PROJECTION INTO SQLITE: it outlasts an outage, and applies no record twice" {
	block() { # NUMBER
		sed -n '/^\.Sh A PROJECTION/,/^\.Sh J/p' "$BATS_TEST_DIRNAME/../../man/mosaik-consume.1" |
			awk -v n="$1" '/^\.Ed/ { on = 0 } on; /^\.Bd/ { on = ++seen == n }' | sed 's/\\e$/\\/; s/^\$ /exec /'
	}
	publish() { printf '{"id":%s,"key":"%s","event":"%s"}\n' "$@" | mosaik-produce --replicated -w "$(scaled 60)" events; }
	has_history() {
		python3 -c 'import sqlite3, sys
sys.exit(dict(sqlite3.connect("history.db").execute("SELECT key, events FROM history")) != eval(sys.argv[1]))' "$1"
	}
	block 1 >project.py
	background mosaik-stream serve events -q --keep all --expect 1 --lan --data d
	publish 1 'Zo\u00eb' a 2 bob b 4 Zoë c
	mkdir history.db
	background bash -c "$(block 2)" 2>err
	eventually grep -q 'an attempt at record 0 has failed' err
	rmdir history.db
	eventually has_history '{"Zo\xeb": "a c", "bob": "b"}'
	publish 1 Zoë a 2 bob b 4 Zoë c 5 Zoë d 6 bob e
	eventually has_history '{"Zo\xeb": "a c d", "bob": "b e"}'
}
