#!/usr/bin/env bats
# Lock servers that come and go, how lock clients identify them, and recovery. A host here is a runtime directory of its own.
# tests/run: long
# tests/run: sanitized
load hosts

on() { # HOST COMMAND...
	local host=$1
	shift
	MOSAIK_RUNTIME_DIR=$PWD/run.$host XDG_STATE_HOME=$PWD/state.$host "$@"
}

# server NAME [OPTION...]: sets $pid_NAME and $at_NAME. A restart keeps the address.
server() {
	local name=$1 at=at_$1
	[ -n "${!at:-}" ] || declare -g "$at=$(free_address)"
	on "$name" ready mosaik-bootstrap -b "${!at}" --write-addr "$name.token" "${@:2}" >/dev/null 2>>"$name.err"
	declare -g "pid_$name=$pid"
}

stop() {
	kill "$1"
	status_of "$1"
	[ "$exit_status" = 0 ]
}

has_voters() { [ "$(on hub mosaik-group members --locks | grep -cE 'voter|leader')" = "$1" ]; }

answers_try() { # sets $tried
	tried=0
	on hub mosaik-group lock l --try -- true || tried=$?
	[[ $tried == 0 || $tried == 75 ]]
}

@test "visitors leave the lock group and are not remembered; a named server keeps its vote" {
	server hub
	# A slow visitor can bootstrap before it reaches the hub. A history that has granted a lock then prevails.
	on hub run -0 mosaik-group lock l -- true
	server daemon -p "$at_hub"
	on replica ready mosaik-map -b "$(free_address)" -p "$at_hub" serve m --data data </dev/null 2>replica.err
	replica=$pid
	eventually has_voters 3
	on daemon run -0 mosaik-group lock l -- true
	[ "$(cat run.daemon/*/keepers)" = "$(cat hub.token)" ]
	stop "$pid_hub"
	on daemon run -0 mosaik-group members --locks
	[ "$(grep -cE 'voter|leader' <<<"$output")" = 3 ]
	server hub
	eventually on hub mosaik-group lock l --try -- true
	stop "$replica"
	stop "$pid_daemon"
	has_voters 1
	run ! grep "remains a voter" replica.err daemon.err
	on daemon run -0 mosaik-group lock l --try -- true

	# The same server under two names counts once, so a silent second server leaves no majority.
	on other run -69 mosaik-group -p "$at_hub" -p "$(cat hub.token)" -p "$at_daemon" lock l --try -- true
	[[ $output == *"error[no-majority]"*"$at_daemon"* ]]
}

@test "after quorum loss, recover grants nothing until a cut-off holder has ended, and tokens keep growing" {
	server hub --data hub.data
	server b -p "$at_hub"
	server c -p "$at_hub"
	eventually has_voters 3
	export MOSAIK_PEERS=$at_hub
	on holder background mosaik-group lock l --grace 1 -- bash -c \
		'exec 7>held; flock 7; trap "" TERM; echo $MOSAIK_LOCK_TOKEN >first; exec tail -f /dev/null' 2>holder.err
	holder=$pid
	eventually test -s first
	kill -STOP "$holder"
	kill -KILL "$pid_b" "$pid_c"
	run -78 mosaik-group recover --locks --data hub.data --from-survivors
	[[ $output == *"error[in-use]"* ]]
	stop "$pid_hub"
	run -78 mosaik-group recover --locks --data elsewhere --from-survivors
	run -78 mosaik-group -n other recover --locks --data hub.data --from-survivors
	run -64 mosaik-group recover --locks --data hub.data
	[[ $output == *"grants no lock for about 16 s"* ]]
	run -0 mosaik-group recover --locks --data hub.data --from-survivors --grace 1
	[[ $output == *"--grace above 1 s can still overlap"* ]]
	server hub --data hub.data
	on next run -75 mosaik-group lock l --try -w 5 -- true
	[[ $output == *"grant no lock for about 11 s"* ]]
	on next run -0 mosaik-group lock l -W "$(scaled 40)" -- sh -c 'flock -n held true && echo $MOSAIK_LOCK_TOKEN >second'
	[ "$(cat second)" -gt "$(cat first)" ]
}

@test "recover --locks chooses the current server after a lost key, and refuses the former one" {
	server hub --data hub.data
	eventually on hub mosaik-group status --locks
	stop "$pid_hub"
	former=$(echo hub.data/locks-*)
	rm hub.data/bootstrap.key
	server hub --data hub.data
	eventually eval '[ "$(ls hub.data/locks-*/lock-server | wc -l)" = 2 ]'
	stop "$pid_hub"
	run -78 mosaik-group recover --locks --from-survivors --data "$former"
	[[ $output == *"error[identity]"*"the current lock server is 'locks-"* ]]
	run -0 mosaik-group recover --locks --from-survivors --data hub.data
	[[ $output == *"has a new lock history"* && $output != *"$former"* ]]
}

@test "a server that was restored from a backup does not grant a lock that it has forgotten" {
	server hub --data hub.data
	export MOSAIK_PEERS=$at_hub
	on holder run -0 mosaik-group lock l -W "$(scaled 30)" -- true
	stop "$pid_hub"
	cp -a hub.data backup
	mv hub.data renamed
	server hub --data renamed
	on holder background mosaik-group lock l -- sh -c 'echo >began; exec tail -f /dev/null' 2>holder.err
	holder=$pid
	eventually test -s began
	run ! grep "is a copy" hub.err
	kill -STOP "$holder"
	stop "$pid_hub"
	server hub --data backup
	grep "is a copy" hub.err
	on next run -75 mosaik-group lock l --try -w 5 -- true
	[[ $output == *"grant no lock for about 15 s"* ]]

	# The same if the directory is replaced while the server runs.
	kill -STOP "$pid_hub"
	rm -r backup
	cp -a renamed backup
	kill -CONT "$pid_hub"
	eventually eval 'on next mosaik-group lock l --try -- touch ran; [ "$(grep -c "is a copy" hub.err)" = 2 ]'
	[ ! -e ran ]
}

@test "a server whose directory is removed while it runs comes back, and pauses for the holder that it had" {
	server hub --data hub.data
	export MOSAIK_PEERS=$at_hub
	on holder background mosaik-group lock l --grace 30 -- sh -c 'echo >began; exec tail -f /dev/null' 2>holder.err
	eventually test -s began
	kill -STOP "$pid"
	rm -r hub.data
	eventually eval 'on next mosaik-group lock l --try -- touch ran 2>&1 | grep -q "grant no lock for about 40 s"'
	[ ! -e ran ]
	stop "$pid_hub"
}

@test "a server locks its directory again after it could not create it at first" {
	server hub --data hub.data
	directory=$(echo hub.data/locks-*)
	kill -STOP "$pid_hub"
	rm -r "$directory"
	touch "$directory"
	kill -CONT "$pid_hub"
	eventually eval 'on hub mosaik-group status --locks -W 1; grep -q "cannot store locks in .*retrying" hub.err'
	rm "$directory"
	eventually grep "runs again" hub.err
	run -1 flock -n "$directory" true
}

@test "an idle lock group survives the removal of one directory after another" {
	server hub --data hub.data
	server b -p "$at_hub" --data b.data
	server c -p "$at_hub" --data c.data
	eventually has_voters 3
	for name in b c; do
		# The status fails while the leader changes.
		eventually eval 'last=$(on hub mosaik-group status --locks -o log_last)'
		remove_in_use "$name.data"
		eventually grep "runs again" "$name.err"
		eventually eval '[ "$(on hub mosaik-group status --locks -o log_last)" -gt "$last" ]'
		eventually eval '[ "$(on hub mosaik-group status --locks -o voters_up,changing | xargs)" = "3 no" ]'
	done
	on hub run -0 mosaik-group lock l -W "$(scaled 30)" -- true
}

@test "lock state that was written outside --data after a rollback replaces the stale state" {
	mosaik-key gen key >/dev/null
	server hub -i key --data hub.data
	stop "$pid_hub"
	# Without --data, the state is where earlier versions keep it.
	server hub -i key
	eventually eval '[ "$(on hub mosaik-group status --locks -o online)" = yes ]'
	# shellcheck disable=SC2034  # used in eval
	history=$(on hub mosaik-group status --locks -o lineage)
	stop "$pid_hub"
	server hub -i key --data hub.data
	eventually eval '[ "$(on hub mosaik-group status --locks -o lineage)" = "$history" ]'
	[ -z "$(find state.hub -name 'locks-*')" ]
}

@test "a survivor and its clients say what to do when the other servers return with empty disks" {
	server hub --data hub.data
	server b -p "$at_hub" --data b.data
	server c -p "$at_hub" --data c.data
	eventually has_voters 3
	kill -KILL "$pid_b" "$pid_c"
	status_of "$pid_b"
	status_of "$pid_c"
	server b -p "$at_hub" --data b.empty
	server c -p "$at_hub" --data c.empty
	eventually eval '[ "$(on hub mosaik-group status --locks -o online)" = no ]'
	on next run -69 mosaik-group -p "$at_hub" -p "$at_b" -p "$at_c" lock l --try -W "$(scaled 40)" -- true
	[[ $output == *"error[no-majority]"*"no quorum"*"recover --locks"* ]]
	eventually grep "no quorum" hub.err
}

@test "the daemon moves the lock state of an earlier version below --data, also from another file system" {
	use_sample_network stored
	tar -xzf "$BATS_TEST_DIRNAME/../stores/locks-1.tar.gz" --strip-components=1 --no-same-owner
	homes=$PWD
	if [ -w /dev/shm ]; then homes+=" $(mktemp -d /dev/shm/mosaik-test.XXXXXX)"; fi
	for home in $homes; do
		rm -rf data
		cp -R home/mosaik "$home"
		ln -sfn "$home" state.hub
		server hub -i key --data data/hub
		left=$(find "$home/mosaik" -name 'locks-*')
		rm -r "$home/mosaik"
		[ "$home" = "$PWD" ] || rmdir "$home"
		[ -z "$left" ]
		eventually on hub mosaik-group status --locks
		[ "$(on hub mosaik-group status --locks -o lineage)" = "$(cat lineage)" ]
		[ "$(on hub mosaik-group members --locks -o preference)" = normal ]
		on hub run -75 mosaik-group lock l --try -- true
		stop "$pid_hub"
	done

	# The stored record owes a pause for that holder's grace.
	cp lock-server data/hub/locks-*/
	server hub -i key --data data/hub
	eventually eval 'on hub mosaik-group lock other --try -- true 2>&1 | grep -q "grant no lock for about 40 s"'
}

@test "a lock needs a server, and a silent server of this host blocks it" {
	on a run -69 mosaik-group lock l -- touch ran
	[[ $output == *'error[no-keeper]'*' -p'*"'mosaik bootstrap "*'flock(1)'* ]]
	on a ready mosaik-consume logs >/dev/null 2>a.err
	on a run -69 mosaik-group lock l -W 1 -- touch ran
	on a run -69 mosaik-group lock l --try -- touch ran
	on a run -69 mosaik-group declare-dead l
	on a run -124 mosaik-group lock l --expect 3 -W 0.5 -- touch ran
	server hub
	kill -STOP "$pid_hub"
	on hub run -124 mosaik-group lock l -W 1 -- touch ran
	[ ! -e ran ]
}

inside() { exec ip netns exec "mosaik-$$-$1" env MOSAIK_BIND="*:$2" MOSAIK_RUNTIME_DIR="$PWD/run.$1" "${@:3}"; }

@test "lock finds its server by --discover, and at an address that the server does not list" {
	[ "$(id -u)" = 0 ] && command -v ip >/dev/null && host 1 || skip "needs root and ip netns"
	host 2
	ready inside 1 6677 mosaik-bootstrap --discover mdns >token 2>hub.err
	(inside 2 0 mosaik-group --discover mdns lock l -W "$(scaled 30)" -- true)
	grep -q "^$(cut -d@ -f1 token)@" run.2/*/keepers
	(inside 1 0 mosaik-group --no-local -p 127.0.0.9:6677 lock l -W "$(scaled 10)" -- true)
	# A client that introduces its servers runs a second node for a moment.
	run -69 inside 2 0 mosaik-group --discover mdns -p 10.98.0.1:6677 -p 10.98.0.1:6678 lock l --try -- true
}

@test "the lock group pauses after a server's files are overwritten with a snapshot, but not after clean restarts" {
	member() { server "$1" --data "$1.data" --require-expect --expect 3; }
	at_hub=$(free_address) at_b=$(free_address) at_c=$(free_address)
	export MOSAIK_PEERS="$at_hub $at_b $at_c"
	for name in hub b c; do member "$name"; done
	eventually has_voter_set 3 on hub mosaik-group status --locks
	on hub run -0 mosaik-group lock l -- true
	stop "$pid_c"
	stop "$pid_b"
	stop "$pid_hub"
	run ! ls ./*.data/locks-*/unsure
	member hub
	kill -STOP "$pid_hub"
	cp -a hub.data copy
	kill -CONT "$pid_hub"
	member b
	eventually answers_try
	[ "$tried" = 0 ]

	stop "$pid_b"
	kill -KILL "$pid_hub"
	cp -a copy/. hub.data/
	member hub
	stop "$pid_hub" # a clean stop does not hide the rollback
	member hub
	member c
	eventually answers_try
	[ "$tried" = 75 ]
}

@test "a clean stop keeps the mark of a lock server whose files were overwritten while it ran" {
	server hub --data hub.data
	on hub run -0 mosaik-group lock l -- true
	cp -a hub.data/locks-*/unsure .
	cp -a unsure hub.data/locks-*/
	stop "$pid_hub"
	ls hub.data/locks-*/unsure
}

@test "a lock server completes no quorum until it has written its mark" {
	member() { server "$1" --data "$1.data" --require-expect --expect 3; }
	at_hub=$(free_address) at_b=$(free_address) at_c=$(free_address)
	export MOSAIK_PEERS="$at_hub $at_b $at_c"
	for name in hub b c; do member "$name"; done
	eventually has_voter_set 3 on hub mosaik-group status --locks
	on hub run -0 mosaik-group lock l -- true
	stop "$pid_c"
	stop "$pid_b"
	mkdir "$(echo b.data/locks-*)/unsure.new"
	member b
	on hub background mosaik-group lock l -- touch granted 2>client.err
	eventually grep "cannot write '.*/unsure'" b.err
	eventually grep 'error.storage.*cannot write to' b.err
	[ ! -e granted ]
	rmdir b.data/locks-*/unsure.new
	eventually test -e granted
	ls b.data/locks-*/unsure
}
