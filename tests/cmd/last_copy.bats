#!/usr/bin/env bats
# Damage, a reload, a clean stop or a backup never loses a store or a vote without a message.
# tests/run: sanitized
load helper
load collections

stop() { # PID
	kill "$1"
	status_of "$1"
	[ "$exit_status" = 0 ]
}

has_voters() { [ "$("mosaik-$1" status m -o voters,voters_up | xargs)" = "$2" ]; } # KIND 'ALL UP'
has_faults() { [ "$(mosaik-map status m -j | jq -r '.troubles[]' | grep -c "$2")" = "$1" ]; } # COUNT PATTERN

@test "damaged replicas bootstrap only after their quarantined copies were moved away" {
	replicas map m a b -- --data %NAME.d
	mosaik-map put m k v
	crash a b
	rm a.d/*/data.mdb
	truncate -s 0 b.d/*/*
	for name in a b; do replica map m $name --expect 2 --data %NAME.d; done
	eventually has_faults 2 'is not served: its damaged data'
	mv a.d/damaged-* first
	eventually has_faults 1 damaged
	background mosaik-map serve m --lan --expect 2 --data c.d </dev/null 2>waits
	eventually grep -q 'another replica has a fault' waits
	run ! mosaik-map len m -w 2
	run -69 mosaik-map dump m -L
	stop "$pid"
	stop "$pid_b"
	run -65 mosaik-map recover m --lan --data b.d --from-survivors
	[[ $output = *'error[damaged]'* ]]
	replica map m b --expect 2 --data b.d
	eventually has_faults 1 damaged
	mv b.d/damaged-* second
	[ "$(mosaik-map len m -w "$(scaled 20)")" = 0 ]
	eventually has_faults 0 damaged
}

@test "a data file whose header points to no tables is quarantined" {
	local file
	replicas map m a -- --data a.d
	mosaik-map put m k v
	stop "$pid_a"
	file=$(echo a.d/*/data.mdb)
	for root in 128 $(($(getconf PAGESIZE) + 128)); do
		printf '\xff%.0s' {1..8} | dd of="$file" bs=1 seek="$root" conv=notrunc status=none
	done
	replica map m a --data a.d
	eventually has_faults 1 'is not served: its damaged data'
}

@test "local reads skip damaged replicas, and their faults point to the intact one" {
	local address
	address=$(free_address)
	replicas map m a b c -- --data %NAME.d
	eventually replicas_vote a b c
	mosaik-map put m k v
	eventually eval 'request_stats "$pid_c"; grep -q " committed=1 " c.err'
	crash a b
	# A leader that has not stepped down yet would send its log to the damaged replicas.
	eventually eval 'request_stats "$pid_c"; grep " online=" c.err | tail -n 1 | grep -q " online=0 "'
	rm {a,b}.d/*/data.mdb
	replica map m a --data a.d -b "$address"
	replica map m b --data b.d
	eventually has_faults 2 'run recover on one'
	[ "$(mosaik-map get m k -L --no-local -p "$address")" = v ]
	[ "$(mosaik-map ls m -L)" = $'k\tv' ]
}

@test "a replica with --keep-vote remains a voter, and fetches the data again if it returns damaged" {
	run -64 mosaik-map serve m --keep-vote
	run -64 mosaik-map serve m --keep-vote --reader --data d
	replicas map m a b c -- --data %NAME.d --keep-vote
	eventually replicas_vote a b c
	stop "$pid_a"
	eventually has_voters map '3 2'
	eventually mosaik-map put m k v
	crash b
	replica map m a --data a.d --keep-vote
	[ "$(mosaik-map get m k -w "$(scaled 20)")" = v ]
	rm b.d/*/data.mdb
	replica map m b --data b.d --keep-vote
	eventually has_faults 1 'restarted empty'
	eventually has_voters map '3 3'
}

@test "the leader of a group keeps its vote, also beside a lock server" {
	local -A member
	for n in 1 2 3; do
		id=$(mosaik-key gen $n.key)
		background mosaik-group join m -q --lan --expect 3 -i $n.key --data $n --keep-vote -b "$(free_address)" </dev/null
		member[$id]=$pid
	done
	eventually has_voters group '3 3'
	stop "${member[$(mosaik-group status m -o leader -w "$(scaled 20)")]}"
	eventually has_voters group '3 2'
}

@test "one replica remains if all daemons reload without the store, and the others return with its line" {
	local daemons=()
	echo 'serve map m --lan --expect 3' | tee good >conf
	for n in 1 2 3; do
		ready mosaik-bootstrap --config conf --data $n >/dev/null 2>>log
		daemons+=("$pid")
	done
	mosaik-map put m k v -w "$(scaled 20)"
	eventually has_voters map '3 3'
	echo '# nothing' >conf
	kill -HUP "${daemons[@]}"
	eventually eval '[ "$(grep -c "leaving map" log)" = 2 ]'
	eventually has_faults 1 'has no serve line'
	[ "$(mosaik-map get m k -w "$(scaled 20)")" = v ]
	cp good conf
	kill -HUP "${daemons[@]}"
	eventually has_voters map '3 3'
	eventually has_faults 0 .
}

@test "a reload keeps a queue that is empty, until it is cleared" {
	echo 'serve pqueue q --lan' >conf
	ready mosaik-bootstrap --config conf --data d >/dev/null 2>log
	mosaik-pqueue clear q -w "$(scaled 20)"
	mosaik-pqueue push q 1 k v
	mosaik-pqueue take q -- true
	echo '# nothing' >conf
	kill -HUP "$pid"
	eventually grep "pqueue 'q' is still served" log
	mosaik-pqueue clear q
	eventually grep 'leaving pqueue' log
}

@test "a reload keeps a stream until all its records are deleted" {
	echo 'serve stream s --keep 7d --expect 1 --lan' >conf
	ready mosaik-bootstrap --config conf --data d >/dev/null 2>log
	seq 10 | mosaik-produce --replicated -w "$(scaled 20)" s
	mosaik-stream trim s 9
	echo '# nothing' >conf
	kill -HUP "$pid"
	eventually grep "stream 's' is still served" log
	mosaik-stream trim s end
	eventually grep 'leaving stream' log
	eventually mosaik-stream drop s --data d
}

misses() {
	mosaik-backup save - "${@:2}" 2>said >/dev/null
	[ $? = 69 ] && grep -q "error\[not-saved\]: $1 .* is not in the backup" said
}

@test "a backup fails without a store that a replica has seen, until the store is dismissed" {
	replicas map m a
	replicas set gone b
	mosaik-catalog wait --group gone
	eventually mosaik-backup save all.mosaik
	stop "$pid_b"
	eventually misses "set 'gone'"
	run -69 mosaik-backup save all.mosaik --force
	[ "$(mosaik-backup list all.mosaik -o name | xargs)" = 'gone m' ]
	[ "$(mosaik-backup list all.mosaik.partial -o name)" = m ]
	mosaik-backup save named.mosaik m
	mosaik-node dismiss gone
	eventually mosaik-backup save all.mosaik --force
	replicas set gone b
	stop "$pid_b"
	eventually misses "set 'gone'"
}

@test "a daemon remembers stores across restarts, also from the stored sample" {
	use_sample_network sample
	mkdir -m 700 d
	cp "$BATS_TEST_DIRNAME/../stores/known-stores-1" d/known-stores
	ready mosaik-bootstrap -q --data d --serve 'set gone --lan' >/dev/null
	eventually grep -qa gone d/known-stores.2
	stop "$pid"
	ready mosaik-bootstrap -q --data d --serve 'map m --lan' >/dev/null
	eventually misses "set 'gone'"
	grep -q "map 'kept'" said
}

@test "a replica with --data remembers stores across restarts" {
	replicas map m a -- --data a.d
	replicas set gone b
	eventually grep -qa gone a.d/known-stores.2
	stop "$pid_b"
	stop "$pid_a"
	replicas map m a -- --data a.d
	eventually misses "set 'gone'"
}
