#!/usr/bin/env bats
# Backups of placed stores: their settings, and the stores that a backup may have missed.
# tests/run: long
load helper
load pool

KINDS=(map set vec cell once pqueue stream)

# settings_of KIND NAME: its `info` without the figures and ids.
settings_of() {
	mosaik "$1" info "$2" -w "$(scaled 90)" -j |
		jq -c '{types, timing, replicas, wanted_replicas, on, quota, capacity, founding_capacity, keep, attempts}'
}

all_settings() {
	local n
	for n in {0..28}; do settings_of "${KINDS[n % 7]}" "s$n"; done
	settings_of pqueue jobs
}

create_varied() { # NUMBER
	local n=$1 kind=${KINDS[$1 % 7]} options=() edit
	((n % 2)) || options+=(--replicas 1)
	((n % 3)) || options+=(--on ssd)
	((n % 10)) || options+=(--lan) # a sole voter, because such a group cannot keep a leader on a loaded host
	((n % 5 != 1)) || options+=(--wan)
	case $kind in
	stream) options+=(--keep "${n}d" --attempts "$n") edit=(--keep "${n}G" --attempts 2 --force) ;;
	pqueue) options+=(--capacity "$n" -T i64:str:json) edit=(--capacity none --quota "${n}M") ;;
	map) options+=(--quota 1M -T str:u64) edit=(--quota none) ;;
	*) options+=(--quota "${n}M") edit=(--quota "${n}G") ;;
	esac
	mosaik "$kind" create -q -w "$(scaled 90)" "s$n" "${options[@]}"
	((n % 4 < 2)) || mosaik "$kind" edit -q -w "$(scaled 90)" "s$n" "${edit[@]}"
}

@test "restore --create gives 30 stores their settings, also one that exceeds its limits" {
	three --tag ssd
	for first in {0..6}; do
		for n in $(seq "$first" 7 28); do create_varied "$n"; done 3>&- &
		creators+=("$!")
	done
	for creator in "${creators[@]}"; do wait "$creator"; done
	mosaik pqueue create jobs --capacity 100
	mosaik pqueue edit jobs --capacity 1000
	printf '%01000d\n' {1..300} | mosaik pqueue add jobs 1 - >keys
	mosaik pqueue edit jobs --capacity 10 --quota 64K
	all_settings >before
	[ "$(sort -u before | wc -l)" -gt 25 ]
	mosaik backup save file -w "$(scaled 90)"
	for host in h1 h2 h3; do crash "$host"; done

	export MOSAIK_NETWORK=$MOSAIK_NETWORK-new
	rm -r h1 h2 h3
	three --tag ssd
	run -0 mosaik backup restore file --all --create -w "$(scaled 90)"
	[[ $output != *'when the pool has the hosts'* ]]
	all_settings | diff before -
	[ "$(mosaik pqueue len jobs)" = 300 ]
	run ! mosaik pqueue add jobs 1 more
}

@test "a store is refused if the pool lacks its tag or replicas, and an existing store keeps its settings" {
	cp "$BATS_TEST_DIRNAME/../stores/backup-3.mosaik" all.mosaik
	start h1
	mosaik stream create -q orders --attempts 9
	run -69 mosaik backup restore all.mosaik --all --create
	[[ $output = *"error[no-hosts]"*"error[not-restored]: map 'conf' is not restored, because it could not be created"* ]]
	[[ $output != *"is not served"* && $output != *"is unchanged"* ]]
	[[ $output = *"stream 'orders' existed, so it keeps its own settings"*"'mosaik stream edit orders --keep 7d --attempts 2'"* ]]
	[ "$(mosaik stream info orders -o attempts)" = 9 ]
	run -69 mosaik map info conf
	mosaik map create -q conf
	run -0 mosaik backup restore all.mosaik conf --create
	[[ $output = *"map 'conf' existed, so it keeps its own settings"* ]]
	[ "$(mosaik map get conf motd)" = hello ]

	mosaik pqueue create -q jobs --capacity 4
	mosaik backup restore all.mosaik jobs
	[ "$(mosaik pqueue info jobs -o entries,capacity | xargs)" = '3 4' ]
}

@test "in the pool of an old version, a new store has its saved quota and capacity" {
	use_sample_network stored
	tar -xzf "$BATS_TEST_DIRNAME/../stores/release-7.tar.gz" --no-same-owner
	cp "$BATS_TEST_DIRNAME/../stores/backup-3.mosaik" file
	for host in h1 h2 h3; do start "$host" --tag eu; done
	eventually has_voter_set 3 mosaik group status --pool
	mosaik backup restore file conf --into copy --create -w "$(scaled 60)"
	[ "$(mosaik map info copy -o entries,quota | xargs)" = '1 1048576' ]
	mosaik backup restore file jobs --into copy --create
	[ "$(mosaik pqueue info copy -o entries,capacity,founding_capacity | xargs)" = '3 2 5' ]
}

@test "restore --create replaces a destroyed store that a crashed host still lists" {
	three
	mosaik map create conf
	mosaik map put conf motd hello
	mosaik backup save file
	start h4
	crash h3
	mosaik map destroy conf --force -w "$(scaled 60)"
	eventually mosaik map create probe
	mosaik backup restore file --all --create
	[ "$(mosaik map get conf motd)" = hello ]
}

@test "a backup is partial if the registry cannot be read" {
	three
	background mosaik map serve conf --in-memory </dev/null 2>serve.err
	mosaik map put conf motd hello -w "$(scaled 30)"
	mosaik backup save file
	for hosts in 'h1 h2' h3; do
		for host in $hosts; do crash "$host"; done
		rm -f file.partial
		run -69 mosaik backup save file
		[[ $output = *"registry was not read"* ]]
		[ "$(mosaik backup list file.partial -o name)" = conf ]
	done
}

@test "a backup is partial on a host that reaches none of its peers" {
	start h1
	mosaik map create -q conf
	mosaik backup save file
	run -69 mosaik backup save file -p exec:false
	[[ $output = *'the backup may lack the stores of other hosts'* ]]
	[ "$(mosaik backup list file.partial -o name)" = conf ]
	mosaik backup save file conf -p exec:false
}
