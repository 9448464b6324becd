#!/usr/bin/env bats
# Stores that do not fit into the memory limit, and state machines that are full.
# tests/run: sanitized
load helper

entries() { seq -f "$1%.0f"$'\t'"$(printf '%020000d' 0)" "$2"; } # PREFIX COUNT; 50 are about 1 MiB
status_shows() { [[ $(mosaik status) = *$1* ]]; }
is_too_large() { status_shows "map '$1' is not served: it needs at least * MiB of memory, and the limit of $2 MiB leaves * MiB"; }
has_length() { [ "$(mosaik-map len "$1")" = "$2" ]; }
stop() { kill "$1" && status_of "$1"; }

large_host() { ready mosaik-bootstrap -q --name large --data large --memory-limit 1G --serve 'map images --expect 1' >/dev/null; }
small_host() { # SERVE_LINE...
	printf '%s\n' "data $PWD/small" 'memory-limit 16M' 'serve map own --expect 1' "${@/#/serve }" >conf
	ready mosaik-bootstrap --name small --config conf >/dev/null 2>>small.err
}

@test "a store that does not fit is not fetched, and a reload tries it again" {
	large_host
	entries key 1500 | mosaik-map load images -w "$(scaled 30)"
	small_host
	echo 'serve map images --expect 1' >>conf
	kill -HUP "$pid"
	eventually is_too_large images 16
	mosaik-map put own key value -w "$(scaled 30)"
	mosaik-map clear images -w "$(scaled 30)"
	mosaik-map put images key value
	[ "$(grep -c 'error\[no-capacity\]' small.err)" = 1 ]
	run -1 grep 'check the disk' small.err
	kill -HUP "$pid"
	eventually mosaik status
}

@test "a reader that outgrows its limit gives up, and the other stores carry on" {
	large_host
	small_host 'map images --reader'
	mosaik-map put images key value -w "$(scaled 30)"
	eventually sh -c 'mosaik-catalog metrics small | grep "^mosaik_store_memory_bytes.*images.* [1-9]"'
	entries key 1000 | mosaik-map load images
	eventually is_too_large images 16
	mosaik-map put own key value
	mosaik-map put images key other
}

@test "a write with -w waits for a voter, although a reader answers first" {
	large_host
	large=$pid
	small_host 'map images --reader'
	mosaik-map put images key value -w "$(scaled 30)"
	stop "$large"
	run -124 mosaik-map put images key other -w 30 -W 2
	mosaik-map put images key other -w "$(scaled 60)" 3>&- &
	writer=$!
	large_host
	wait "$writer"
}

@test "a reader does not load a stored copy that exceeds its limit, and keeps it" {
	reader() { ready mosaik-bootstrap -q --name small --data small --memory-limit "$1" --serve 'map images --reader' >/dev/null; }
	has_copy() { mosaik-catalog metrics small | grep -E '^mosaik_store_memory_bytes.*images.* 4[0-9]{7}$'; }
	large_host
	entries key 2000 | mosaik-map load images -w "$(scaled 30)"
	reader 8G
	eventually has_copy
	stop "$pid"
	limit=32
	[ -z "$SANITIZED" ] || limit=64 # the sanitizer alone can take the smaller one before the load begins
	reader "${limit}M"
	eventually is_too_large images "$limit"
	stop "$pid"
	reader 8G
	eventually has_copy
}

@test "stored data opens above --memory-limit, but a new store does not" {
	ready mosaik-bootstrap -q --data small --serve 'map images --expect 1' >/dev/null
	entries key 1000 | mosaik-map load images -w "$(scaled 30)"
	stop "$pid"
	printf '%s\n' "data $PWD/small" 'memory-limit 16M' 'serve map images --expect 1' >conf
	ready mosaik-bootstrap -q --config conf >/dev/null
	eventually has_length images 1000
	echo 'serve map new --expect 1' >>conf
	kill -HUP "$pid"
	eventually is_too_large new 16
	mosaik-map clear images
	reload_opens() { kill -HUP "$pid" && has_length new 0; }
	eventually reload_opens
}

@test "a load that would pass a limit of the system gives up, and changes no data" {
	[ -z "$SANITIZED" ] || skip "a sanitizer maps more memory than that"
	host() { ready "$@" mosaik-bootstrap -q --data data --serve 'map images short own --expect 1' >/dev/null; }
	host env
	entries key 4500 | mosaik-map load images -w "$(scaled 30)"
	seq -f $'%.0f\t1' 1800000 | mosaik-map load short # takes several times its size on disk
	stop "$pid"
	host prlimit --data=$((72 << 20))
	eventually is_too_large images 72
	eventually is_too_large short 72
	mosaik-map put own key value -w "$(scaled 30)"
	stop "$pid"
	host env
	eventually has_length images 4500
	eventually has_length short 1800000
}

@test "the account covers large commands in many stores, and a store while it is loaded" {
	[ -z "$SANITIZED" ] || skip "a sanitizer has its own heap"
	host() { ready env MOSAIK_TEST_AUDIT=1 mosaik-bootstrap -q --data data --serve "map $(echo s{1..16}) --expect 1" >/dev/null; }
	host
	for store in s{1..16}; do
		printf 'key\t%0900000d\n' 0 | mosaik-map load "$store" -w "$(scaled 30)"
		mosaik-map clear "$store"
	done
	seq -f $'%.0f\tvalue' 400000 | mosaik-map load s1
	stop "$pid"
	host
	eventually has_length s1 400000
	mosaik-map clear s1
	stop "$pid"
}

# Its snapshot has 100 bytes for each command since the last `clear`.
write_machine() {
	cat >machine <<-'END'
		n=0
		while IFS=$'\t' read -r verb id term data; do
			case $verb in
			apply) [ "$data" = clear ] && n=0 || n=$((n + 1)); printf 'ok\t%s\t%s\n' "$id" $n ;;
			query) printf 'ok\t%s\t%s\n' "$id" $n ;;
			snapshot) printf "snap\t%s\t%s\n%$((n * 100))s" "$id" $((n * 100)) '' ;;
			restore) head -c "$id" >/dev/null; n=$((id / 100)) ;;
			esac
		done
	END
}

@test "a full state machine accepts the command that shrinks it, and its snapshot stays within the quota" {
	write_machine
	ready mosaik-bootstrap -q --name host --data data --serve "group desk --expect 1 --quota 64K -- bash $PWD/machine" >/dev/null
	is_full() { ! seq 500 | mosaik-group propose desk - --feed -w "$(scaled 30)"; }
	eventually is_full
	size=$(mosaik-catalog metrics host | sed -n 's/^mosaik_store_memory_bytes.*desk.* //p')
	((size < 100000))
	eventually mosaik-group propose desk clear
	eventually sh -c 'seq 500 | mosaik-group propose desk - --feed'
}

@test "a state machine restarts from a snapshot of many parts" {
	write_machine
	sed -i 's/n + 1/n + 10000/' machine
	host() { ready mosaik-bootstrap -q --name host --data data --serve "group desk --expect 1 --snapshot-every 4 -- bash $PWD/machine" >/dev/null; }
	host
	printf '%s\n' a b c d | mosaik-group propose desk - -w "$(scaled 30)"
	eventually sh -c 'mosaik-catalog metrics host | grep "^mosaik_store_memory_bytes.*desk.* 4000000$"'
	stop "$pid"
	host
	has_count() { [ "$(mosaik-group query desk count)" = 40000 ]; }
	eventually has_count
}

@test "the account covers the snapshots of a state machine that replace each other" {
	[ -z "$SANITIZED" ] || skip "a sanitizer has its own heap"
	cat >machine <<-'END'
		while IFS=$'\t' read -r verb id term data; do
			case $verb in
			apply) size=${data%% *}; printf 'ok\t%s\t\n' "$id" ;;
			snapshot) printf 'snap\t%s\t%s\n' "$id" "$size"; head -c "$size" /dev/zero ;;
			esac
		done
	END
	ready env MOSAIK_TEST_AUDIT=1 mosaik-bootstrap -q --name host --data data --memory-limit 128M \
		--serve "group desk --expect 1 --quota 22M --snapshot-every 1 -- bash $PWD/machine" >/dev/null
	has_size() { mosaik-catalog metrics host | grep "^mosaik_store_memory_bytes.*desk.* $1\$"; }
	mosaik-group propose desk 23000000 -w "$(scaled 30)"
	eventually has_size 23000000
	for size in 23000001 23000002; do
		mosaik-group propose desk "$size $(printf '%060000d' 0)"
		eventually has_size $size
	done
	stop "$pid"
}

@test "a store that fills its budget opens again, although it would not fit twice" {
	ready mosaik-bootstrap -q --data data --memory-limit 256M --serve 'map s' >/dev/null
	for _ in 1 2; do # so that most of it is in a snapshot
		seq -f "%.0f"$'\t'"$(printf '%0100000d' 0)" 1300 | mosaik-map load s -w "$(scaled 30)"
	done
	kill "$pid"
	status_of "$pid"
	ready mosaik-bootstrap -q --data data --memory-limit 256M --serve 'map s' >/dev/null
	[ "$(mosaik-map len s -w "$(scaled 30)")" = 1300 ]
}

@test "a reader stays within its limit while all its entries are overwritten" {
	[ -z "$SANITIZED" ] || skip "measures memory"
	large_host
	entries key 4500 | mosaik-map load images -w "$(scaled 30)"
	ready mosaik-bootstrap -q --name small --data small --memory-limit 128M --serve 'map images --reader' >/dev/null
	reader_holds() { [ "$(mosaik-catalog metrics small | sed -n 's/^mosaik_store_memory_bytes.*images.* //p')" -gt "$1" ]; }
	eventually reader_holds 90000000
	for _ in 1 2 3; do
		entries key 4500 | mosaik-map load images -w "$(scaled 30)"
	done
	entries last 200 | mosaik-map load images -w "$(scaled 30)"
	eventually reader_holds 94000000
	(($(resident_kib "$pid") < 140 << 10)) # includes the pages of the programs
}
