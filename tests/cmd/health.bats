#!/usr/bin/env bats
# Health of stores under faults, as status, members, groups, top and doctor report it.
# shellcheck disable=SC2154  # background sets pid
load helper
load collections

status_is() { [ "$(mosaik-map status conf -L -W 3 -o voters_up,crashes_tolerated | tr '\t' ' ')" = "$1" ]; }
listed_as() { mosaik-catalog groups -o name,health,up,survives | tr '\t' ' ' | grep -q "^map conf .* $1\$"; }
member_is() { mosaik-map members conf -W 3 -o host,up,condition | tr '\t' ' ' | grep -qx "$1"; }
has_trouble() { mosaik-map status conf | grep "^trouble	$1"; }
voter_host() { mosaik-map members conf -o role,host | awk '$1 == "voter" { print $2; exit }'; }

# on_small_disk NAME [OPTION...]: a replica of conf on a file system of its own, which the test sees as $small.
on_small_disk() {
	unshare -rm true 2>/dev/null || skip "needs unshare -rm"
	[ -p silence ] || mkfifo silence
	mkdir small
	# shellcheck disable=SC2016  # expanded by the inner shell
	background unshare -rm sh -c 'mount -t tmpfs -o size=32m none small && exec "$@"' sh \
		mosaik-map serve conf --lan --data small/data --name "$@" <>silence 2>small.err
	small=/proc/$pid/root$PWD/small
}

put_big() { head -c 400000 /dev/urandom | mosaik-map put conf big - "$@"; } # a full disk refuses only the first

write_until_full() {
	put_big -W 1 || true
	grep -q "map 'conf' cannot write: the disk of .* is full" small.err
}

@test "a frozen voter of an idle store stops counting, keeps its host name when it is killed, and counts again" {
	replicas map conf a b c -- --data %NAME --name %NAME
	eventually status_is '3 1'
	name=$(voter_host)
	victim=pid_$name
	kill -STOP "${!victim}"
	eventually member_is "$name no silent"
	eventually status_is '2 0'
	eventually listed_as 'weak 2 0'
	crash "$name"
	eventually eval "! mosaik-catalog peers -o host | grep -qx $name"
	member_is "$name no \(down\|silent\)"
	run -1 mosaik-catalog doctor -o level,what,detail
	[[ "$output" == *"warn	store	map conf bytes:bytes is degraded, with 2 of 3 voters up"* ]]
	replica map conf "$name" --data %NAME --name %NAME
	eventually listed_as 'good 3 1'
}

@test "a voter with a full disk does not count, and sends its clients to the others" {
	address=$(free_address)
	on_small_disk full --expect 3 -b "$address"
	replica map conf a --expect 3 --data a
	replica map conf b --expect 3 --data b
	mosaik-map put conf motd old -w "$(scaled 20)"
	eventually status_is '3 1'
	run ! cp /dev/zero "$small/filler"
	eventually write_until_full
	eventually member_is 'full no disk-full'
	eventually listed_as 'weak 2 0'
	eventually has_trouble "full: map 'conf' cannot write: its disk is full"
	full=$(mosaik-map members conf -o id,host | awk '$2 == "full" { print $1 }')
	mosaik-map put conf motd new -w "$(scaled 10)"
	ask() { answered=$(mosaik-map status conf -o member --no-local -p "$address"); } # fails during an election
	eventually ask
	[ "$answered" != "$full" ]
	[ "$(mosaik-map get conf motd --no-local -p "$address")" = new ]
	mosaik-map put conf motd newer --no-local -p "$address"
	rm "$small/filler"
	eventually listed_as 'good 3 1'
	eventually eval '! mosaik-map status conf | grep ^trouble'
}

@test "a voter of an idle store does not count while its files are missing" {
	replicas map conf a b c -- --data %NAME --name %NAME
	eventually status_is '3 1'
	is_idle() { # only the leader knows what each voter has stored
		mosaik-catalog peers | cut -f 2 | while read -r address; do
			mosaik-map members conf -L --no-local -p "$address" -o match | xargs
		done | grep -xE '([0-9]+) \1 \1'
	}
	eventually has_voter_set 3 mosaik-map status conf
	eventually is_idle
	name=$(voter_host)
	mv "$name" elsewhere
	eventually member_is "$name no disk-stalled"
	eventually status_is '2 0'
	eventually has_trouble "$name: map 'conf' has lost its files"
	mv elsewhere "$name"
	eventually status_is '3 1'
	mosaik-map put conf motd hello
}

@test "the only replica of a store can still be dumped after its files were removed" {
	replicas map conf a -- --data a
	mosaik-map put conf motd hello
	remove_in_use a
	eventually status_is '0 0'
	[ "$(mosaik-map dump conf -L)" = '{"key":"motd","value":"hello"}' ]
}

@test "a store whose only replica has a full disk is down, and still answers local reads" {
	on_small_disk only --expect 1
	mosaik-map put conf motd hello -w "$(scaled 20)"
	put_big
	run ! cp /dev/zero "$small/filler"
	eventually write_until_full
	eventually listed_as 'down 0 0'
	[ "$(mosaik-map get conf motd -L)" = hello ]
	rm "$small/filler"
	eventually listed_as 'good 1 0'
}

@test "entries counts a key with a TTL once, and top -c leaves its output on a terminal" {
	command -v script >/dev/null || skip "no script(1)"
	replicas map conf a
	mosaik-map put conf plain 1
	mosaik-map put conf timed 1 --ttl 1h
	[ "$(mosaik-catalog groups -o name,entries | awk '/^map conf/ { print $NF }')" = 2 ]
	TERM=xterm timeout "$(scaled 20)" script -qec 'mosaik-catalog top -c 1' /dev/null </dev/null >screen
	grep -q 'map conf' screen
	run ! grep -qF $'\e[?1049h' screen
}

@test "lock --try names a full disk instead of recovery" {
	unshare -rm true 2>/dev/null || skip "needs unshare -rm"
	mkdir small
	# shellcheck disable=SC2016  # expanded by the inner shell
	ready unshare -rm sh -c 'mount -t tmpfs -o size=8m none small && exec "$@"' sh \
		mosaik-bootstrap -b "$(free_address)" --data small/data --name only >/dev/null 2>small.err
	small=/proc/$pid/root$PWD/small
	mosaik-group lock first -w "$(scaled 20)" -- true
	run ! cp /dev/zero "$small/filler"
	for n in $(seq 600); do # the write-ahead log has preallocated space
		mosaik-group lock "n$n" --try -- true 2>try.err || break
	done
	grep "error\[no-majority\]: .*the disk of only is full" try.err
	run ! grep recover try.err
	run ! mosaik-status
	[[ $output == *"lock group"*"full disk"* ]]
	rm "$small/filler"
	eventually mosaik-group lock last --try -- true
	eventually mosaik-status
}

@test "a leader whose disk has just filled does not become the only voter" {
	on_small_disk a
	mosaik-map put conf k v -w "$(scaled 20)"
	for name in b c; do replica map conf $name --expect 3 --data %NAME --name %NAME; done
	eventually status_is '3 1'
	run ! dd if=/dev/zero of="$small/fill" bs=1M count=40
	kill "$pid_c"
	status_of "$pid_c"
	replica map conf c --data c --name c
	head -c 900000 /dev/zero | mosaik-map put conf big - -w "$(scaled 20)" -W "$(scaled 20)"
}

@test "a daemon names the full disk that keeps a store closed" {
	unshare -rm true 2>/dev/null || skip "needs unshare -rm"
	mkdir small
	mosaik-key gen key
	# shellcheck disable=SC2016  # expanded by the inner shell
	ready unshare -rm sh -c 'mount -t tmpfs -o size=4k,mode=700 none small && echo >small/filler && exec "$@"' sh \
		mosaik-bootstrap -i key --data small --serve 'map conf --lan' >/dev/null
	eventually eval 'mosaik-status | grep "cannot be used, and its disk is full"'
}
