#!/usr/bin/env bats
# A daemon creates stores and a lock group on request, is ready only after its replay, and protects configured stores from drop.
load helper

package=$BATS_TEST_DIRNAME/../../cmd/package
kinds=(map vec set cell once pqueue stream group)

daemon() { ready mosaik-bootstrap --no-local --data "$1" -b "${@:2}" >/dev/null 2>"$1.err"; } # NAME ADDRESS [OPTION...]
serve_lines() { printf 'serve %s\n' "${kinds[@]}" | sed "s/serve \(.*\)/& my\1 $*/; /stream/s/$/ --keep 1d/"; } # OPTION...
health_has() { [ "$(curl -s "http://$metrics/health" | grep -c "$2")" = "$1" ]; } # COUNT PATTERN
stop() { # SIGNAL
	kill "-$1" "$pid"
	status_of "$pid"
}

@test "with the packaged file, a daemon joins every kind and the locks, but creates them only with --expect" {
	a=$(free_address) b=$(free_address) metrics=$(free_address)
	{ cat "$package/mosaik.conf" && serve_lines; } >a.conf
	run -0 mosaik-bootstrap --config a.conf --check
	[ "$(grep -c 'warning: .*because of require-expect' <<<"$output")" = ${#kinds[@]} ]
	daemon a "$a" --config a.conf --metrics "$metrics"
	[ "$(grep -c 'only joins existing replicas.*--expect' a.err)" = ${#kinds[@]} ]
	eventually grep 'no lock is granted until.*--expect' a.err # later than a bootstrap would be
	run -69 mosaik-group lock l --try -p "$a" -- true
	health_has ${#kinds[@]} 'has no quorum'
	[ "$(curl -sf "http://$metrics/live")" = ok ]
	run -69 mosaik-status -p "$a"
	[ "$(grep -c 'require-expect keeps .* add --expect N' <<<"$output")" = ${#kinds[@]} ]
	[[ $output != *'start as many replicas'* && $output != *'only joins'* ]]
	{ cat "$package/mosaik.conf" && echo 'expect 1' && serve_lines; } >b.conf
	run -0 mosaik-bootstrap --config b.conf --check
	[[ $output != *warning* ]]
	daemon b "$b" --config b.conf -p "$a"
	eventually health_has 1 '^ok'
	curl -sf "http://$metrics/metrics" | grep -x 'mosaik_troubles 0'
	run -0 mosaik-group lock l -p "$a" -p "$b" -W "$(scaled 60)" -- true
	[[ $output != *--expect* ]]
}

@test "a reload that adds --expect lets the lock group start" {
	a=$(free_address)
	echo require-expect >conf
	daemon a "$a" --config conf
	echo 'serve map m --expect 1' >>conf
	kill -HUP "$pid"
	run -0 mosaik-group lock l -p "$a" -W "$(scaled 60)" -- true
	[[ $output != *--expect* ]]
}

@test "a lock group without --expect is reported by its server, and by clients without -q, also after a restart" {
	a=$(free_address)
	daemon a "$a"
	eventually grep 'created without --expect' a.err
	stop TERM
	daemon a "$a"
	run -0 mosaik-group lock l -p "$a" -W "$(scaled 60)" -- true
	[ "$(grep -c 'created without --expect' <<<"$output")" = 1 ]
	run -0 mosaik-group -q lock l -p "$a" -W "$(scaled 60)" -- true
	[ -z "$output" ]
}

@test "the packaged file is the example of the operations guide" {
	diff <(sed -nE 's/^#?([a-z])/\1/p' "$package/mosaik.conf") \
		<(sed -n '/^```ini/,/^```$/p' "$package/../../man/mosaik-operations.7.md" | grep -v '^```')
}

@test "only a new installation gets the packaged file" {
	postinst() {
		sed "/adduser -\|chown/d; s,/etc/,etc/,g; s,/usr/share/mosaik,$package," "$package/debian/mosaik.postinst" |
			sh -s configure "$@"
	}
	postinst
	cmp etc/mosaik/mosaik.conf "$package/mosaik.conf"
	[ -e etc/mosaik/.unconfigured ]
	echo 'bind *:6677' >etc/mosaik/mosaik.conf
	postinst 0.4.0
	run -1 grep expect etc/mosaik/mosaik.conf
}

@test "the example secret of earlier packages causes a warning" {
	unset MOSAIK_NETWORK
	echo "network $(printf '0123456789abcdef%.0s' 1 2 3 4)" >conf
	run -0 mosaik-bootstrap --config conf --check
	[[ $output == *'public example'* ]]
	daemon a "$(free_address)" --config conf
	grep 'public example' a.err
}

@test "after a crash, a ready daemon has replayed the log of every kind" {
	a=$(free_address) metrics=$(free_address)
	serve_lines --expect 1 >conf
	daemon a "$a" --config conf
	export MOSAIK_PEERS=$a
	eventually mosaik-map put mymap first 1
	eventually mosaik-group propose mygroup first
	seq 50000 | sed 's/.*/key&\tvalue/' | mosaik-map load mymap
	for signal in KILL TERM; do
		mosaik-map put mymap "$signal" 1
		mosaik-group propose mygroup "$signal"
		stop "$signal"
		MOSAIK_PEERS='' daemon a "$a" --config conf --metrics "$metrics"
		health_has 0 replaying
		mosaik-map has mymap "$signal" -L
		mosaik-group log mygroup -L | grep "$signal"
		mosaik-map has mymap "$signal"
	done
}

@test "a daemon without a quorum becomes ready, and answers local reads" {
	a=$(free_address)
	daemon a "$a" --serve 'map m --lan --expect 3'
	pids=("$pid")
	for name in b c; do
		daemon $name "$(free_address)" -p "$a" --serve 'map m --lan --expect 3'
		pids+=("$pid")
	done
	eventually mosaik-map put m k v -p "$a"
	kill -KILL "${pids[@]}"
	for pid in "${pids[@]}"; do status_of "$pid"; done
	daemon a "$a" --serve 'map m --lan --expect 3'
	mosaik-map len m -L -p "$a"
}

@test "drop refuses every kind with a serve line, while the daemon runs and while it is stopped" {
	serve_lines --expect 1 >conf
	daemon a "$(free_address)" --config conf
	for kind in "${kinds[@]}"; do run -75 "mosaik-$kind" drop "my$kind" --data a; done
	stop TERM
	for kind in "${kinds[@]}"; do
		run -75 "mosaik-$kind" drop "my$kind" --data a
		[[ $output == *"has a serve line in '$PWD/conf'"* ]]
		sed -i "s/^serve $kind /#&/" conf
		"mosaik-$kind" drop "my$kind" --data a
	done
}

@test "drop reads a stored list of configured stores, and refuses while the configuration file is missing" {
	use_sample_network stored
	daemon a "$(free_address)" --serve 'map m'
	stop TERM
	cp "$BATS_TEST_DIRNAME/../stores/configured-1" a/.configured
	run -75 mosaik-map drop m --data a
	[[ $output == *"had a serve line in '/nonexistent/mosaik.conf'"* ]]
	touch empty
	sed -i "s|^config .*|config $PWD/empty|" a/.configured
	mosaik-map drop m --data a
}

@test "drop refuses a store of --serve that the daemon cannot open" {
	daemon a "$(free_address)" --serve 'map m'
	stop TERM
	rm a/*/lock
	for store in a/*/label; do mkdir "${store%label}lock"; done
	daemon a 127.0.0.1:0 --serve 'map m'
	run -75 mosaik-map drop m --data a
}
