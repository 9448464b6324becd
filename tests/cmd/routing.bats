#!/usr/bin/env bats
# mosaik-produce -j with no STREAM or several: records go to the stream that they name.
load helper
load delivery

records() { # STREAM:DATA...
	local pair
	for pair; do printf '{"stream":"%s","data":"%s"}\n' "${pair%%:*}" "${pair#*:}"; done
}

@test "one node serves every stream of the input, in order, and ends all of them" {
	ready mosaik-consume a --end >a.out
	local a=$pid
	ready mosaik-consume b --end >b.out
	records a:1 b:2 a:3 b:4 | mosaik-produce -j -W "$(scaled 40)"
	status_of "$pid"
	[ "$exit_status" = 0 ]
	status_of "$a"
	[[ $exit_status = 0 && $(<a.out) = $'1\n3' && $(<b.out) = $'2\n4' ]]
}

@test "a stream without a consumer delays no other, and fails the run" {
	ready mosaik-consume a -c 2 >a.out
	local a=$pid
	background mosaik-produce -j a b < <(records b:1 a:2 b:3 a:4) 2>produce.err
	status_of "$a"
	[ "$(<a.out)" = $'2\n4' ]
	run -0 mosaik-consume b -c 2 -W "$(scaled 40)"
	[ "$output" = $'1\n3' ]
	status_of "$pid"
	[ "$exit_status" = 0 ]
	run -69 mosaik-produce -j -w 100ms < <(records absent:1)
	[[ $output == *"error[no-consumer]: stream 'absent'"* ]]
}

@test "a record that cannot be routed stops the input, after the earlier ones are delivered" {
	ready mosaik-consume a -c 1 >a.out
	run -65 mosaik-produce -j -W "$(scaled 40)" < <(records a:1 && echo '{"data":"2"}' && records a:3)
	[[ $output == *'record 2'*'needs the member "stream"'* ]]
	status_of "$pid"
	[ "$(<a.out)" = 1 ]
	run -65 mosaik-produce -j a b -W "$(scaled 40)" < <(records c:1)
	[[ $output == *"record 1: stream 'c' is not among the operands"* ]]
	run -65 mosaik-produce -j --min-consumers 0 --linger 0 -W "$(scaled 40)" < <(records s{1..65}:x)
	[[ $output == *"record 65: stream 's65' exceeds the limit of 64 streams"* ]]
}

@test "with --data, a restart resumes every stream, and skipped records shift no other" {
	mkfifo input
	ready mosaik-produce -j --data d --max-record 4 --on-long skip a b <>input 2>produce.err
	records a:1 a:too-long b:2 a:3 >input
	stored() { [ "$(mosaik-catalog -j backlog | jq -s 'map(.records) | add')" = 3 ]; }
	eventually stored
	[ "$(mosaik-catalog -j peers | jq -sc 'map(.streams | sort)')" = '[["a","b"]]' ]
	kill -TERM "$pid"
	status_of "$pid"
	[ "$exit_status" = 143 ]
	ready mosaik-produce -j --data d --keep 1M --follow b a </dev/null 2>produce.err
	run -0 mosaik-consume a -c 2 --from begin -W "$(scaled 40)"
	[ "$output" = $'1\n3' ]
	run -0 mosaik-consume b -c 1 --from begin -W "$(scaled 40)"
	[ "$output" = 2 ]
}

@test "a stalled stream stops the input instead of filling the memory, and loses nothing" {
	seq 200000 | awk '{ printf "{\"stream\":\"%s\",\"data\":\"%020d\"}\n", $1 % 2 ? "a" : "b", $1 }' >input
	ready mosaik-consume a --end >a.out
	local a=$pid
	background mosaik-produce -j a b <input
	eventually test -s a.out
	[ "$(awk '/^pos/ { print $2 }' "/proc/$pid/fdinfo/0")" -lt "$(stat -c %s input)" ]
	mosaik-consume b --end -W "$(scaled 60)" >b.out
	status_of "$pid"
	[ "$exit_status" = 0 ]
	status_of "$a"
	seq -f %020.0f 1 2 200000 | cmp - a.out
	seq -f %020.0f 2 2 200000 | cmp - b.out
}

@test "a full disk stops the input, and a stop then loses no record of any stream" {
	small_disk 600k
	seq 20000 | awk '{ printf "{\"stream\":\"%s\",\"data\":\"%0100d\"}\n", $1 % 2 ? "a" : "b", $1 }' >input
	local unread stored
	exec {unread}<input
	background mosaik-produce -j --data d a b <&"$unread" 2>produce.err
	eventually grep -q 'is full' produce.err
	kill -TERM "$pid"
	status_of "$pid"
	[[ $exit_status = 143 && $(<produce.err) != *lost* ]]
	stored=$((20000 - $(wc -l <&"$unread")))
	cp -r d/ large
	ready mosaik-produce -j --data large --follow a b </dev/null 2>produce.err
	mosaik-consume a -c $(((stored + 1) / 2)) -W "$(scaled 20)" | cmp - <(seq -f %0100.0f 1 2 "$stored")
	mosaik-consume b -c $((stored / 2)) -W "$(scaled 20)" | cmp - <(seq -f %0100.0f 2 2 "$stored")
}

@test "options that need one stream are refused by name" {
	for option in --tee --replies --undelivered=f; do
		run -64 mosaik-produce -j "$option" a b
		[[ $output == *"${option%=*} does not apply without exactly one STREAM"* ]]
	done
	run -64 mosaik-produce -j --data d
	[[ $output == *"--data needs the streams as operands"* && ! -e d ]]
}
