#!/usr/bin/env bats
# A stage whose target is in another network: --into-code-file and --into-network-file.
# tests/run: sanitized
load helper

setup() {
	setup_network
	unset MOSAIK_NETWORK
	umask 077
	mosaik-key network a.net
	mosaik-key network b.net
	WAIT=$(scaled 40)
}

# at SITE COMMAND...: the sites share no state or rendezvous, with each other or with the stage.
at() { MOSAIK_NETWORK_FILE=$PWD/$1.net MOSAIK_RUNTIME_DIR=$PWD/$1.run XDG_STATE_HOME=$PWD/$1.state "${@:2}"; }

# start_site SITE: a daemon at the address in SITE.address, with the stream `orders`.
start_site() {
	[ -e "$1.address" ] || free_address >"$1.address"
	at "$1" ready mosaik-bootstrap --pool --expect 1 --name "host-$1" --data "$1.data" -b "$(<"$1.address")" \
		>/dev/null 2>>"$1.err"
	at "$1" mosaik-stream create orders --keep all --if-absent -w "$WAIT"
}

publish() { seq "$@" | at a mosaik-produce --replicated orders -w "$WAIT"; }
has_mirrored() { at b mosaik-consume --from begin --to end orders -w "$WAIT" | cmp - <(seq "$1"); }
source_options() { echo "--network-file a.net -p $(<a.address) --as mirror --into orders orders"; }

# shellcheck disable=SC2046  # several words
stage() { mosaik-consume $(source_options) -W "$WAIT" "$@"; }

@test "a mirror copies each record once, although it and the target's daemon are killed" {
	start_site a
	start_site b
	local daemon=$pid
	at b mosaik-key code >b.code
	publish 1000
	# shellcheck disable=SC2046
	background mosaik-consume $(source_options) --into-code-file b.code -b "$(free_address)" 2>stage.err
	local mirror=$pid
	eventually has_mirrored 1000
	kill -KILL "$daemon"
	publish 1001 2000
	start_site b
	eventually has_mirrored 2000
	publish 2001 3000
	kill -KILL "$mirror"
	publish 3001 4000
	# shellcheck disable=SC2046
	background mosaik-consume $(source_options) --into-code-file b.code 2>stage.err
	eventually has_mirrored 4000
	kill "$pid"
	status_of "$pid"
	[[ $exit_status == @(0|143) ]]
}

@test "a second mirror with the same names is refused, if it writes into another network" {
	mosaik-key network c.net
	for site in a b c; do start_site $site; done
	at b mosaik-key code >b.code
	at c mosaik-key code >c.code
	publish 3
	# shellcheck disable=SC2046
	background mosaik-consume $(source_options) --into-code-file b.code
	eventually has_mirrored 3
	run -64 stage --into-code-file c.code
	[[ $output == *"writes into another network"* ]]
}

@test "a mirror whose source was restored from its target's backup names the offset that repeats nothing" {
	start_site a
	start_site b
	at b mosaik-key code >b.code
	publish 3
	stage --into-code-file b.code -c 3
	echo 4 | at b mosaik-produce --replicated orders
	at b mosaik-backup save b.mosaik orders
	at a mosaik-stream destroy orders --force
	at a mosaik-backup restore b.mosaik orders --create
	publish 5 6
	run -65 stage --into-code-file b.code
	[[ $output == *"'mosaik stream reset-mark orders mirror@orders 4'"* ]]
	at b mosaik-stream reset-mark orders mirror@orders 4
	stage --into-code-file b.code -c 2
	has_mirrored 6
}

@test "a mirror stops, continues and filters inside a compressed batch" {
	start_site a
	start_site b
	at b mosaik-key code >b.code
	seq -f %0100.0f 30000 >records
	at a mosaik-produce --replicated orders -w "$WAIT" <records
	stage --into-code-file b.code -c 12345
	stage --into-code-file b.code -c 17655
	at b mosaik-consume --from begin --to end orders -w "$WAIT" | cmp - records
	at a mosaik-stream create some --keep all -w "$WAIT"
	at a mosaik-consume --as some --into some --prefix "$(printf %096d 0)" -c 9999 -W "$WAIT" orders
	at a mosaik-consume --from begin --to end some -w "$WAIT" | cmp - <(head -9999 records)
}

@test "neither network, nor the command, learns of the other" {
	start_site a
	start_site b
	at b mosaik-key code >b.code
	mosaik-key gen key
	publish 3
	# shellcheck disable=SC2046
	background mosaik-consume $(source_options) --into-code-file b.code -i key -t tag-of-a \
		-- sh -c 'env >environment; cat' 2>stage.err
	eventually has_mirrored 3
	grep -x "MOSAIK_NETWORK_FILE=$PWD/a.net" environment
	at a mosaik-catalog peers -j >a.catalog
	at b mosaik-catalog peers -j >b.catalog
	at b mosaik-consume --from begin --to end -j orders >b.records
	grep -F host-a a.catalog
	grep -F host-b b.catalog
	run -1 grep -F -e host-b -e "$(<b.address)\"" a.catalog
	run -1 grep -F -e host-a -e tag-of-a -e "$(mosaik-key pub key)" b.catalog b.records
	# A daemon may rename a file during the search, so the status of grep says nothing.
	[ -z "$(grep -rlsF -D skip -e "$(<b.net)" -e "$(<b.code)" environment stage.err a.data "$MOSAIK_RUNTIME_DIR")" ]
	[ -z "$(grep -rlsF -D skip -e "$(<a.net)" stage.err b.data)" ]
}

# certify SITE: enforces certificates. The stage's files are in the directory `stage`, as `access join` writes them.
certify() {
	mosaik-access init "$1.ca" --network-file "$1.net" --enforce
	mosaik-access issue "$1.ca" server --allow all >"$1.net.host"
	start_site "$1"
	mkdir -p stage
	cp "$1.net" stage
	cp "$1.address" "stage/$1.net.peers"
}

grant() { mosaik-access issue "$1.ca" "stage-$2" --allow "$2:stream/orders" >"stage/$1.net.host"; } # SITE VERB

certified_stage() {
	mosaik-consume --network-file stage/a.net --as mirror --into orders --into-network-file stage/b.net -c 3 -W "$WAIT" orders
}

@test "with certificates, a stage needs work at the source and write at the target" {
	certify a
	certify b
	publish 3
	grant a read
	grant b write
	run -77 certified_stage
	[[ $output == *'lacks work:stream/orders'* ]]
	grant a work
	grant b read
	run -77 certified_stage
	[[ $output == *'lacks write:stream/orders'* ]]
	cp stage/a.net.host stage/b.net.host
	run -78 certified_stage
	[[ $output == *"'stage/b.net.host' is not for network 'stage/b.net'"* ]]
	grant b write
	mv stage/a.net.host own.host
	MOSAIK_HOST_FILE=own.host run -0 certified_stage
	has_mirrored 3
}

@test "a wrong file is refused without showing a secret, and so is a stream's mirror into itself" {
	start_site a
	at a mosaik-key code >a.code
	run -64 stage --into-code-file a.code
	run -64 stage --into-network-file a.net
	run -64 stage --into-code-file a.code --into-network-file b.net
	run -64 stage --into-code-file "$(<a.code)"
	[[ $output == *'takes a file'* && $output != *"$(<a.code)"* ]]
	run -78 stage --into-code-file missing
	run -78 stage --into-code-file b.net
	[[ $output == *'error[code]'* && $output != *"$(<b.net)"* ]]
	head -c 40 a.code >cut.code
	run -78 stage --into-code-file cut.code
	run -78 stage --into-network-file a.code
	[[ $output == *'contains a code'* ]]
}

@test "-c does not count the records that a mirror repeats for a target that has lost them" {
	start_site a
	start_site b
	kill "$pid" && status_of "$pid"
	cp -a b.data older
	start_site b
	local daemon=$pid
	at b mosaik-key code >b.code
	publish 1000
	# shellcheck disable=SC2046
	background mosaik-consume $(source_options) -W "$WAIT" --into-code-file b.code -c 1001 2>stage.err
	local mirror=$pid
	eventually has_mirrored 1000
	kill "$daemon" && status_of "$daemon"
	rm -r b.data && mv older b.data
	start_site b
	eventually has_mirrored 1000
	publish 1001 1002
	status_of "$mirror"
	[ "$exit_status" = 0 ]
	has_mirrored 1001
}
