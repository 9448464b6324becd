#!/usr/bin/env bats
# The network's name: from -n, from a file, from the environment.
load helper

@test "a network file says what -n would say, however an editor saved it" {
	local secret=6d6f7361696b6d6f7361696b6d6f7361696b6d6f7361696b6d6f7361696b0011 form
	unset MOSAIK_NETWORK
	umask 077
	for form in '%s' '%s\n' '%s\r\n' '\xef\xbb\xbf%s\r\n' '  %s \n\n'; do
		printf "$form" "$secret" >file
		echo hello | mosaik-produce -q -W "$(scaled 20)" --network-file file s &
		run -0 mosaik-consume -W "$(scaled 20)" -c 1 -n "$secret" s
		[ "$output" = hello ]
		wait $!
	done
}

@test "the end of a line that Windows wrote is no part of an id, and told of behind a word" {
	local id
	id=$(mosaik-key network)
	run -0 --separate-stderr mosaik-catalog -n "$id"$'\r' -o network me
	[ "$output$stderr" = "$id" ]
	MOSAIK_NETWORK="$id"$'\r' run -0 --separate-stderr mosaik-catalog -o network me
	[ "$output$stderr" = "$id" ]
	ready mosaik-bootstrap -q -b 127.0.0.1:0 --no-local >token
	run -0 mosaik-catalog --no-local -p "$(cat token)"$'\r' -o tags peers
	[ "$output" = bootstrap ]
	mosaik-key gen key >/dev/null
	mosaik-key ticket key "$(mosaik-key pub key)"$'\r'
	run -0 --separate-stderr mosaik-catalog -n $'word\r' -o addrs me
	[[ "$stderr" == *"warning: the name of this network ends with white space"* ]]
	run -0 --separate-stderr mosaik-produce --min-consumers 0 -m x -t $'tag\r' $'stream\r'
	[[ "$stderr" == *"the name of this tag ends"*"the name of this stream ends"* ]]
	[ "${#stderr_lines[@]}" = 2 ]
	run -69 mosaik-consume -w 100ms $'stream\r'
	[ "$(grep -c "ends with white space" <<<"$output")" = 1 ]
}

@test "what is said on the command line beats the environment; a file that is none ends with 78" {
	umask 077
	echo other >file
	export MOSAIK_NETWORK=one
	run -64 mosaik-consume -n one --network-file file s
	[[ "$output" == *"cannot be used together"* ]]
	run -78 mosaik-consume --network-file none s
	[[ "$output" == *"'none': No such file"* ]]
	: >empty
	run -78 mosaik-consume --network-file empty s
	[[ "$output" == *"it is empty"* ]]
	{ echo '# our network' && mosaik-key network; } >commented
	run -78 mosaik-consume --network-file commented s
	[[ "$output" == *"'commented': it has several lines, but must contain only the network secret"* ]]
	echo "\"$(mosaik-key network)\"" >quoted
	run -78 mosaik-consume --network-file quoted s
	[[ "$output" == *"'quoted': it contains other text, such as quotes, around the 64 digits"* ]]
	MOSAIK_NETWORK_FILE=none run -78 mosaik-consume -W 100ms s
	unset MOSAIK_NETWORK
	MOSAIK_NETWORK_FILE=none run -78 mosaik-consume -W 100ms s
}

@test "variables that give different secrets are refused, unless an option chooses" {
	mosaik-key network net
	export MOSAIK_NETWORK_FILE=net
	run -64 mosaik-catalog --no-local me
	[[ $output == *'MOSAIK_NETWORK and MOSAIK_NETWORK_FILE give different'*' -n '* && $output != *"$MOSAIK_NETWORK"* ]]
	MOSAIK_NETWORK='' MOSAIK_BOOTSTRAP_NETWORK=demo run -64 mosaik-bootstrap
	[[ $output == *'MOSAIK_BOOTSTRAP_NETWORK and MOSAIK_NETWORK_FILE'* ]]
	MOSAIK_NETWORK_FILE='' MOSAIK_NETWORK_ID=demo run -64 mosaik-catalog --no-local me
	[ "$(network_hash "$(<net)")" != "$(network_hash)" ]
	[ "$(mosaik-catalog --network-file net --no-local me | cut -f 2)" = net ]
	[ "$(MOSAIK_NETWORK=$(<net) mosaik-catalog --no-local me | cut -f 2)" = "$(network_hash "$(<net)")" ]
}

@test "mosaik-key network: a name that nobody guesses, in a file that only its owner reads" {
	umask 022
	mosaik-key network >net
	[[ "$(cat net)" =~ ^[0-9a-f]{64}$ ]]
	[ "$(stat -c '%a %s' net)" = "600 65" ]
	[ "$(mosaik-key network)" != "$(mosaik-key network -)" ]
	# the secret key of "gen" is a secret as well, and other programs refuse a key file that others can read
	mosaik-key gen >key
	mosaik-key pub key
	# a file that holds something belongs to whoever wrote it
	echo mine >notes
	mosaik-key network >>notes
	[ "$(stat -c %a notes)" = 644 ]
	[ "$(wc -l <notes)" = 2 ]
	run -0 mosaik-key network new/net
	[ "$output" = "" ]
	[ "$(stat -c '%a %s' new/net)" = "600 65" ]
	run -74 mosaik-key network new/net
	[[ "$output" == *"'new/net' exists"* ]]
	unset MOSAIK_NETWORK
	echo hello | mosaik-produce -W "$(scaled 20)" --network-file net s 2>produced.err &
	run -0 --separate-stderr mosaik-consume -W "$(scaled 20)" -c 1 --network-file net s
	[ "$output" = hello ]
	[ "$stderr" = "" ]
	wait $!
	chmod 644 net
	run -0 --separate-stderr mosaik-catalog id --network-file net network x
	[[ "$stderr" == *"all users of this host can read the network file 'net'"*"chmod o-r"* ]]
}

@test "a secret name stands in no process list, message, path or environment" {
	local secret=6d6f7361696b6d6f7361696b6d6f7361696b6d6f7361696b6d6f7361696b0011 short=6d6f736169 id
	unset MOSAIK_NETWORK
	umask 077
	echo "$secret" >net
	ready mosaik-produce -n "$secret" -q s <>"$(mkfifo silence; echo silence)"
	[[ "$(tr '\0' ' ' <"/proc/$pid/cmdline")" == "mosaik-produce -n xxxxxxxx"*" -q s"* ]]
	run -69 mosaik-catalog --no-local --network-file net -v peers
	[[ "$output" == *"'net'"* && "$output" != *"$short"* ]]
	run -69 mosaik-catalog --no-local -n "$secret" -v peers
	[[ "$output" == *"'$(network_hash "$secret")'"* && "$output" != *"$short"* ]]
	[[ $(ls run) != *"$secret"* ]]
	[ "$(ls run | wc -l)" = 1 ]
	# who asks what it is called is told what was said
	[ "$(mosaik-catalog -n "$secret" -o network me)" = "$secret" ]
	run -0 script -qec "mosaik-catalog -n $secret me" /dev/null
	[[ "${lines[1]}" == *"$(network_hash "$secret")"* && $output != *"$short"* ]]
	[ "$(mosaik-catalog --network-file net -o network me)" = net ]
	# what CMD calls joins the same network, from wherever it runs, and whatever else the environment says
	MOSAIK_NETWORK=other run -0 mosaik-catalog announce --network-file net -t hook -- \
		sh -c 'cd / && env && mosaik-catalog wait --stream s -W 20 && mosaik-catalog -o name streams'
	[ "${lines[-1]}" = s ]
	[[ "$output" == *"MOSAIK_NETWORK_FILE=$PWD/net"* && "$output" != *"MOSAIK_NETWORK="* && "$output" != *"$secret"* ]]
	# a name in the environment stays there: older scripts read it
	MOSAIK_NETWORK=$secret run -0 mosaik-catalog announce -t hook -- sh -c 'mosaik-catalog wait --stream s -W 20; mosaik-catalog -o name streams; echo "$MOSAIK_NETWORK"'
	[ "$output" = "s
$secret" ]
}

@test "a bootstrap node keeps the key that an earlier release left in a folder named by the network's id" {
	local old
	old=state/mosaik/$(mosaik-catalog id network "$MOSAIK_NETWORK")
	mosaik-key gen "$old/bootstrap.key" >id
	ready mosaik-bootstrap -b 127.0.0.1:0 >token
	[ "$(cut -d@ -f1 token)" = "$(cat id)" ]
	[ ! -e "$old" ]
	kill "$pid"
	status_of "$pid"
	ready mosaik-bootstrap -b 127.0.0.1:0 >token
	[ "$(cut -d@ -f1 token)" = "$(cat id)" ]
}

@test "who can be reached from elsewhere hears once that a word can be guessed" {
	mosaik-key network >net
	# An address of nobody (RFC 5737), and nobody dials it: each network has one node.
	export MOSAIK_ADVERTISE=192.0.2.7:6677 MOSAIK_NO_LOCAL=1
	mkfifo silence
	unset MOSAIK_NETWORK
	ready mosaik-bootstrap -b 127.0.0.1:0 --network-file net >/dev/null 2>digits.err
	ready mosaik-bootstrap -b 127.0.0.1:0 -n quiet -q >/dev/null 2>quiet.err
	ready mosaik-produce -n here s <>silence 2>loopback.err
	ready mosaik-bootstrap -b 127.0.0.1:0 -n word -i "$(mosaik-key gen key >id; echo key)" >/dev/null 2>word.err
	eventually grep -q "the secret of network '$(network_hash word)' can be guessed.*mosaik-key network FILE" word.err
	[ "$(grep -cv " notice: started " word.err)" = 1 ]
	# these have run for longer
	[ "$(grep -cv " notice: started " digits.err)" = 0 ]
	[ ! -s quiet.err ]
	[ ! -s loopback.err ]
}

@test "mosaik-bootstrap: --advertise takes a host's name, and a key from a text gets a warning" {
	ready mosaik-bootstrap -b 127.0.0.1:0 --advertise localhost:6677 -s "a text" >token 2>err
	[[ "$(cat token)" =~ ^[0-9a-f]{64}@localhost:6677$ ]]
	grep -q "a key derived from a seed text can be guessed" err
	[[ "$(tr '\0' ' ' <"/proc/$pid/cmdline")" != *"a text"* ]]
	listed() { mosaik-catalog -j peers | grep -qE '"addrs?":\[?"(127.0.0.1|\[::1\]):6677"'; }
	eventually listed
	run -64 mosaik-bootstrap -b 127.0.0.1:0 --advertise localhost
	[[ "$output" == *"--advertise: 'localhost' is not HOST:PORT"* ]]
}

@test "what a hint says to type names the same network" {
	local words
	unset MOSAIK_NETWORK
	mosaik-key network >net
	ready mosaik-bootstrap -q -b 127.0.0.1:0 --network-file net >/dev/null
	for words in "produce -w 100ms -m x s" "consume -w 100ms s" "map get m k" "group status g" "catalog explain stream s"; do
		read -r -a arguments <<<"$words"
		run "mosaik-${arguments[0]}" -v --network-file net "${arguments[@]:1}"
		[[ "$output" == *"mosaik-"*" --network-file net "* && "$output" != *" -n "* ]] || { echo "$words: $output"; false; }
		run "mosaik-${arguments[0]}" -v -n "$(cat net)" "${arguments[@]:1}"
		[[ "$output" == *"mosaik-"*" -n SECRET "* ]] || { echo "$words: $output"; false; }
		MOSAIK_NETWORK=$(cat net) run "mosaik-${arguments[0]}" -v "${arguments[@]:1}"
		[[ "$output" == *"mosaik-"*" -n \"\$MOSAIK_NETWORK\" "* ]] || { echo "$words: $output"; false; }
	done
}

@test "mosaik-bootstrap: an advertised name stays first, also when a peer is found later" {
	unshare -mn ip link set lo up 2>/dev/null || skip "needs root, unshare and ip"
	echo "127.0.0.1 localhost" >hosts
	mkfifo asleep up
	background unshare -mn sh -c 'mount --bind hosts /etc/hosts && ip link set lo up && ip addr add 10.1.0.1/24 dev lo &&
		ip addr add 10.2.0.1/24 dev lo && echo >up && exec cat' <>asleep
	local host=$pid
	read -r -t "$(scaled 10)" <>up
	unset MOSAIK_BIND
	export MOSAIK_NO_LOCAL=1
	on() { exec nsenter -t "$host" -m -n --root --wd="$PWD" "$@"; }
	peers() { (on mosaik-catalog -j -p 127.0.0.1:7000 peers); }
	ready on mosaik-bootstrap -q -b 10.2.0.1:7001 >other
	ready on mosaik-bootstrap -b '*:7000' -s late --advertise localhost:6677 -p late:7001 >token 2>err
	eventually grep -q "cannot resolve the host of peer 'late:7001'" err
	echo "10.2.0.1 late" >>hosts
	both() { [ "$(peers | wc -l)" = 2 ]; }
	eventually both
	peers | grep -q '"addr":"\(127.0.0.1\|\[::1\]\):6677"'
}
