#!/usr/bin/env bats
# Two histories of one store meet: conflicts, resolve, and archives.
load helper
load group_helper
load collections
load disk_faults

setup() { group_setup; }

# alone KIND NAME OPTIONS COMMAND...: a replica bootstraps a history of its own, runs the command and stops. The id of the
# history is left in NAME.history.
alone() {
	local kind=$1 name=$2 options
	read -ra options <<<"$3"
	shift 3
	replicas "$kind" conf "$name" -- --data %NAME "${options[@]}"
	"$@"
	"mosaik-$kind" status conf -o lineage | cut -c 1-10 >"$name.history"
	crash "$name"
}

fill() { for n in $(seq "$2"); do mosaik-map put conf "$1$n" "$1"; done; }
has_conflict() { [ "$("mosaik-$1" status "${2:-conf}" | grep -cE '^conflict.*(serves clients|does not serve)')" = 2 ]; }
status_has() { mosaik-map status conf | grep -q -- "$1"; }
status_lacks() { ! status_has "$1"; }
keys_are() { [ "$(mosaik-map keys conf | tr '\n' ' ')" = "$1 " ]; }
has_members() { [ "$(mosaik-map members conf | wc -l)" = "$1" ]; }

@test "a newcomer with more writes does not replace a store, and redirects clients until it is discarded" {
	address=$(free_address)
	alone map a '' fill old 2
	alone map b '' fill new 3
	replica map conf a --data a
	replica map conf b --data b -b "$address"
	eventually has_conflict map
	run -0 mosaik-map status conf
	[[ "$output" == *"conflict	$(cat a.history): 2 commands, 1 voter, created 2"*", serves clients"* ]]
	[[ "$output" == *"conflict	$(cat b.history): 3 commands, 1 voter, created 2"*", does not serve"* ]]
	for name in a b; do eventually grep -q 'error\[conflict\].*mosaik-map resolve conf --discard' $name.err; done
	printf 'loaded\tvalue\n' | mosaik-map -p "$address" --no-local load conf
	[ "$(mosaik-map -p "$address" --no-local get conf old1)" = old ]
	[ "$(mosaik-map dump conf --history "$(cat b.history)" | grep -c new)" = 3 ]

	run -65 mosaik-backup save split.mosaik conf
	[[ "$output" == *"error[conflict]: map 'conf' has a split brain"* ]]
	[ "$(mosaik-backup list split.mosaik -o entries)" = 3 ]

	run -64 mosaik-map resolve conf
	run -64 mosaik-map resolve conf --discard 12
	run -75 mosaik-map resolve conf --discard 0123456789
	run -69 mosaik-map dump conf --history 0123456789
	run -0 mosaik-map resolve conf --discard "$(cat b.history)"
	eventually has_members 2
	keys_are 'loaded old1 old2'
	eventually mosaik-backup save split.mosaik conf
	run -75 mosaik-map resolve conf --discard "$(cat a.history)"
	archive=$(ls b/archive-*.snapshot)
	[ "$(mosaik-map dump --archive "$archive" | grep -c new)" = 3 ]

	crash b
	replica map conf b --data b
	eventually status_has "trouble.*has an archive: ${archive#b/} in 'b'"
	mosaik-map dump --archive "$archive" | mosaik-map load conf
	keys_are 'loaded new1 new2 new3 old1 old2'
	rm "$archive"
	eventually status_lacks trouble
}

# A file that is being replaced while the disk fills frees a page afterwards, so the archive must need more than that.
fill_large() { fill "$@" && mosaik-map put conf large "$(seq 20000)"; }

@test "resolve on a full disk erases nothing, and finishes when there is room" {
	unshare -rm true 2>/dev/null || skip "needs user namespaces"
	alone map a '' fill old 2
	alone map b '' fill_large new 3
	mkdir small
	background unshare -rm sh -c 'mount -t tmpfs -o size=32m none small && cp -a b small/b &&
		exec mosaik-map serve conf -q --lan --data small/b' <>silence 2>b.err
	small=/proc/$pid/root$PWD/small
	replica map conf a --data a
	eventually has_conflict map
	run ! cp /dev/zero "$small/filler"
	run -74 mosaik-map resolve conf --discard "$(cat b.history)"
	[[ "$output" == *"cannot write its archive"* ]]
	status_has 'cannot be archived: No space left on device'
	run ! compgen -G "$small/b/*archive*"
	keys_are 'old1 old2'
	rm "$small/filler"
	eventually has_members 2
	[ "$(mosaik-map dump --archive "$small"/b/archive-*.snapshot | grep -c new)" = 3 ]
}

@test "a replica archives a history that it has no memory to copy" {
	[ -z "$SANITIZED" ] || skip "a sanitizer maps more memory than that"
	printf "%s\t$(printf %0100000d 0)\n" {100..449} >input
	alone map a '' fill old 1
	alone map b '' eval 'mosaik-map load conf <input && mosaik-map dump conf >before'
	replica map conf a --data a
	background prlimit --data=$((112 << 20)) mosaik-map serve conf -q --lan --data b <>silence 2>b.err
	eventually has_conflict map
	mosaik-map resolve conf --discard "$(cat b.history)" -W "$(scaled 60)"
	eventually has_members 2
	mosaik-map dump --archive b/archive-*.snapshot | cmp - before
}

# A daemon's history loses, and the write of its archive hangs until $hold is unlocked. Sets daemon and resolve to process ids.
hang_in_archive() {
	build_hang_library
	alone map a '' fill old 2
	ready mosaik-bootstrap --data b --serve 'map conf --lan' >/dev/null 2>b.err
	fill new 3
	mosaik-map status conf -o lineage | cut -c 1-10 >b.history
	kill "$pid"
	status_of "$pid"
	replica map conf a --data a
	ready env LD_PRELOAD="$PWD/hang.so" HANG_ONLY=partial-archive MALLOC_PERTURB_=165 mosaik-bootstrap --data b \
		--serve 'map conf --lan' --serve 'map other --lan' >/dev/null 2>b.err
	daemon=$pid
	eventually has_conflict map
	exec {hold}>hold
	flock "$hold"
	background mosaik-map resolve conf --discard "$(cat b.history)" -W "$(scaled 60)" {hold}>&-
	resolve=$pid
	eventually status_has "has not been archived in 6 s: check the disk of 'b"
}

@test "a daemon that stops during a hung archive finishes it" {
	hang_in_archive
	kill "$daemon"
	eventually grep "waiting for the disk of 'b'" b.err
	flock -u "$hold"
	wait "$daemon"
	[ "$(mosaik-map dump --archive b/archive-*.snapshot | grep -c new)" = 3 ]
}

@test "an archive on a hung disk stops no other store, and nothing is erased before it is written" {
	hang_in_archive
	mosaik-map put other key value
	keys_are 'old1 old2'
	run ! compgen -G 'b/archive-*'
	flock -u "$hold"
	wait "$resolve"
	eventually has_members 2
	[ "$(mosaik-map dump --archive b/archive-*.snapshot | grep -c new)" = 3 ]
	status_lacks 'has not been archived'
}

@test "the only survivor of three keeps its data; discarding it archives the entries that it had not applied" {
	replicas map conf a b c -- --data %NAME -i %NAME.key
	eventually replicas_vote a b c
	fill old 3
	history=$(mosaik-map status conf -o lineage)
	eventually has_stored 3 c mosaik-map recover conf --lan -i c.key
	crash a b c
	rm -rf a b c/*/commit
	replicas map conf a b -- --data %NAME -i %NAME.key
	replica map conf c --data c -i c.key
	eventually status_has "conflict	${history:0:10}: 3 commands, 3 voters, .*no leader"
	run ! mosaik-map get conf old1 -W "$(scaled 1)"
	[[ "$output" == *"conflicting histories"* ]]
	run -0 mosaik-map dump conf --history "$history" -L
	[[ "$output" == *"lacks the last 3 of the member's 3 commands"* ]]
	run -0 mosaik-map resolve conf --discard "$history"
	[ "$(mosaik-map dump --archive c/archive-*.snapshot | grep -c old)" = 3 ]
	mosaik-map put conf fresh start -w "$(scaled 10)"
}

@test "a restarted member has its data without a quorum, and keeps the writes that a restored copy has lost" {
	replicas map conf a b c -- --data %NAME
	eventually replicas_vote a b c
	fill old 2
	for name in b c; do eventually has_stored 2 $name mosaik-map recover conf --lan; done
	crash b c
	cp -a c copy
	replica map conf c --data c
	eventually mosaik-map put conf lost value
	crash c
	kill "$pid_a"
	wait "$pid_a"
	replica map conf a --data a
	has_lost() { [ "$(mosaik-map get conf lost -L)" = value ]; }
	eventually has_lost
	crash a

	rm -r c
	mv copy c
	for name in b c; do replica map conf $name --data $name; done
	eventually keys_are 'old1 old2'
	mosaik-map put conf later value
	# Depending on the terms, either a is contradicted, or it wins an election and contradicts the others.
	replica map conf a --data a
	eventually status_has '^conflict.*no leader'
	run ! compgen -G '?/archive-*'
	for history in $(mosaik-map status conf | sed -n 's/^conflict.\([0-9a-f]*\):.*/\1/p'); do
		mosaik-map dump conf --history "$history" -L | grep -q lost || discarded=$history
	done
	eventually mosaik-map resolve conf --discard "$discarded"
	eventually keys_are 'lost old1 old2'
	eventually replicas_vote a b c
	mosaik-map dump --archive b/archive-*.snapshot | grep -q later
}

@test "dump --archive reads typed queues and groups, and refuses other files" {
	local shape='-T i64:str:json --capacity 7'
	alone pqueue a "$shape" mosaik-pqueue push conf 1 first '{"a":1}'
	alone pqueue b "$shape" mosaik-pqueue push conf 2 second '{"b":2}'
	for name in c d; do
		members $name -- --data %NAME --sm-id counter
		mosaik-group propose g "from $name"
		history=$(mosaik-group status g -o lineage)
		crash $name
	done
	for name in a b; do replica pqueue conf $name --data $name -T i64:str:json --capacity 7; done
	for name in c d; do member $name --data $name --sm-id counter; done
	eventually has_conflict pqueue
	eventually has_conflict group g
	before=$(mosaik-pqueue dump conf --history "$(cat b.history)")
	mosaik-pqueue resolve conf --discard "$(cat b.history)"
	mosaik-pqueue take conf -- true
	mosaik-group resolve g --discard "$history"
	archive=$(ls b/archive-*.snapshot)
	[[ "$before" == *second* ]]
	[ "$(mosaik-pqueue dump --archive "$archive")" = "$before" ]
	[ "$(mosaik-group dump --archive d/archive-*.snapshot | jq -r .data)" = 'from d' ]

	run -65 mosaik-map dump --archive "$archive"
	[[ "$output" == *"is the archive of a pqueue, not of a map"* ]]
	head -c -1 "$archive" >short
	run -65 mosaik-pqueue dump --archive short
	[[ "$output" == *"truncated or damaged"* ]]
	run -65 mosaik-pqueue dump --archive a.key
	run -74 mosaik-pqueue dump --archive absent
	run -64 mosaik-pqueue dump conf --archive "$archive"
}

@test "a node that bootstraps with --expect 1 although a named peer is silent logs a warning" {
	background mosaik-map serve conf --lan --expect 1 -p "$(free_address)" <>silence 2>a.err
	eventually grep -q "bootstrapped a new, empty map 'conf' although 1 of 1 named peers did not answer" a.err
}

# Both samples are of a map of str:u64 that gave way. Format 0 is the bare snapshot that older versions wrote.
@test "archives of every format can be read" {
	expected=$'{"key":"alice","value":17}\n{"key":"bob","value":17}'
	run -0 --separate-stderr mosaik-map dump --archive "$BATS_TEST_DIRNAME/../stores/archive-0.snapshot"
	[ "$output" = "$expected" ]
	[[ "$stderr" == *"written by an older version"* ]]
	run -0 mosaik-map dump --archive "$BATS_TEST_DIRNAME/../stores/archive-1.snapshot"
	[ "$output" = "$expected" ]
}
