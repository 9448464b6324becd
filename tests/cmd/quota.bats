#!/usr/bin/env bats
# Stores that reach their quota, or the memory budget of a replica.
# tests/run: sanitized
load helper
load collections
load gateway

text() { printf "%0${1}d" 0; } # BYTES
entries() { seq -f "$1%.0f"$'\t'"$(text 1000)" "$2"; } # PREFIX COUNT
refused() {
	run -75 "$@"
	[[ $output = *'error[no-capacity]'* ]]
}
status_shows() { [[ $(mosaik status) = *"$1"* ]]; }

@test "every verb that adds data is refused at the quota, and the others continue" {
	daemon {map,vec,set,cell,once,pqueue}' s --quota 64K' 'map other'
	large=$(text 70000)
	mosaik-map put s key value
	mosaik-pqueue push s 1 key value
	for words in 'map put s key' 'map put s new --ttl 1h' 'map cas s key --from value --to' 'vec push s' 'vec push-front s' \
		'vec insert s 0' 'set add s' 'cell set s' 'once set s' 'pqueue push s 1 new' 'pqueue push s 1 new --delay 1h' \
		'pqueue add s 1' 'pqueue set s key' 'pqueue cas s key --from value --to'; do
		echo "$words"
		# shellcheck disable=SC2086
		refused mosaik-$words "$large" -w 1h
	done
	refused mosaik-map txn s <<<"put new $large"
	refused mosaik-map update s key -- echo "$large"
	refused mosaik-vec load s <<<"$large"
	refused mosaik-set load s <<<"$large"
	refused mosaik-pqueue load s <<<$'1\tnew\t'"$large"
	[ "$(mosaik-map ls s)" = $'key\tvalue' ]
	mosaik-map put other key "$large"
}

@test "a store above its quota still overwrites, leases, finishes jobs and deletes" {
	daemon 'map s' 'pqueue s'
	entries key 100 | mosaik-map load s
	entries $'1\tkey' 100 | mosaik-pqueue load s
	crash daemon
	daemon {map,pqueue}' s --quota 64K'
	eventually sh -c "mosaik status | grep -E \"map 's' takes about (1[1-9]|[2-9][0-9])[05]% of its quota\""
	refused mosaik-map put s new value
	[[ $output = *'nothing was changed'* ]]
	entries key 100 | mosaik-map load s
	mosaik-map put s leased value --while -- true
	mosaik-pqueue take s -- true
	[ "$(mosaik-pqueue len s)" = 99 ]
	mosaik-map del s key{1..60}
	mosaik-map put s new value
	mosaik-pqueue clear s
	eventually mosaik status
}

@test "a transaction above the quota passes unless it adds more than it frees" {
	daemon 'map s'
	entries key 100 | mosaik-map load s
	crash daemon
	daemon 'map s --quota 64K'
	printf '%s\n' 'del key1' 'del key2' "put new1 $(text 1500)" | mosaik-map txn s
	printf '%s\n' 'put key3 short' "put new2 $(text 500)" | mosaik-map txn s
	for second in 'del key4' 'del absent' $'del key5\nput key5 '"$(text 1000)"; do
		refused mosaik-map txn s < <(printf '%s\n' 'del key4' "$second" "put new3 $(text 1500)")
	done
	[ "$(mosaik-map len s)" = 100 ]
}

@test "bulk writers that together exceed the memory limit slow down, and none fails" {
	ready mosaik-bootstrap -q --data data --memory-limit 32M --serve 'map s' >/dev/null
	mosaik-map len s -w "$(scaled 30)"
	entries key 3000 >input
	seq 12 | xargs -P 12 -I {} sh -c "mosaik-map load s -W $(scaled 60) <input"
	[ "$(mosaik-map ls s | wc -l)" = 3000 ]
}

@test "a stalled dump loses its snapshot only when the replaced entries do not fit" {
	ready mosaik-bootstrap -q --data data --memory-limit 16M --serve 'map s' >/dev/null
	entries key 3000 | mosaik-map load s -w "$(scaled 30)"
	dump_during_load() {
		mosaik-map dump s | { read -r && entries key "$1" | sed "s/....$/$1/" | mosaik-map load s && wc -l; }
		return "${PIPESTATUS[0]}"
	}
	run -0 dump_during_load 700
	[ "$output" = 2999 ]
	run -75 dump_during_load 3000
	[[ $output = *'error[torn]'* ]]
}

@test "the smallest limit bounds all stores together, and a load reports what it stored" {
	for limit in none 1G 16M; do
		ready mosaik-bootstrap -q --name "host$limit" --data "$limit" --memory-limit "$limit" \
			--serve 'map cache conf --expect 3' >/dev/null 2>"$limit.err"
	done
	entries first 3300 | mosaik-map load cache -w "$(scaled 30)"
	eventually status_shows "map 'cache' is the largest store"
	mosaik-catalog metrics host16M >metrics
	grep -x 'mosaik_memory_budget_bytes 4194304' metrics
	grep '^mosaik_store_memory_bytes{kind="map",store="cache"} 3[0-9]\{6\}$' metrics
	entries second 3000 >input
	refused mosaik-map load conf -w "$(scaled 30)" <input
	stored=$(mosaik-map len conf)
	((stored < 1700))
	((stored == 0)) || [[ $output = *"$stored"* ]]
	mosaik-map clear cache
	eventually sh -c 'mosaik-map load conf <input'
}

@test "the budget of a voter that is down bounds the sum of its stores, and no other store" {
	host() { ready mosaik-bootstrap -q --data "$1" --memory-limit "$2" --serve 'map a b --expect 3' "${@:3}" >/dev/null; }
	has_three_voters() { [ "$(mosaik-map status "$1" -o voters_up)" = 3 ]; }
	host first 1G --serve 'map own --expect 1'
	host second 1G
	host small 16M
	entries key 3300 >input
	for store in a b; do eventually has_three_voters $store; done
	mosaik-map load a -w "$(scaled 30)" <input
	refused mosaik-map load b -w "$(scaled 30)" <input
	kill "$pid"
	status_of "$pid"
	mosaik-map clear b -w "$(scaled 30)"
	refused mosaik-map load b -w "$(scaled 30)" <input
	mosaik-map load own -w "$(scaled 30)" <input
	host small 1G
	eventually sh -c 'mosaik-map load b <input'
}

@test "a full log has no gap, with any way to propose" {
	ready mosaik-bootstrap -q --data data --serve 'group plain feed atomic --quota 64K' >/dev/null
	printf '%s\n' first "$(text 70000)" last >input
	run mosaik-group propose plain - -w "$(scaled 30)" <input
	[[ $status != 0 && $output = *'error[no-capacity]'* ]]
	run mosaik-group propose feed - --feed -w "$(scaled 30)" <input
	[[ $status != 0 && $output = *'error[no-capacity]'* ]]
	refused mosaik-group propose atomic - --atomic -w "$(scaled 30)" <input
	[[ $(mosaik-group log plain && mosaik-group log feed) != *last* ]]
	[ -z "$(mosaik-group log atomic)" ]
	refused mosaik-group join own -q --quota 64K <input
}

@test "deletes succeed among the refused writes of a gateway" {
	daemon 'map s --quota 64K'
	entries key 20 | mosaik-map load s
	gateway sock
	echo "{\"key\":\"new\",\"value\":\"$(text 70000)\"}" >body
	post 503 map/s/put @body '*"error":"no-capacity"*"applied":"no"*'
	for n in {1..20}; do
		requests+=(--next --unix-socket sock -d @body localhost/v1/map/s/put)
		requests+=(--next --unix-socket sock -d "{\"key\":\"key$n\"}" localhost/v1/map/s/del)
	done
	curl -s --parallel --parallel-immediate "${requests[@]:1}" >replies.err
	[ "$(grep -c no-capacity replies.err)" = 20 ]
	[ "$(mosaik-map len s)" = 0 ]
}

@test "concurrent reads of large values wait for memory, on one link or on many" {
	ready mosaik-map serve s -q --expect 1 --memory-limit 128M
	local replica=$pid route
	printf '%s\t%0500000d\n' a 0 b 0 | mosaik-map load s -w "$(scaled 30)"
	gateway sock
	for route in 'get {"key":"a"}' 'ls {}'; do
		seq 150 | sed "s,.*,url=localhost/v1/map/s/${route% *}\\noutput=/dev/null," >requests
		curl -sS --no-progress-meter -Z --parallel-immediate --parallel-max 150 --unix-socket sock -d "${route#* }" \
			-w '%{http_code} %{size_download}\n' -K requests >replies
		[[ $(sort replies | uniq -c) =~ ^\ *150\ 200\ [0-9]{6,}$ ]]
	done
	[ -n "$SANITIZED" ] || (($(awk '/^VmHWM/ { print $2 }' "/proc/$replica/status") < 80 << 10))
}

@test "a client that freezes during large reads does not block those of others" {
	ready mosaik-map serve s -q --expect 1 --memory-limit 128M
	printf '%s\t%0900000d\n' a 0 b 0 c 0 d 0 | mosaik-map load s -w "$(scaled 30)"
	gateway sock
	local frozen=$pid reader
	seq 150 | sed 's,.*,url=localhost/v1/map/s/ls\noutput=listing,' >requests
	curl -s -Z --parallel-immediate --parallel-max 150 --unix-socket sock -d '{}' -K requests 2>/dev/null 3>&- &
	reader=$!
	eventually test -e listing
	kill -STOP "$frozen"
	[ "$(mosaik-map dump s -W "$(scaled 15)" | wc -l)" = 4 ]
	kill -KILL "$frozen"
	wait "$reader" || true
}

@test "a refused restore releases its upload" {
	daemon 'map s --quota 2M'
	entries key 1200 | mosaik-map load s
	mosaik-backup save saved s
	refused mosaik-backup restore saved s
	[[ $output = *'mosaik map edit s --quota none'* ]]
	entries more 600 >input
	eventually sh -c 'mosaik-map load s <input'
}

@test "a restore of many short entries is refused at the quota" {
	daemon 'vec source' 'vec s --quota 64K'
	seq 2000 | mosaik-vec load source
	mosaik-backup save saved source
	refused mosaik-backup restore saved vec:source --into s
	[ "$(mosaik-vec len s)" = 0 ]
}

@test "a resource limit is found without an option, and a size needs its unit" {
	run -64 mosaik-map serve s --memory-limit 512
	[ -z "$SANITIZED" ] || skip "a sanitizer maps more memory than that"
	ready prlimit --data=268435456 mosaik-map serve s -q --name host
	mosaik-catalog metrics host | grep -x 'mosaik_memory_limit_bytes 268435456'
}

@test "the untouched memory of stores on disk is taken off a resource limit" {
	[ -z "$SANITIZED" ] || skip "a sanitizer maps more memory than that"
	ready prlimit --data=$((128 << 20)) mosaik-bootstrap -q --name host --data data --memory-limit 128M \
		--serve "map $(echo m{1..10})" >/dev/null
	has_limit() { mosaik-catalog metrics host | grep -x "mosaik_memory_limit_bytes $(($1 << 20))"; }
	eventually has_limit $((128 - 9 * 4))
}

@test "streams take their buffers from the pool, and leave the budget to the other stores" {
	ready mosaik-bootstrap -q --name host --data data --memory-limit 256M --serve 'stream a b c --keep 1d' >/dev/null
	eventually sh -c "mosaik-catalog metrics host | grep -x 'mosaik_memory_budget_bytes $((128 << 20))'"
}

@test "a stream with the smallest buffers delivers every record" {
	ready mosaik-bootstrap -q --data data --memory-limit 16M --serve 'stream s --keep 1d' >/dev/null
	entries key 8000 >input
	mosaik-produce --replicated s -w "$(scaled 30)" <input
	mosaik-consume --from begin --to end s | cmp - input
}

@test "the files of all stores count against a limit of the address space from the start" {
	[ -z "$SANITIZED" ] || skip "a sanitizer maps more memory than that"
	ready prlimit --as=$((5 << 30)) mosaik-bootstrap -q --name host --data data --serve 'map a b c' >/dev/null
	for store in a b c; do
		mosaik-map len "$store" -w "$(scaled 30)"
	done
	limit=$(mosaik-catalog metrics host | sed -n 's/^mosaik_memory_limit_bytes //p')
	((limit > 0 && limit < 2 << 30))
}

@test "the gaps that scattered deletes leave do not take a daemon beyond its limit" {
	[ -z "$SANITIZED" ] || skip "measures memory"
	ready mosaik-bootstrap -q --name host --data data --memory-limit 256M --serve 'map a b c' >/dev/null
	local daemon=$pid
	fill() { seq -f "%.0f"$'\t'"$(text "$3")" "$2" | mosaik-map load "$1" -w "$(scaled 30)" 2>/dev/null; } # MAP COUNT BYTES
	eventually fill a 100000 1100
	seq 100000 | awk '$1 % 5' | mosaik-map del a -
	eventually fill b 20000 5000
	seq 20000 | awk '$1 % 3' | mosaik-map del b -
	eventually fill c 700 100000
	(($(resident_kib "$daemon") < 256 << 10))
}
