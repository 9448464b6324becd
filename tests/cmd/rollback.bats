#!/usr/bin/env bats
# A voter is restored from an old copy while another is down, for every kind. Daemon N has the data directory dN.
# shellcheck disable=SC2154  # helper.bash sets pid
# tests/run: long

load helper

stores=(map:m set:s vec:v cell:c once:o pqueue:q group:g)

up() { # N...
	local n
	for n; do
		printf 'serve %s --lan --expect 3\n' 'stream orders --keep all' "${stores[@]/:/ }" >"$n.conf"
		background mosaik-bootstrap --name "host$n" --data "d$n" --config "$n.conf" >/dev/null 2>>"$n.err"
		daemons[n]=$pid
	done
}

down() { # N...
	local n
	for n; do kill "${daemons[n]}"; done
	for n; do status_of "${daemons[n]}"; done
}

write_all() { # WORD
	local wait=(-w "$(scaled 60)")
	mosaik-map put m "$1" 1 "${wait[@]}"
	mosaik-set add s "$1" "${wait[@]}"
	mosaik-vec push v "$1" "${wait[@]}"
	mosaik-cell set c "$1" "${wait[@]}"
	[ "$1" = first ] || mosaik-once set o "$1" "${wait[@]}"
	mosaik-pqueue push q 1 "$1" job "${wait[@]}"
	mosaik-group propose g "$1" "${wait[@]}"
	mosaik-produce --replicated orders -m "$1" "${wait[@]}"
}

for_all() { # COMMAND, which gets the kind and the name
	local store
	for store in "${stores[@]}" stream:orders; do "$@" "${store%:*}" "${store#*:}"; done
}

has_three_voters() { has_voter_set 3 "mosaik-$1" status "$2"; }
histories_of() { "mosaik-$1" status "$2" | sed -n 's/^conflict.\([0-9a-f]*\):.*/\1/p'; }
has_conflict() { [ "$(histories_of "$@" | wc -l)" = 2 ]; }
fork_of() { sed -n "s/.*leader of $1 '$2' lacks writes.* as history //p" 2.err; }
status_has() { [[ $(mosaik-status) == *"$1"* ]]; }
records() { mosaik-consume --from begin --to end -w "$(scaled 60)" -W "$(scaled 60)" orders | xargs; }

# Only host 2 has the writes "paid". Hosts 1 and 3 have "later" instead.
roll_back() {
	up 1 2 3
	write_all first
	for_all eventually has_three_voters
	down 1 2 3
	cp -a d3 copy
	up 2 3
	write_all paid
	down 3 2
	rm -r d3
	mv copy d3
	for _ in 1 2 3; do # more elections than host 2 has seen, so that it cannot become the leader
		up 1 3
		for_all eventually has_leader
		down 1 3
	done
	up 1 3
	write_all later
	up 2
	for_all eventually has_conflict
	run ! compgen -G 'd?/archive-*'
	run ! compgen -G 'd?/records-*'
	run -1 mosaik-status
	[[ $output == *conflict* && $output != *"check its configuration"* ]]
}

has_leader() { [ "$("mosaik-$1" status "$2" -o voters_up)" = 2 ]; }

content() { # KIND NAME [OPTION...]
	if [ "$1" = group ]; then mosaik-group log "${@:2}"; else "mosaik-$1" dump "${@:2}"; fi
}

discard() { # fork|parent KIND NAME
	local history
	history=$(fork_of "$2" "$3")
	[ "$1" = fork ] || history=$(histories_of "$2" "$3" | grep -v "$history")
	background "mosaik-$2" resolve "$3" --discard "$history" -W "$(scaled 60)"
	resolvers+=("$pid")
}

resolve_all() { # fork|parent
	local resolver
	for_all discard "$1"
	for resolver in "${resolvers[@]}"; do wait "$resolver"; done
	for_all eventually has_three_voters
}

@test "the only replica with confirmed writes keeps them, and resolve can keep that replica" {
	roll_back
	run -76 mosaik-node end-upgrade
	[[ $output == *"map 'm' has a split brain"* && $output != *"is down"* ]]
	mkfifo input
	exec 8<>input
	background mosaik-produce --replicated -w "$(scaled 60)" orders <input 2>publisher.err
	publisher=$pid
	background mosaik-consume --from begin orders >consumed 2>consumer.err
	background mosaik-vec tail -f v >tailed 2>tail.err
	echo discarded >&8
	eventually grep discarded consumed
	eventually grep later tailed
	resolve_all parent
	for reader in consumed tailed; do eventually grep paid $reader; done
	grep -q warning consumer.err
	grep -q 'rolled back' tail.err
	echo last >&8
	exec 8>&-
	status_of "$publisher"
	[ "$exit_status" = 124 ]
	[ "$(records)" = "first paid last" ]
	for store in "${stores[@]}"; do content "${store%:*}" "${store#*:}" | grep -q paid; done
	[ "$(mosaik-stream dump --archive d1/records-* | xargs)" = "first later discarded" ]
	run ! compgen -G 'd2/archive-*'
}

@test "if resolve discards that replica, its archives have every confirmed write" {
	roll_back
	down 2
	up 2
	for_all eventually has_conflict
	cp 2.conf complete.conf
	sed -i '/^serve set/d' 2.conf
	kill -HUP "${daemons[2]}"
	eventually grep "set 's' is still served: it has conflicting histories" 2.err
	run -75 mosaik-set drop s --data d2
	cp complete.conf 2.conf
	kill -HUP "${daemons[2]}"
	resolve_all fork
	[ "$(records)" = "first later" ]
	[ "$(mosaik-stream dump --archive d2/records-* | xargs)" = "first paid" ]
	for store in "${stores[@]}"; do
		content "${store%:*}" "${store#*:}" | grep -q later
		for archive in d2/archive-*; do "mosaik-${store%:*}" dump --archive "$archive" 2>/dev/null || true; done | grep -q paid
	done
}

serve_stream() { ready mosaik-stream serve orders --lan --keep all --expect 1 --data d 2>>serve.err; }
stop_stream() { kill "$pid" && status_of "$pid"; }

@test "records that only the journal has are archived, and a plain restart archives nothing" {
	serve_stream
	mosaik-produce --replicated orders -m first
	stop_stream
	cp -a d copy
	serve_stream
	mosaik-produce --replicated orders -m paid
	eventually grep -qr paid d/*/journal
	stop_stream
	run ! compgen -G 'd/records-*'
	rm -r copy/*/journal
	mv d/*/journal copy/*/
	rm -r d
	mv copy d
	serve_stream
	mosaik-produce --replicated orders -m later
	eventually grep 'no longer has the records that this replica stored at offsets 1 to 1' serve.err
	[ "$(records)" = "first later" ]
	[ "$(mosaik-stream dump --archive d/records-*)" = paid ]
	eventually status_has "has archived the records"
}

@test "a backup is not replaced by a rolled-back store that has passed the saved version" {
	serve() { ready mosaik-bootstrap --data d --serve 'map m --lan --expect 1' >/dev/null 2>>serve.err; }
	put() { for key; do mosaik-map put m "$key" 1 -w "$(scaled 60)"; done; }
	restart() { kill "$pid" && status_of "$pid" && "$@" && serve; }
	roll() { rm -r d && mv copy d; }
	ready mosaik-bootstrap --data witness >/dev/null 2>witness.err
	serve
	put first
	eventually mosaik-status m
	restart cp -a d copy
	put paid{1..3}
	eventually mosaik-status m
	mosaik-backup save saved m
	cp saved good
	restart roll
	put later{1..5}
	eventually status_has "map 'm' has lost writes"
	run -65 mosaik-backup save saved
	[[ $output == *"error[would-lose]: map 'm'"*"was rolled back"* ]]
	run -65 mosaik-backup save saved m
	cmp saved good
	[ "$(mosaik-backup list saved.partial -o entries)" = 6 ]
	mosaik-backup save --force good m
	mosaik-node dismiss m
	eventually mosaik-backup save saved m
	[ "$(mosaik-backup list saved -o entries)" = 6 ]
	[ ! -e saved.partial ]
}

serve_map() { # N...
	local n
	for n; do
		background mosaik-map serve m --lan --expect 3 --keep-vote --data "d$n" 2>>"$n.err"
		daemons[n]=$pid
	done
}

@test "status advises a recovery if most voters return without their data" {
	serve_map 1 2 3
	mosaik-map put m key paid -w "$(scaled 60)"
	eventually has_three_voters map m
	eventually has_stored 1 d1 mosaik-map recover m --lan
	kill -KILL "${daemons[2]}" "${daemons[3]}"
	for n in 2 3; do status_of "${daemons[n]}"; done
	rm -r d[23]/*/
	serve_map 2 3
	eventually status_has "have returned with empty or outdated data"
}

@test "a restore warns of a replica that has not confirmed it" {
	build_hold_library
	serve_map 1 2 3
	mosaik-map put m key paid -w "$(scaled 60)"
	eventually has_three_voters map m
	LD_PRELOAD=$PWD/hold.so serve_map 4
	eventually grep -qr paid d4
	mosaik-backup save saved
	mosaik-map clear m
	exec 8>hold
	flock 8
	run -0 mosaik-backup restore saved m -w "$(scaled 60)"
	[[ $output == *"is restored on a quorum, but "*" has not confirmed"* ]]
	flock -u 8
}

@test "a restore of a store or a stream warns of a voter that has just frozen" {
	stores=(map:m 'stream:copy --keep all')
	up 1 2 3
	mosaik-map put m key paid -w "$(scaled 60)"
	mosaik-produce --replicated orders -m paid -w "$(scaled 60)"
	for store in map:m stream:orders stream:copy; do eventually has_three_voters "${store%:*}" "${store#*:}"; done
	mosaik-backup save saved m orders
	kill -STOP "${daemons[3]}"
	for operands in m 'orders --into copy'; do
		# shellcheck disable=SC2086  # several words
		run -0 mosaik-backup restore saved $operands -w "$(scaled 60)"
		[[ $output == *"is restored on a quorum, but only 2 of 3 voters have confirmed it"* ]]
	done
}

@test "a watch does not replay a discarded history from a member that was down during resolve" {
	roll_back
	down 2
	cp -a d2 missed
	up 2
	eventually has_conflict map m
	kill -STOP "${daemons[2]}"
	run -75 mosaik-map resolve m --discard "$(fork_of map m)" -W "$(scaled 60)"
	kill -KILL "${daemons[2]}" # after SIGCONT it might still read the order
	status_of "${daemons[2]}"
	up 2
	eventually has_conflict map m
	discard fork map m
	wait "$pid"
	eventually has_three_voters map m
	ready mosaik-map watch m --from 1 >events 2>watch.err
	eventually grep later events
	down 2
	rm -r d2
	mv missed d2
	kill -KILL "${daemons[1]}" "${daemons[3]}"
	up 2
	eventually mosaik-map get m paid -L
	run ! mosaik-map put m lonely 1 -W 3
	up 1 3
	mosaik-map put m last 1 -w "$(scaled 60)"
	eventually grep last events
	run -1 grep -E 'paid|reset' events
}
