#!/usr/bin/env bats
# mosaik-access invite and join.
# tests/run: main
# tests/run: sanitized
load helper

setup() {
	setup_network
	unset MOSAIK_NETWORK
	mosaik-key network >net
	mosaik-access init ca --network-file net --enforce
	mkdir guest
}

# invite [OPTION...]: the invitation is in the file of that name when this returns.
invite() {
	rm -f invitation
	background mosaik-access invite ca laptop --allow write:map/conf --network-file net "$@" >invitation 2>invite.err
	inviter=$pid
	eventually test -s invitation
}

# on_guest COMMAND...: another host shares no state or rendezvous with this one.
on_guest() { MOSAIK_RUNTIME_DIR=$PWD/guest/run XDG_STATE_HOME=$PWD/guest/state "$@"; }

@test "a new host joins an enforcing network with one command on each side, and then needs no -p" {
	mosaik-access issue ca server --allow all >net.host
	echo 'serve map conf --expect 1' >conf
	ready mosaik-bootstrap --config conf --data data --network-file net -b "$(free_address)" >/dev/null 2>daemon.err
	invite
	MOSAIK_NETWORK_FILE=guest/net run -0 on_guest mosaik-access join guest/net <invitation
	[[ $output == *"joined as 'laptop', serial 2"* ]]
	status_of "$inviter"
	[ "$exit_status" = 0 ]
	grep -F "$(grep -oE '[0-9a-f]{64}' <<<"$output")" invite.err
	[ "$(cd guest && stat -c '%n %a' net* | xargs)" = "net 600 net.host 600 net.peers 600" ]
	cmp net guest/net
	run -0 on_guest mosaik-map put conf a 1 --network-file guest/net -w "$(scaled 20)"
	cp -p guest/net bare
	cp -p guest/net.peers bare.peers
	MOSAIK_RUNTIME_DIR=$PWD/bare.run XDG_STATE_HOME=$PWD/bare.state run -77 mosaik-group lock g --network-file bare -- true
	printf '\xef\xbb\xbf# edited\r\n%s # the server\r\n' "$(cat guest/net.peers)" >edited
	chmod 644 edited
	mv edited guest/net.peers
	[ "$(on_guest mosaik-map get conf a --network-file guest/net)" = 1 ]
	mv guest/net.host guest/moved
	[ "$(MOSAIK_HOST_FILE=guest/moved on_guest mosaik-map get conf a --network-file guest/net)" = 1 ]
	mv guest/moved guest/net.host
	run -69 on_guest mosaik-map get conf a --network-file guest/net -p "$(free_address)" -W 1
	run -69 mosaik-access join again <invitation
	[[ $output == *"used or expired"* ]]
	run ! compgen -G 'again*'
}

@test "--users grants a second certificate with the same name and its own key, also in a repeated join" {
	run -64 mosaik-access invite ca laptop --allow all --users nonsense --network-file net
	[[ $output == *"--users 'nonsense'"* ]]
	invite --users read:map/conf
	run -64 mosaik-access join --service guest/net <invitation
	echo old >guest/net.users.host
	run -78 mosaik-access join guest/net <invitation
	[ "$(cat guest/net*)" = old ]
	rm guest/net.users.host
	mkdir guest/net.host.joining.tmp
	run -74 mosaik-access join guest/net <invitation
	[ -s guest/net.users.host ]
	rmdir guest/net.host.joining.tmp
	mosaik-access join guest/net <invitation
	grep 'of laptop, serial 2' guest/net.users.host
	[ "$(grep ^key guest/net.host)" != "$(grep ^key guest/net.users.host)" ]
	run -69 --separate-stderr mosaik-access hosts ca --network-file net -o name,permissions
	[ "$(xargs <<<"$output")" = 'laptop write:map/conf laptop read:map/conf' ]
}

@test "of simultaneous joins, exactly one succeeds" {
	invite
	local joiners=() winners=0
	for n in 1 2 3 4; do
		background mosaik-access join "guest/$n" <invitation 2>"$n.err"
		joiners+=("$pid")
	done
	for joiner in "${joiners[@]}"; do
		status_of "$joiner"
		[[ $exit_status =~ ^(0|69|77)$ ]]
		[ "$exit_status" != 0 ] || winners=$((winners + 1))
	done
	[ "$winners" = 1 ]
	[ "$(compgen -G 'guest/*.host' | wc -l)" = 1 ]
	[ "$(grep -c 'issued serial' invite.err)" = 1 ]
}

@test "a join that could not store its files can be repeated, and nobody else can" {
	invite -p db.example.org:6677 -p 'exec:ssh db'
	mkdir guest/net.peers
	run -74 mosaik-access join guest/net <invitation
	[ ! -e guest/net.host ]
	run -77 mosaik-access join thief <invitation
	run ! compgen -G 'thief*'
	rmdir guest/net.peers
	run -0 mosaik-access join guest/net <invitation
	[[ $output == *"serial 1,"* ]]
	[ "$(tail -n +2 guest/net.peers)" = db.example.org:6677 ]
	[ ! -e guest/net.joining ]
}

@test "mistakes do not use up the invitation or overwrite a file" {
	invite
	sed 's/invitation-../invitation-/' invitation >mistyped
	run -65 mosaik-access join guest/net <mistyped
	run -65 mosaik-access join guest/net </dev/null
	run -64 mosaik-access join guest/net "$(cat invitation)"
	[[ $output != *"$(cut -c 30-50 invitation)"* ]]
	run -64 mosaik-access join "$(cat invitation)"
	run -74 mosaik-access join net/file <invitation
	mosaik-key network >guest/net
	cp guest/net before
	run -78 mosaik-access join guest/net <invitation
	cmp before guest/net
	cp net guest/net
	touch guest/net.host
	run -78 mosaik-access join guest/net <invitation
	rm guest/net.host
	run -0 mosaik-access join guest/net <invitation
}

@test "an invitation expires, and its secret opens nothing else" {
	address=$(free_address)
	invite -b "$address" -W 1ms
	status_of "$inviter"
	[ "$exit_status" = 124 ]
	mv invitation expired
	run -69 mosaik-access join guest/net <expired
	invite -b "$address"
	run -69 mosaik-access join guest/net <expired
	secret=$(cut -c 19-110 invitation | basenc --base64url -d | od -An -v -tx1 -N32 | tr -d ' \n')
	run ! mosaik-catalog peers -n "$secret" -p "$address" -W 1
	run -0 mosaik-access join guest/net <invitation
}

@test "revoking a name cancels its pending invitation, but not a later one" {
	mosaik-access issue ca laptop --allow all >old.host
	invite
	run -69 mosaik-access revoke ca laptop --network-file net --no-local
	run -69 mosaik-access join guest/net -W "$(scaled 1)" <invitation
	status_of "$inviter"
	[ "$exit_status" = 77 ]
	grep -q 'revoked while this invitation waited' invite.err
	invite
	run -0 mosaik-access join guest/net <invitation
	[[ $output == *"serial 2,"* ]]
}
