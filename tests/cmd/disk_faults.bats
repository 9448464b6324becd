#!/usr/bin/env bats
# A disk that hangs or fails is reported with that cause, and the report ends with the fault. faults.bats has full disks.
# shellcheck disable=SC2154  # helper.bash sets pid
load helper
load disk_faults

reports() { mosaik-status | tee status.err | grep "$1"; }
exports() { curl -sS --noproxy '*' "$metrics_at/metrics" | tee metrics.err | grep -E "$1"; }

# Starts a daemon, and each kind of spool with the library. A line in app.log makes all of them write.
spools=(plain publisher collector mirror)
start_spools() { # LIBRARY
	local produce=(env LD_PRELOAD="$PWD/$1" mosaik-produce --name hub)
	metrics_at=$(free_address)
	echo first >app.log
	ready mosaik-bootstrap --name hub --data hub --metrics "$metrics_at" --serve 'stream all --keep all --lan' >/dev/null 2>hub.err
	ready mosaik-produce --data source --keep 1M --file app.log source 2>source.err
	ready "${produce[@]}" --data plain --file app.log lines 2>plain.err
	plain=$pid
	ready "${produce[@]}" --data publisher --replicated --file app.log all 2>publisher.err
	publisher=$pid
	ready "${produce[@]}" --data collector --keep 1M --collect source copy 2>collector.err
	ready "${produce[@]}" --data mirror --replicated --collect source all 2>mirror.err
	eventually eval '[ "$(mosaik-stream info all -o next)" = 2 ]'
	eventually grep -rq first collector
}

@test "each kind of spool on a hung disk is disk-stalled, until the disk responds" {
	local hold name
	local produce=(env LD_PRELOAD="$PWD/hang.so" mosaik-produce --name hub)
	build_hang_library
	start_spools hang.so
	# These begin with another file than the journal.
	mkfifo long.pipe raw.pipe fail.pipe
	touch long.log
	ready "${produce[@]}" --data inbox --follow enqueued </dev/null 2>inbox.err
	ready "${produce[@]}" --data gaps --max-record 1K --on-long skip --file long.log gaps 2>gaps.err
	ready "${produce[@]}" --data losses --max-record 1K --on-long skip losses <>long.pipe 2>losses.err
	ready "${produce[@]}" --data framing -F raw raw <>raw.pipe 2>framing.err
	ready "${produce[@]}" --data jobs --retry 1 --undelivered letters --follow jobs <<<bad 2>jobs.err
	background mosaik-consume --as workers jobs -- sh -c 'mkdir began && cat fail.pipe; exit 1' 2>worker.err
	eventually test -e began
	spools+=(inbox gaps losses framing jobs)
	exec {hold}>hold
	flock "$hold"
	echo >fail.pipe
	mosaik-produce --data inbox --enqueue -m record enqueued
	printf '%2000s\n' long | tee long.log long.pipe >raw.pipe
	echo second >>app.log
	for name in "${spools[@]}"; do
		eventually reports "^disk-stalled: the spool hub:.*/$name of"
		eventually exports "^mosaik_backlog_stalled.*/$name\",kind=\"spool\". 1"
		grep 'has not finished in 6 s' "$name.err"
	done
	grep 'and that of the followed files' plain.err
	eventually grep "a write to 'letters' has not finished" jobs.err
	flock -u "$hold"
	[ "$(mosaik-consume -c 1 enqueued)" = record ]
	eventually reports '^lost: the follower .* has 1 gap'
	eventually reports '^lost: the spool .* has lost 1 record'
	eventually grep "'letters' responds again" jobs.err
	for name in gaps losses jobs; do mosaik-node dismiss "$name"; done
	eventually mosaik-status
	eventually eval '[ "$(mosaik-stream info all -o next)" = 4 ]'
	for name in "${spools[@]}"; do
		eventually grep 'responds again' "$name.err"
		eventually exports "^mosaik_spool_write_seconds.*/$name\""
	done
	[ -z "$(grep -o '^mosaik_spool.*}' metrics.err | sort | uniq -d)" ]
}

@test "a producer delivers records while the disk of its dead letters hangs, also in a rotation" {
	local hold name
	build_hang_library
	mkfifo appended.pipe rotated.pipe
	local -A shown=([appended]=appended [rotated]=--undelivered) hides=([appended]=0 [rotated]=1)
	for name in appended rotated; do
		MOSAIK_NO_NAMES=${hides[$name]} ready env LD_PRELOAD="$PWD/hang.so" mosaik-produce --retry 1 --undelivered "$name" "$name" \
			<>"$name.pipe" 2>"$name.err"
		background mosaik-consume --as workers "$name" -- grep good >"$name.out" 2>worker.err
	done
	mv rotated rotated.1
	exec {hold}>hold
	flock "$hold"
	for name in appended rotated; do
		echo bad >"$name.pipe"
		eventually grep 'failed' "$name.err"
		echo good >"$name.pipe"
		eventually grep -x good "$name.out"
		[ ! -s "$name" ]
	done
	for name in appended rotated; do
		eventually reports "^disk-stalled: .*cannot write to '${shown[$name]}'"
		grep "a write to '$name' has not finished" "$name.err"
	done
	flock -u "$hold"
	for name in appended rotated; do eventually grep -x bad "$name"; done
	eventually eval '! reports ^disk-stalled'
}

@test "each kind of spool names the I/O error that has ended it" {
	local name
	build_fail_library
	start_spools fail.so
	touch broken
	echo second >>app.log
	for name in "${spools[@]}"; do eventually reports "^stalled: the spool hub:.*/$name of .*: Input/output error"; done
}

@test "an I/O error of a store, a stream or a lock server is a fault, and no full disk" {
	local kind address
	address=$(free_address)
	build_fail_library
	ready env LD_PRELOAD="$PWD/fail.so" mosaik-bootstrap -b "$address" --name hub --data hub --serve 'map m --lan' \
		--serve 'stream s --keep all --lan' >/dev/null 2>hub.err
	mosaik-map put m kept 1 -w "$(scaled 60)"
	mosaik-group -p "$address" lock l -- true
	eventually mosaik-status m s
	touch broken
	background mosaik-map put m key 2 2>client.err
	background mosaik-produce --replicated -m record s 2>>client.err
	background mosaik-group -p "$address" lock l -- true 2>>client.err
	for kind in "map 'm'" "stream 's'" 'the lock group'; do
		eventually reports "^fault: hub.*$kind cannot use its disk: Input/output error"
	done
	run -1 grep -E 'disk-full|full disk|is full' status.err hub.err
	rm broken
	eventually mosaik-status m s
	[ "$(mosaik-map get m kept)" = 1 ]
}

@test "a store that reaches the limit on file sizes names that cause" {
	ready prlimit --fsize=3000000 mosaik-bootstrap --name hub --data hub --serve 'map m --lan' >/dev/null 2>hub.err
	printf '%s\t%500000s\n' {1..20} >input
	background mosaik-map load m -w "$(scaled 60)" <input 2>client.err
	eventually reports "^fault: hub.*map 'm' .*File too large.*ulimit -f"
	run -1 grep -E 'Input/output|disk-full' status.err hub.err
}

@test "a second signal ends a producer that waits for a hung disk" {
	local hold name
	build_hang_library
	start_spools hang.so
	exec {hold}>hold
	flock "$hold"
	echo second >>app.log
	for name in plain publisher; do eventually grep 'has not finished in 6 s' "$name.err"; done
	kill "$plain" "$publisher"
	eventually reports "stream 'lines' .* has vanished"
	eventually reports "/publisher of .* has vanished"
	for name in plain publisher; do
		kill "${!name}"
		status_of "${!name}"
		[ "$exit_status" = 143 ]
	done
}

# Starts the commands with a hung disk, or stops them with one. Each must name its directory, and go on when the disk responds.
hung_commands=(
	'mosaik-bootstrap --serve "map m" --data daemon'
	'mosaik-map serve served --data serve'
	'mosaik-produce --follow lines --data plain'
	'mosaik-produce --follow --replicated all --data publisher'
)
start_hung_commands() {
	local command
	pids=()
	for command in "${hung_commands[@]}"; do
		eval "background env LD_PRELOAD=$PWD/hang.so HANG_ONLY=/ $command <>input >/dev/null 2>${command##* }.err"
		pids+=("$pid")
	done
}
all_wait_for_their_disk() {
	local command
	for command in "${hung_commands[@]}"; do # a daemon that has its key starts, and reports the store
		eventually grep -aE "waiting for the disk of '${command##* }|'m' .* waits for its disk" "${command##* }.err"
	done
}

@test "a process that waits for its disk at a start or a stop names that disk" {
	local hold each
	build_hang_library
	mkfifo input
	ready mosaik-bootstrap --data hub --serve 'stream all --keep all --lan' >/dev/null 2>hub.err
	exec {hold}>hold
	for each in first later; do
		flock "$hold"
		start_hung_commands
		all_wait_for_their_disk
		flock -u "$hold"
		mosaik-map put m "$each" 1 -w "$(scaled 60)"
		mosaik-map put served "$each" 1 -w "$(scaled 60)"
		eventually reports "/publisher .* spool"
		eventually reports "^lines "
		run -1 grep 'no reachable leader' publisher.err
		[ "$each" = later ] || { kill "${pids[@]}" && wait "${pids[@]}"; } || true
	done
	truncate -s 0 ./*.err
	flock "$hold"
	kill "${pids[@]}"
	all_wait_for_their_disk
	run -1 grep -a stopped daemon.err
	flock -u "$hold"
	wait "${pids[0]}"
	grep -a stopped daemon.err
}

@test "status warns when the lock majority depends on a standby whose disk hangs" {
	local hold at=("$(free_address)" "$(free_address)")
	build_hang_library
	ready mosaik-bootstrap -b "${at[0]}" --data voter >/dev/null 2>voter.err
	mosaik-group -p "${at[0]}" lock l -- true
	ready env LD_PRELOAD="$PWD/hang.so" mosaik-bootstrap -b "${at[1]}" -p "${at[0]}" --data standby >/dev/null 2>standby.err
	export MOSAIK_PEERS="${at[*]}"
	mosaik-group lock l -- true
	eventually mosaik-status
	exec {hold}>hold
	flock "$hold"
	mosaik-group lock l -- true
	eventually reports "^no-majority: this client may get no lock: .* cannot rely on ${at[1]}; repair the disk"
	flock -u "$hold"
	eventually mosaik-status
}
