#!/usr/bin/env bats
# mosaik-backup restore.
load ../helper
load ../collections

# fill STORE VALUE: about 3 MB, which is several parts
fill() { seq -f "%0100g	$2" 30000 | mosaik-map load "$1"; }

# agree NAME...: these replicas have the same hash
agree() {
	local name pid_of
	for name; do
		pid_of="pid_$name"
		: >"$name.err"
		request_stats "${!pid_of}"
		eventually grep -q state_hash= "$name.err"
	done
	[ "$(grep -ho 'state_hash=[0-9a-f]*' "${@/%/.err}" | uniq | wc -l)" = 1 ]
}

@test "restore replaces every kind, the version grows, and a watcher gets a reset" {
	replicas map conf a -- -T str:u64
	replicas set conf b
	replicas vec list c
	replicas cell flag d
	mosaik-map put conf kept 1
	mosaik-map put conf brief 2 --ttl 1h
	mosaik-vec push list one
	mosaik-set load conf --format dump <<<'{"key_b64":"AP8="}'
	mosaik-set dump conf >set.before
	mosaik-map put conf alive 3 --while -- mosaik-backup save all
	mosaik-set clear conf
	mosaik-vec push list two
	mosaik-cell set flag up
	version=$(mosaik-map put conf later 4 --print-version)
	background mosaik-map -j watch conf --initial >watched
	background mosaik-map watch conf later --initial >watched.key
	eventually grep -q later watched
	eventually test -s watched.key
	run -0 mosaik-backup restore - --all --force <all
	[ -z "$output" ]
	[ "$(mosaik-map ls conf | xargs)" = "brief 2 kept 1" ]
	mosaik-map dump conf | jq -se 'any(.key == "brief" and has("mosaik"))'
	mosaik-set dump conf | cmp - set.before
	[ "$(mosaik-vec len list)" = 1 ]
	run -1 mosaik-cell get flag
	[ "$(mosaik-map put conf last 5 --print-version)" -gt "$version" ]
	eventually grep -q last watched
	eventually awk 'END { exit NR != 2 }' watched.key
	[ "$(jq -r '.key // .op' watched | sed -n '/reset/,$p' | tail -n 4 | sort -u | xargs)" = "brief kept last reset" ]
}

@test "a queue with a running job is refused, and a saved running job is ready with a greater token" {
	replicas pqueue jobs a
	mosaik-pqueue push jobs 1 job x
	mosaik-pqueue take jobs -- sh -c 'echo $MOSAIK_TOKEN >first; mosaik-backup save all
		mosaik-backup restore all jobs 2>refusal; echo $? >status'
	holds status 75
	grep -q "error\[jobs-running\].* 1 running job" refusal
	mosaik-backup restore all jobs
	mosaik-pqueue take jobs -- sh -c 'echo $MOSAIK_TOKEN >second; echo $MOSAIK_KEY >key'
	holds key job
	[ "$(cat second)" -gt "$(cat first)" ]
}

@test "restore goes on after a store that it cannot change, and a bad file or name changes nothing" {
	mosaik-key gen store.key >/dev/null
	MOSAIK_GROUP_KEY=store.key replicas map keyed a
	replicas map open b
	replicas map typed c -- -T str:u64
	replicas once first d
	replicas pqueue jobs e
	mosaik-pqueue push jobs 1 a x
	mosaik-pqueue push jobs 1 b x
	mosaik-backup save all -k store.key
	kill "$pid_c" "$pid_e"
	status_of "$pid_c"
	status_of "$pid_e"
	replicas map typed c -- -T str:str
	replicas pqueue jobs e -- --capacity 1
	mosaik-map put open new 1
	mosaik-map put keyed new 1 -k store.key
	mosaik-once set first value
	head -c -1 all >short
	run -65 mosaik-backup restore short --all
	run -64 mosaik-backup restore all
	run -64 mosaik-backup restore all open absent
	run -64 mosaik-backup restore all open --saved-id zz
	run -69 mosaik-backup restore all open --id zz
	[ "$(mosaik-map len open)" = 1 ]
	run -77 mosaik-backup restore all keyed open
	[[ $output == *"map 'keyed' is unchanged"* ]]
	[ "$(mosaik-map len open)" = 0 ]
	run -69 mosaik-backup restore all typed keyed -k store.key
	[[ $output == *"with types str:u64 is not served"* ]]
	[ "$(mosaik-map len keyed -k store.key)" = 0 ]
	run -65 mosaik-backup restore all first jobs
	[[ $output == *"error[set-before]"* && $output == *"error[full]"* ]]
	[ "$(mosaik-once get first)" = value ]
}

@test "the key selects among stores of one name, and only both ids move data between them" {
	for key in one two; do mosaik-key gen $key.key >/dev/null; done
	MOSAIK_GROUP_KEY=one.key replicas map sec a
	replica map sec b -k two.key --expect 1
	eventually mosaik-map put sec team two -k two.key
	mosaik-map put sec team one -k one.key
	teams() { for key in one two; do mosaik-map ls sec -k $key.key | cut -f2; done | xargs; }
	spoil() { for key in one two; do mosaik-map put sec team new -k $key.key; done; }
	mosaik-backup save both sec -k one.key -k two.key
	for key in one two; do
		run -0 mosaik-backup save $key.mosaik sec -k $key.key
		[ -z "$output" ]
	done
	run -77 mosaik-backup save some sec -k one.key -k a.key
	one=$(mosaik-backup list one.mosaik -o id) two=$(mosaik-backup list two.mosaik -o id)
	spoil
	MOSAIK_GROUP_KEY=two.key mosaik-backup restore both sec
	[ "$(teams)" = "new two" ]
	spoil
	mosaik-backup restore both sec -k one.key -k two.key
	[ "$(teams)" = "one two" ]
	run -77 mosaik-backup restore one.mosaik sec -k two.key
	run -77 mosaik-backup restore one.mosaik sec -k one.key -k two.key --id "$two"
	[[ $output == *"--saved-id $one --id $two"* ]]
	[ "$(teams)" = "one two" ]
	mosaik-backup restore both sec -k two.key --saved-id "$one" --id "$two"
	[ "$(teams)" = "one one" ]
}

@test "a restore into a new network finds the store by its key, and its tokens exceed those issued after the backup" {
	mosaik-key gen store.key >/dev/null
	export MOSAIK_GROUP_KEY=store.key
	replicas pqueue jobs a
	for job in {1..12}; do mosaik-pqueue push jobs 1 "$job" x; done
	mosaik-backup save all
	token=$(mosaik-pqueue take jobs -- printenv MOSAIK_TOKEN)
	export MOSAIK_NETWORK=$MOSAIK_NETWORK-new
	replicas pqueue jobs b -- --capacity 20
	run -0 mosaik-backup restore all jobs
	[[ $output == *warning*"saved at version $(mosaik-backup list all -o version) "*"versions repeat"* ]]
	[ "$(mosaik-pqueue len jobs)" = 12 ]
	[ "$(mosaik-pqueue take jobs -- printenv MOSAIK_TOKEN)" -gt "$token" ]
}

@test "a restore that does not fit a replica's disk is refused, and the store stays writable" {
	load ../delivery
	replicas map m a
	fill m 1
	mosaik-backup save big
	kill "$pid_a"
	status_of "$pid_a"
	small_disk 6m
	replicas map m b -- --data d --name small
	run -75 mosaik-backup restore big m
	[[ $output == *"error[no-space]: small needs 1"[0-9]" MiB"* ]]
	mosaik-map put m key value
	[ "$(mosaik-map len m)" = 1 ]
}

@test "a disk that fills up during a restore is named, and the outcome is stated once" {
	load ../delivery
	small_disk 30m
	replicas map m a -- --data d --name small
	head -c 1000000 /dev/zero | mosaik-map put m key -
	mosaik-backup save all
	# The restore begins unless the replica happens to measure its disk just before.
	for _ in {1..8}; do
		fill_disk
		run -75 mosaik-backup restore all m -W "$(scaled 2)"
		[[ $output == *"error[no-space]"* || $output == *"error[no-capacity]"* ]] || break
		rm disk/filler
		eventually mosaik-backup restore all m
	done
	[[ $output == *"error[disk-full]: small "* ]]
	[[ $output == *"is unchanged"* && $output != *unknown* ]]
}

@test "a restore that succeeds although one replica's disk has just filled up names that host" {
	load ../delivery
	small_disk 30m
	replicas map m a b -- -i %NAME.key
	replica map m c -i c.key --data d --name small
	eventually replicas_vote a b c
	head -c 1000000 /dev/zero | mosaik-map put m key -
	mosaik-backup save all
	mosaik-map put m later value
	eventually has_stored 2 d/ mosaik-map recover m --lan -i c.key # a replica finds its disk full only when it writes
	# The restore begins unless the replica happens to measure its disk just before.
	for _ in {1..8}; do
		fill_disk
		run mosaik-backup restore all m
		[[ $output == *"error[no-space]"* ]] || break
		rm disk/filler
		eventually mosaik-backup restore all m
	done
	[ "$status" = 1 ]
	[[ $output == *"error[disk-full]: small "* && $output != *unchanged* ]]
	[ "$(mosaik-map keys m)" = key ]
}

@test "a restore without a quorum names the cause" {
	replicas map m a b c -- -i %NAME.key
	eventually replicas_vote a b c
	mosaik-backup save all
	kill -KILL "$pid_b" "$pid_c"
	names_quorum() { [[ $(mosaik-backup restore all m -W "$(scaled 2)" 2>&1) == *"map 'm' has no quorum"* ]]; }
	eventually names_quorum
}

@test "two clients restore while a replica crashes and restarts; readers see only whole contents" {
	replicas map m a b c -- -i %NAME.key --data %NAME.data
	eventually replicas_vote a b c
	for value in 1 2; do
		fill m $value
		mosaik-backup save $value.mosaik
	done
	for value in 1 2; do
		background bash -c "for _ in 1 2 3 4 5 6; do mosaik-backup restore $value.mosaik m; echo \$? >>$value.status; done" 2>>errors
		clients+=("$pid")
	done
	leader=$(mosaik-map status m -o leader)
	for name in a b c; do [[ $(mosaik-key pub $name.key) != "$leader"* ]] || victim=$name; done
	eventually test -s 1.status
	[ "$(mosaik-map ls m | cut -f2 | uniq -c | awk '{ print $1 }')" = 30000 ]
	crash "$victim"
	replica map m "$victim" -i %NAME.key --data %NAME.data
	for client in "${clients[@]}"; do wait "$client"; done
	cat errors
	run -1 grep -Evx '0|75|124' 1.status 2.status
	mosaik-backup restore 1.mosaik m
	[ "$(mosaik-map ls m | cut -f2 | uniq -c | xargs)" = "30000 1" ]
	eventually agree a b c
}

@test "--into restores every kind under another name, and leaves the original alone" {
	for kind in map set vec cell once pqueue; do
		replicas $kind live live_$kind
		replicas $kind copy copy_$kind
	done
	mosaik-map put live key value
	mosaik-set add live member
	mosaik-vec push live item
	mosaik-cell set live value
	mosaik-once set live value
	mosaik-pqueue push live 1 job data
	mosaik-backup save all
	for kind in map set vec cell once pqueue; do mosaik-$kind dump live >$kind.saved; done
	mosaik-map put live key later
	for kind in map set vec cell once pqueue; do
		mosaik-backup restore all $kind:live --into copy
		mosaik-$kind dump copy | diff - $kind.saved
	done
	[ "$(mosaik-map get live key)" = later ]
	run -69 mosaik-backup restore all map:live --into absent
	run -64 mosaik-backup restore all --all --into copy
	run -64 mosaik-backup restore all map:live set:live --into copy
}

@test "--into moves the data of a keyed store only to a store with a key" {
	for key in store copy; do mosaik-key gen $key.key >/dev/null; done
	MOSAIK_GROUP_KEY=store.key replicas map live a
	MOSAIK_GROUP_KEY=copy.key replicas map copy b
	replicas map open c
	mosaik-map put live key value -k store.key
	mosaik-backup save all live -k store.key
	run -77 mosaik-backup restore all live --into open -k store.key
	mosaik-backup restore all live --into copy -k store.key -k copy.key
	[ "$(mosaik-map get copy key -k copy.key)" = value ]
}

@test "list, restore and save need less memory than the backup's size, also from a pipe" {
	[ -z "${SANITIZED:-}" ] || skip "measures memory"
	command -v python3 >/dev/null || skip "needs python3"
	is_small() {
		python3 -c 'import resource, subprocess, sys
subprocess.run(sys.argv[1:], check=True)
peak = resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss
sys.exit(f"{peak} KiB" if peak > 48 << 10 else 0)' mosaik-backup "$@"
	}
	replicas map m a
	seq -f $'%01000g\tv' 64000 | mosaik-map load m
	mosaik-backup save all
	is_small save all
	is_small list all
	mosaik-map clear m
	run -65 mosaik-backup restore - m < <(head -c -1 all)
	run -74 env TMPDIR=absent mosaik-backup list - < <(cat all)
	[[ $output == *"temporary file in 'absent'"* ]]
	[ "$(mosaik-map len m)" = 0 ]
	is_small restore - m < <(cat all)
	[ "$(mosaik-map len m)" = 64000 ]
	rm all
}
