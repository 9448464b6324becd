#!/usr/bin/env bats
# mosaik-backup save and list.
# tests/run: main
# tests/run: sanitized
load ../helper
load ../collections

# fill STORE: about 3 MB, which is several parts of a backup
fill() { seq -f $'%0100g\t0' 30000 | mosaik-map load "$1"; }

@test "save writes every kind with its types and capacity, and list reads them back" {
	replicas map conf a -- -T str:u64
	replicas set conf b
	replicas vec list c
	replicas cell flag d
	replicas once first e
	replicas pqueue jobs f -- --capacity 5
	mosaik-map put conf a 1
	mosaik-map put conf b 2 --ttl 1h
	printf '\0\377' | mosaik-cell set flag -
	mosaik-pqueue push jobs 1 job x
	umask 0
	began=$(date +%s)
	mosaik-backup save all
	[ "$(stat -c %a all)" = 600 ]
	mosaik-backup list all -o name,kind,types,capacity,entries | tr '\t' ' ' >listed
	diff listed - <<-END
		conf map str:u64 0 2
		conf set bytes 0 0
		first once bytes 0 0
		flag cell bytes 0 1
		jobs pqueue u64:bytes:bytes 5 1
		list vec bytes 0 0
	END
	[ "$(mosaik-backup save - jobs flag | mosaik-backup list - -j | jq -r .name | xargs)" = "flag jobs" ]
	(umask 022 && mosaik-backup save - flag >redirected)
	[ "$(stat -c %a redirected)" = 600 ]
	rm redirected
	saved=$(date -d "$(mosaik-backup list all -o saved | head -1)" +%s)
	[ "$saved" -ge "$began" ]
	[ "$saved" -le "$(date +%s)" ]
}

@test "save tries each key, names the stores that it leaves out, and then keeps the old file" {
	for key in one two; do mosaik-key gen $key.key >/dev/null; done
	MOSAIK_GROUP_KEY=one.key replicas map first a
	MOSAIK_GROUP_KEY=two.key replicas map second b
	replicas map open c
	run -0 mosaik-backup save all -k two.key -k one.key
	[ -z "$output" ]
	[ "$(mosaik-backup list all -o name | xargs)" = "first open second" ]
	run -77 mosaik-backup save some -k two.key
	[[ $output == *"map 'first' is not in the backup"* ]]
	[ "$(mosaik-backup list some -o name | xargs)" = "open second" ]
	cp all before
	run -69 mosaik-backup save all open first absent
	[[ $output == *"'absent'"* && $output == *"error[partial]"*"'all.partial'"* ]]
	[ "$(mosaik-backup list all.partial -o name)" = open ]
	cp two.key 'a, b.key'
	MOSAIK_GROUP_KEY='a, b.key' run -77 mosaik-backup save all
	[ "$(mosaik-backup list all.partial -o name | xargs)" = "open second" ]
	run -77 mosaik-backup save all first
	run -69 mosaik-backup save all absent
	cmp all before
	mosaik-backup save all -k two.key -k one.key
	[ ! -e all.partial ]
	cp all one.partial
	run -0 mosaik-backup save one open
	[[ $output == *"'one.partial' is kept"* ]]
	cmp all one.partial
	run -69 mosaik-backup save long "map:$(printf %0125d 7)"
}

@test "save replaces no other file, notices a forgotten FILE, and takes KIND:NAME" {
	replicas map conf a
	replicas map users b
	run -64 mosaik-backup save conf users
	[ ! -e conf ]
	mosaik-backup save ./conf map:users
	[ "$(mosaik-backup list conf -o name)" = users ]
	cp a.key before
	run -64 mosaik-backup save a.key conf
	[[ $output == *"error[exists]"* ]]
	cmp a.key before
	: >empty
	mosaik-backup save empty conf
	cp a.key empty.partial
	run -64 mosaik-backup save empty map:conf set:conf
	[[ $output == *"'set:conf'"* ]]
	cmp empty.partial before
	[[ $(mosaik-backup save -h) == *Example:* && $(mosaik-backup list -h) != *--peer* ]]
}

@test "list refuses a truncated, damaged or foreign file, and reads the stored sample" {
	for sample in "$BATS_TEST_DIRNAME"/../../stores/backup-{1,2}.mosaik; do
		[ "$(mosaik-backup list "$sample" -o kind,entries | xargs)" = "cell 1 map 3 once 1 pqueue 4 set 1 vec 2" ]
	done
	head -c -1 "$sample" >short
	sed 's/hello/jello/' "$sample" >changed
	for file in short changed; do
		run -65 mosaik-backup list $file
		[[ $output == *"error[damaged]"*"'$file'"* ]]
	done
	sed '1s/backup 1/backup 3/' "$sample" >newer
	run -65 mosaik-backup list newer
	[[ $output == *"error[newer-format]"* ]]
	run -65 mosaik-backup list /dev/zero
	[[ $output == *"error[not-a-backup]"* ]]
	run -74 mosaik-backup list absent
}

@test "an output that fails is reported, and leaves the old file and no other" {
	replicas map m a
	fill m
	mkdir to
	echo mosaik backup 1 >to/file
	run -74 bash -c 'ulimit -f 1000; exec mosaik-backup save to/file'
	[[ $output == *"cannot write 'to/file'"* ]]
	[ "$(ls -A to)" = file ] && holds to/file "mosaik backup 1"
	run -74 mosaik-backup save /dev/full
	[ -c /dev/full ]
	run -74 mosaik-backup save to
	run -74 mosaik-backup save absent/file
	run -141 bash -c 'set -o pipefail; mosaik-backup save - | true'
	ln -s to/file link
	mosaik-backup save link
	[ -L link ] && [ "$(mosaik-backup list to/file -o entries)" = 30000 ]
}

@test "a backup has one version while writes go on, and the largest entry fits" {
	replicas map m a
	fill m
	head -c 1048511 /dev/zero | mosaik-map put m z -
	version=$(mosaik-map put m a 1 --print-version)
	mosaik-backup save - | { dd bs=1 count=100 status=none && mosaik-map clear m >/dev/null && cat; } >saved
	[ "$(mosaik-backup list saved -o entries,version)" = "30002	$version" ]
}

@test "save begins again at another replica if its own fails" {
	replicas map m a b c -- -i %NAME.key
	eventually replicas_vote a b c
	fill m
	mkfifo pipe
	# A client prefers the replica that sent it the catalog.
	address=$(cat "$MOSAIK_RUNTIME_DIR"/*/"$(mosaik-key pub a.key)")
	background sh -c 'exec "$@" >pipe' - mosaik-backup save - --no-local -p "$address" -W "$(scaled 60)"
	saver=$pid
	{
		dd bs=1 count=100 status=none
		kill "$pid_a"
		status_of "$pid_a"
		mosaik-map put m later 1 -w "$(scaled 20)"
		cat
	} <pipe >saved
	status_of "$saver"
	[ "$exit_status" = 0 ]
	[ "$(mosaik-backup list saved -o entries)" = 30001 ]
}

@test "save keeps a backup whose store has since vanished or begun again, until it is forced" {
	replicas map conf a
	replicas set users b
	mosaik-map put conf key precious
	mosaik-backup save all
	mosaik-backup save all
	cp all before
	run -65 mosaik-backup save all conf
	[[ $output == *"set 'users' is in 'all', but is missing"*--force*"'all.partial'"* ]]
	kill "$pid_a"
	status_of "$pid_a"
	replicas map conf c
	for value in 1 2 3; do mosaik-map put conf other $value; done
	run -65 mosaik-backup save all conf users
	[[ $output == *"map 'conf' is in 'all', but now has another history"* && $output != *"'users'"* ]]
	run -69 mosaik-backup save --force all conf absent
	cmp all before
	mosaik-backup save --force all
	mosaik-backup save all
	[ "$(mosaik-backup list all -o version | xargs)" = "3 0" ]
	head -c -1 before >all
	run -0 mosaik-backup save all
	[[ $output == *damaged* ]]
	mosaik-backup list all
}

@test "save fails if a daemon is configured for a store that no node serves" {
	background mosaik-bootstrap -q --data data --serve 'map conf' --serve 'pqueue jobs'
	mosaik-pqueue push jobs 1 key value -w "$(scaled 20)"
	kill "$pid"
	status_of "$pid"
	background mosaik-bootstrap -q --data data --serve 'map conf' --serve 'pqueue jobs --capacity 5' 2>daemon.err
	mosaik-map put conf key value -w "$(scaled 20)"
	eventually grep -q 'error.options' daemon.err
	run -69 mosaik-backup save all
	[[ $output == *"error[not-served]"*"pqueue 'jobs'"* ]]
	mosaik-backup save all conf
}
