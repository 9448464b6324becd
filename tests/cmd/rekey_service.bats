#!/usr/bin/env bats
# Changes the secret of three packaged hosts by "Rotate the network secret" in mosaik-security(7), with every kind of data.
load service
load ../roots

read_manual() {
	cd "$BATS_TEST_DIRNAME/../.." || return
	invite=$(sh_block man/mosaik-operations.7.md 'access invite')
	join=$(sh_block man/mosaik-operations.7.md 'join --service' | grep -v ^systemctl)
	rotate=$(sh_block man/mosaik-security.7.md 'node rekey' | grep -v ^systemctl)
	config=$(sed -n '/^```ini/,/^```$/{/^```$/q;/^```/!p}' man/mosaik-operations.7.md)
	cd "$BATS_TEST_TMPDIR" || return
}

enrol_hosts() { # SECRET_FILE
	as root@a sh -c "rm -rf ca; mosaik access init ca --enforce --network-file $1"
	for name in a b c; do
		as root@a sh -c "${invite/ d / $name } -W $patience --network-file $1" | as root@$name sh -c "$join -W $patience"
	done
}

start_hosts() { for name in a b c; do start_service $name; done; }
stop_hosts() { for name in a b c; do stop_service $name; done; }
m() { as alice@a mosaik "$1" -w "$patience" "${@:2}"; }
root() { as root@b mosaik "$1" -w "$patience" "${@:2}"; }
all_vote() { [ "$(as alice@a mosaik catalog groups -o up | uniq -c | xargs)" = '11 3' ]; }
create_map() { as root@a env MOSAIK_HOST_FILE=/etc/mosaik/network.host mosaik map create conf -W "$patience"; }
token() { m group lock job -- printenv MOSAIK_LOCK_TOKEN; }
has_backlog() { [ "$(as alice@a mosaik catalog backlog "$1" -o records)" = "$2" ]; }
stop() { kill "$1" && status_of "$1"; }

producers() {
	ready become alice@a mosaik produce spooled --data spools <>silence 2>>spooled.err
	spooled=$pid
	ready become alice@a mosaik produce lines --data spools --file app.log 2>>lines.err
	follower=$pid
}

deploy() {
	for name in a b c; do
		{
			echo "$config"
			printf 'serve %s --expect 3\n' 'set tags --lan' 'vec list -T u64' 'cell mode' 'once seed' \
				'pqueue jobs --capacity 9' 'group log --sm-id mine' 'stream events --keep all' 'map vault -k /var/lib/vault.key'
		} >$name/etc/mosaik/mosaik.conf
		install -m 600 -o 900 vault.key $name/lib
	done
	install -m 600 -o 1000 vault.key a/lib/alice
	as root@a mosaik key network net
	enrol_hosts net
	start_hosts
}

fill() {
	create_map
	m map put conf motd hello
	m set add tags x
	m vec push list 7
	m cell set mode on
	m once set seed 42
	m pqueue push jobs 1 first payload
	m group propose log entry
	m map put vault pin 1234 -k vault.key
	seq 4 | m produce events --replicated
	m consume events --as readers --from begin -c 2
	seq 4 | as alice@a mosaik produce spooled --data spools --enqueue
	seq 4 | as alice@a tee app.log
	producers
	for stream in spooled lines; do m consume $stream --as readers -c 2; done
	for stream in events spooled lines; do eventually has_backlog $stream 2; done
	stop "$spooled"
	stop "$follower"
	echo 5 | as alice@a mosaik produce events --replicated --data outbox --enqueue
	echo 5 | as alice@a mosaik produce spooled --data spools --enqueue
	echo 5 | as alice@a tee -a app.log
	eventually all_vote
}

content() {
	for store in map/conf set/tags vec/list cell/mode once/seed pqueue/jobs; do m "${store%/*}" dump "${store#*/}"; done
	m map get vault pin -k vault.key
}

identities() {
	m group log log
	as alice@a mosaik catalog groups -o name | sort
	m map members conf -o id | sort
	m map status conf -o lineage
}

rotate() {
	mosaik-key network >new
	for name in a b c; do
		install -m 600 new $name/lib/root/net.new
		as root@$name sh -ec "$rotate" >moved
		[ "$(cut -f 3 moved | sort | uniq -c | xargs)" = '1 current 10 moved' ]
		[ -z "$(find $name/lib/mosaik ! -uid 900)" ]
	done
	for data in spools outbox; do as root@a mosaik node rekey /etc/mosaik/network.old --data ../alice/$data; done
	[ -z "$(find a/lib/alice ! -uid 1000)" ]
	enrol_hosts net.new
}

check_streams() {
	m produce events --replicated --data outbox </dev/null
	producers
	for stream in events spooled lines; do
		[ "$(m consume $stream --as readers -c 3 | xargs)" = '3 4 5' ]
		eventually has_backlog $stream 0
	done
	[ "$(m consume events --from begin -c 5 | xargs)" = '1 2 3 4 5' ]
}

# The users' certificate of "Add a host" is the one that root's commands have.
restore_backup() {
	install -m 600 vault.key b/lib/root
	root backup save -k vault.key all.backup
	stop_hosts
	rm -r {a,b,c}/lib/mosaik
	start_hosts
	create_map
	eventually all_vote
	root backup restore -k vault.key all.backup --all
	content | diff before -
	[ "$(m consume events --from begin -c 5 | xargs)" = '1 2 3 4 5' ]
}

@test "a new secret keeps every store, stream, consumer group, spool and fencing token, and root can restore a backup" {
	unshare --mount --net true 2>/dev/null && install_host a 1 || skip "needs root and namespaces"
	install_host b 2
	install_host c 3
	patience=$(scaled 60)
	mkfifo silence
	mosaik-key gen vault.key
	read_manual
	deploy
	fill
	content >before
	identities >ids
	last=$(token)
	stop_hosts
	rotate
	start_hosts
	content | diff before -
	eventually all_vote
	identities | diff ids -
	check_streams
	[ "$(token)" -gt "$last" ]
	eventually as alice@a mosaik status
	run ! grep -E 'another network|damaged' {a,b,c,spooled,lines}.err
	stop "$spooled"
	stop "$follower"
	restore_backup
}
