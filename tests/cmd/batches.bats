#!/usr/bin/env bats
# --batch, --reject-on and the details of a persistent reply, for consumer groups and the workers of a queue.
# tests/run: sanitized
# shellcheck disable=SC2154,SC2016  # helper.bash sets pid and exit_status; workers expand their own scripts
load helper

has_lines() { [ -e "$2" ] && [ "$(wc -l <"$2")" -eq "$1" ]; } # COUNT FILE

# Serves the jobs in this order, and sets `worker` to the start of a command that runs them. `backoff` is the retry delay.
offer() { # JOB...
	worker=(mosaik-consume s --as g --backoff "${backoff:-10ms}" -W "$(scaled 60)")
	printf '%s\0' "$@" >input
	case $kind in
	plain) ready mosaik-produce -0 --keep 1M --linger inf s <input ;;
	stream)
		background mosaik-stream serve s -q --keep all --expect 1 --lan --data d
		mosaik-produce -0 --replicated -w "$(scaled 60)" s <input
		;;
	queue)
		background mosaik-pqueue serve s -q --expect 1 --lan --backoff "${backoff:-10ms}"
		mosaik-pqueue add s 1 - -0 -w "$(scaled 60)" <input >/dev/null
		worker=(mosaik-pqueue work s -W "$(scaled 60)")
		;;
	esac
}

# Runs the function for these kinds at once, each in its own directory and network.
for_kinds() { # FUNCTION KIND...
	local kind one cases=() failures=0
	for kind in "${@:2}"; do
		(
			children=()
			trap 'builtin kill "${children[@]}" 2>/dev/null || :; wait' EXIT
			mkdir "$kind" && cd "$kind" || exit
			export MOSAIK_NETWORK=$MOSAIK_NETWORK-$kind
			trap 'echo "failed: $BASH_COMMAND" >&2' ERR
			"$1"
		) >"$kind.log" 2>&1 3>&- &
		cases+=("$!:$kind")
	done
	for one in "${cases[@]}"; do
		wait "${one%:*}" || { tail -v -n 40 "${one#*:}.log" && failures=$((failures + 1)); }
	done
	[ $failures -eq 0 ]
}

failed() { if [ "$kind" = queue ]; then mosaik-pqueue ls s --failed -j; else mosaik-stream failed s -j; fi; }
has_failed() { [ "$(failed | jq -c "$1" | tr -d '\n')" = "$2" ]; } # FILTER RESULT

@test "a batch starts when it is full, in order, and -c ends the wait of the last one" {
	fills() {
		offer {1..10}
		"${worker[@]}" --batch 4 --batch-wait 1h -c 10 -- sh -c 'paste -s -d " " >>batches'
		[ "$(cat batches)" = $'1 2 3 4\n5 6 7 8\n9 10' ]
		if "${worker[@]}" --batch 4 --idle 100ms -- sh -c 'cat >again'; then false; fi
		[ ! -e again ]
	}
	for_kinds fills plain stream queue
}

@test "status 0 does not acknowledge a batch that the command has read only in part" {
	has_seen_all() { [ "$(sort -u seen)" = $'a\nb\nc\nd' ]; }
	check() {
		offer a b c d
		background "${worker[@]}" --batch 4 -- sh -c 'read -r line; echo "$line" >>seen'
		eventually has_seen_all
	}
	for_kinds check stream queue
}

@test "status 0 does not acknowledge a batch that the command has not read" {
	check() {
		offer a b
		background "${worker[@]}" --batch 2 --batch-wait 1h --attempts 2 -- sh -c 'echo "$MOSAIK_KEY"' 2>err
		eventually has_failed .status 6565
		grep -q 'did not read its whole batch' err
	}
	for_kinds check stream queue
}

@test "a batch that is not full starts after --batch-wait, or at once without it" {
	starts() {
		offer a b c
		"${worker[@]}" --batch 9 -c 1 -- sh -c 'cat >>seen'
		background "${worker[@]}" --batch 9 --batch-wait 100ms -F json -- sh -c 'jq -r ".data // .value" >>seen'
		eventually has_lines 3 seen
		[ "$(paste -s seen)" = $'a\tb\tc' ]
	}
	for_kinds starts stream queue
}

@test "each failure halves a batch, and only a run alone counts as an attempt" {
	isolates() {
		offer 1 2 3 4 5 bad 7 8
		background "${worker[@]}" --batch 8 --batch-wait 1h --attempts 3 -- sh ../step 2>err
		eventually has_failed .status 3
		eventually has_lines 7 loaded
		[ "$(cat sizes)" = $'8\n4\n4\n2\n2\n1\n1\n1\n1' ]
		if grep -q 'slows down' err; then false; fi
	}
	echo 'cat >rows; wc -l <rows >>sizes; grep -q bad rows && exit 3; cat rows >>loaded' >step
	for_kinds isolates stream queue
}

@test "a persistent reply postpones its job, and counts no attempt" {
	postpones() {
		offer a
		"${worker[@]}" --attempts 1 -c 3 --persistent-json -- sh ../step
		[ "$(wc -l <requests)" = 3 ]
		has_failed . ''
	}
	cat >step <<-'END'
		for rest in '{ok: false, release: true, delay: 0.05}' '{ok: false, release: true}' '{ok: true}'; do
			read -r request && echo "$request" | tee -a requests | jq -c "{id} + $rest"
		done
		cat
	END
	for_kinds postpones stream queue
}

@test "a pause of a queue returns a batch that has not started" {
	kind=queue offer a
	background "${worker[@]}" --batch 4 --batch-wait 1h -- sh -c 'cat >seen'
	is_claimed() { [ "$(mosaik-pqueue len s --running)" = 1 ]; }
	eventually is_claimed
	mosaik-pqueue pause s -w "$(scaled 30)"
	[ "$(mosaik-pqueue len s)" = 1 ]
	[ ! -e seen ]
}

@test "a rejected batch is halved without a delay, and only the record that ran alone fails" {
	bisects() {
		backoff=1h offer 1 2 3 4 5 bad 7 8
		background "${worker[@]}" --batch 8 --attempts inf --reject-on 65,66 -- sh ../step
		eventually has_failed .status 66
		eventually has_lines 7 loaded
	}
	echo 'cat >rows; grep -q bad rows && exit 66; cat rows >>loaded' >step
	for_kinds bisects stream queue
}

@test "with one or two attempts, a bad record fails no other" {
	spares() {
		offer 1 2 bad 4
		background "${worker[@]}" --batch 4 --attempts "$attempts" --reject-on 66 -- sh ../../step
		eventually has_lines 3 loaded
		eventually has_failed .status 66
	}
	echo 'cat >rows; grep -q bad rows && exit 66; cat rows >>loaded' >step
	for attempts in 1 2; do
		mkdir $attempts
		(cd $attempts && MOSAIK_NETWORK=$MOSAIK_NETWORK-$attempts for_kinds spares stream queue)
	done
}

@test "a record that contains the delimiter fails alone, and one that ends with it gets no second one" {
	refuses() {
		offer a $'b\nc' $'d\n'
		background "${worker[@]}" --batch 3 --attempts inf -- sh -c 'cat >>seen'
		eventually has_failed '.last_error | test("-0 or -F json")' true
		eventually has_lines 2 seen
		[ "$(paste -s seen)" = $'a\td' ]
	}
	for_kinds refuses stream queue
}

@test "-0 separates the records of a batch with NUL bytes" {
	separates() {
		offer a $'b\nc'
		"${worker[@]}" --batch 2 --batch-wait 1h -0 -c 2 -- sh -c 'cat >seen'
		cmp seen input
	}
	for_kinds separates stream queue
}

@test "-P runs batches side by side, a signal stops them, and no attempt counts" {
	stops() {
		offer {1..4}
		background "${worker[@]}" --batch 2 --batch-wait 1h -P 2 --attempts 2 --drain 50ms -- \
			sh -c 'cat >>started; exec tail -f /dev/null'
		eventually has_lines 4 started
		kill "$pid" && status_of "$pid"
		[ "$exit_status" -eq 143 ]
		"${worker[@]}" --batch 4 --batch-wait 1h --attempts 2 -c 4 -- sh -c 'wc -l >>sizes'
		[ "$(cat sizes)" = 4 ]
	}
	for_kinds stops stream queue
}

@test "--job-timeout fails every record of a batch" {
	times_out() {
		offer a b
		background "${worker[@]}" --batch 2 --batch-wait 1h --attempts 2 --job-timeout 50ms -- \
			tail -f /dev/null 2>err
		eventually has_failed .status 124124
		grep -q 'batch of 2 .*exceeded --job-timeout' err
	}
	for_kinds times_out stream queue
}

@test "with --order-by, a batch has one record of a key" {
	kind=stream
	offer '{"k":1,"n":1}' '{"k":1,"n":2}' '{"k":2,"n":3}' '{"k":2,"n":4}'
	"${worker[@]}" --order-by k --batch 2 --batch-wait 1h -c 4 -- sh -c 'jq .n | sort | paste -s -d " " >>batches'
	[ "$(cat batches)" = $'1 3\n2 4' ]
}

@test "--reject-on fails a record at once, and other statuses are retried" {
	rejects() {
		offer 65 64
		background "${worker[@]}" --attempts inf --reject-on 65 --arg -- sh -c 'echo $0 >>ran; exit $0'
		eventually has_failed .status 65
		retried() { [ "$(grep -c 64 ran)" -ge 3 ]; }
		eventually retried
		[ "$(grep -c 65 ran)" -eq 1 ]
	}
	for_kinds rejects stream queue
}

@test "a persistent reply can reject a record, choose its delay and report an error" {
	replies() {
		backoff=1h offer bad later
		background "${worker[@]}" --attempts 2 --persistent-json -- jq -c --unbuffered '{id, ok: false} +
			if (.data // .value) == "bad" then {reject: true, error: "no such user"} else {delay: 0.01, error: "busy"} end'
		eventually has_failed .last_error '"no such user""busy"'
	}
	for_kinds replies stream queue
}

@test "the text after err is the error of a record" {
	reports() {
		offer a
		background "${worker[@]}" --attempts 1 --persistent -- sh -c 'while read -r _ id _; do echo "err $id no space"; done'
		eventually has_failed .last_error '"no space"'
	}
	for_kinds reports stream queue
}

@test "options that contradict a batch, and invalid statuses, are usage errors" {
	for worker in 'mosaik-consume s --as g' 'mosaik-pqueue work s'; do
		for options in '--batch 2 '{'-F raw','-F whole',--arg,--persistent,--persistent-json,'--batch-wait inf','-P 3 --batch 2000'} \
			'--batch-wait 1s' '--reject-on '{0,256,'1,,2',x}; do
			# shellcheck disable=SC2086  # the words are options
			run -64 $worker $options -- true
			[[ $output == *--batch* || $output == *--reject-on* ]]
		done
	done
	run -64 mosaik-consume s --as g --batch 2 --ordered -- true
	run -64 mosaik-consume s --as g --batch 2
	run -64 mosaik-consume s --batch 2 -- true
	run -64 mosaik-consume s --reject-on 65 -- true
	run -64 mosaik-consume s --backoff 1s -- true
}

@test "mosaik-consume(1), LOADING ROWS IN BATCHES: every row arrives, and the malformed one fails" {
	block() { # NUMBER
		sed -n '/^\.Sh LOADING ROWS/,/^\.Sh A/p' "$BATS_TEST_DIRNAME/../../man/mosaik-consume.1" |
			awk -v n="$1" '/^\.Ed/ { on = 0 } on; /^\.Bd/ { on = ++seen == n }' | sed 's/\\e/\\/g; s/^\$ /exec /'
	}
	block 1 >load.sh
	background mosaik-stream serve orders -q --keep all --expect 1 --lan --data d
	seq 600 | sed 's/.*/{"id":&,"item":"a, \\"b"}/; 77s/}//' | mosaik-produce --replicated -w "$(scaled 60)" orders
	background bash -c "$(block 2)"
	has_rows() { [ "$(sqlite3 shop.db "SELECT count(*) FROM orders WHERE item = 'a, \"b'")" = 599 ]; }
	lists() { [ "$(mosaik-stream failed orders | cut -f 2,4)" = $'76\t65' ]; }
	eventually lists
	eventually has_rows
}
