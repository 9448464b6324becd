#!/usr/bin/env bats
# Tickets and issuer keys of a protected store are replaced without an interruption.
# shellcheck disable=SC2154  # bats and tickets.bash set variables
load helper
load tickets

@test "renewals cause no election and no gap in a watch, and an expiry ends the watch" {
	three_members
	term=$(field term)
	issue watcher issuer --expires "$(scaled 10)s"
	ready mosaik-map watch prices -j -i watcher.key --ticket watcher.jwt --require-ticket "$rule" >events 2>watch.err
	watcher=$pid
	start_writer
	for _ in {1..6}; do
		for name in a b c watcher; do issue "$name" issuer --expires "$(scaled 10)s"; done
		eventually is_after $(($(date +%s) + $(scaled 2)))
	done
	for name in a b c watcher; do issue "$name"; done
	stop_writer
	eventually grep -q "\"$(tail -n 1 writes | cut -d' ' -f1)\"" events
	issue watcher issuer --expires 1s
	status_of "$watcher"
	[ "$exit_status" = 77 ]
	grep -q "the client's ticket has expired" watch.err
	[ "$(field term)" = "$term" ]
	run -1 grep -v ' 0$' writes
	[ "$(jq -r .key events)" = "$(cut -d' ' -f1 writes)" ]
}

@test "an issuer's key is rotated under load, and removing it closes the links that depend on it" {
	echo "$issuer" >issuers
	rule=keys:issuers,id=office,aud=prices
	three_members -v
	id=$(mosaik-catalog id map prices)
	issue watcher
	ready mosaik-map watch prices -i watcher.key --ticket watcher.jwt >/dev/null 2>watch.err
	watcher=$pid
	printf '%s\n' "$issuer" "$other" >both
	rule=keys:both,id=office,aud=prices # a command that starts cannot fall back to earlier keys
	start_writer
	logged() { for name in a b c; do [ "$(grep -c "$1" "$name.err")" -ge "$2" ] || return 1; done; }

	printf '%s\r\n%s' "$other" "${issuer:0:30}" >issuers
	eventually logged 'unusable keys="issuers" line=2' 1
	printf '\xef\xbb\xbf# keys\r\n%s\r\n%s  # new' "$issuer" "$other" >issuers
	eventually logged 'read keys=' 1
	for name in a b c client; do issue "$name" other; done
	eventually logged 'read file=' 1
	kill -0 "$watcher"
	echo "$other" >issuers.new && mv issuers.new issuers
	status_of "$watcher"
	[ "$exit_status" = 77 ]
	grep -q "under rule 'office'.* is not signed by the issuer's key" watch.err
	stop_writer
	run -1 grep -v ' 0$' writes
	[ "$(mosaik-catalog id map prices)" = "$id" ]
	eventually has_voters "good 3"
}

@test "a ticket file that is half written or briefly missing interrupts nothing" {
	member a -v
	first_write
	ticket=$(cat a.jwt)
	printf %s "${ticket:0:${#ticket}-6}" >a.jwt
	eventually grep -q 'unusable file="a.jwt"' a.err
	rm a.jwt
	issue a
	eventually grep -q 'read file="a.jwt"' a.err
	[ "$(map get eth)" = 17 ]
	run -1 grep ticket-refused a.err
}

@test "a replica presents its previous ticket until the renewal is valid" {
	mosaik-key gen a.key >/dev/null
	PATH=$(dirname "$MOSAIK_BIN")/tests/net:$PATH
	point=$(hostile_tickets new secret.pem public.pem)
	sign() { hostile_tickets es256 secret.pem "{\"sub\":\"$(mosaik-key pub "$1.key")\",\"nbf\":$2,\"exp\":4000000000}"; }
	rule=$point
	sign a 0 >a.jwt && sign client 0 >client.jwt
	member a -v
	first_write
	sign a 3000000000 >a.new && mv a.new a.jwt
	eventually grep -q 'read file="a.jwt"' a.err
	[ "$(map get eth)" = 17 ]
}
