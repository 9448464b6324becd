#!/usr/bin/env bats
# Rules that run a validator (cmd:PATH), and raw tickets.
# shellcheck disable=SC2154  # bats sets $stderr
load helper

# A ticket is "PEER ACTION EXPIRY NONCE". The validator logs its runs, and `wait` blocks until the file `go` exists.
setup() {
	setup_network
	mkfifo never
	cat >check <<'END'
#!/bin/bash
read -r peer action expiry nonce
echo "$PPID $MOSAIK_TICKET_PEER $action $nonce" >>runs
[ "$peer" = "$MOSAIK_TICKET_PEER" ] || { echo "another peer"; exit 1; }
case $action in
hang) echo $$ >>hung; read -r -t 60 <>never ;;    # poll: simulates a hung validator
wait) for _ in {1..200}; do [ -e go ] || read -r -t 0.02 <>never; done ;;    # poll
crash) echo "$expiry"; kill -SEGV $$ ;;
garbage) echo "valid until $expiry"; exit 0 ;;
flood) exec yes "$expiry" ;;
flaky) [ -e go ] || exit 75 ;;
spy) tr '\0' '\n' </proc/$$/environ >environment; ls -l /proc/$$/fd/ >descriptors ;;
esac
echo "$expiry"
END
	chmod +x check
	rule=cmd:./check,id=badge
}

# issue NAME [ACTION [SECONDS]]: replaces NAME.raw, and creates NAME.key if necessary
issue() {
	[ -f "$1.key" ] || mosaik-key gen "$1.key" >/dev/null
	echo "$(mosaik-key pub "$1.key") ${2:-accept} $(($(date +%s) + ${3:-600})) $RANDOM" >"$1.new"
	mv "$1.new" "$1.raw"
}

# as NAME COMMAND...
as() { "${@:2}" -i "$1.key" --raw-ticket "$1.raw"; }
has_runs() { [ "$(grep -c "$2" runs)" -ge "$1" ]; }

serve() {
	issue "$1"
	background mosaik-map serve m --lan -i "$1.key" --raw-ticket "$1.raw" --require-ticket "$rule" "${@:2}" 2>"$1.err"
}

@test "a validator decides who uses a store, and runs once for each peer and ticket" {
	serve a --expect 2
	serve b --expect 2
	issue c
	as c mosaik-map put m k v --require-ticket "$rule" -w "$(scaled 20)" -W "$(scaled 20)"
	for _ in 1 2 3; do [ "$(as c mosaik-map get m k)" = v ]; done
	[ -z "$(sort runs | uniq -d)" ]
	issue thief && cp c.raw thief.raw
	run -77 as thief mosaik-map get m k
	[[ $output == *"under rule 'badge'"*"was rejected by the validator"* ]]
	eventually grep -q 'rejected rule="badge".*reason="another peer"' a.err b.err
	run -77 mosaik-map get m k
	issue c accept -5
	run -77 as c mosaik-map get m k
	[[ $output == *"has expired"* ]]
}

@test "a member whose own ticket fails does not end the wait for a slow validator" {
	issue a
	ready mosaik-bootstrap -b 127.0.0.1:0 -i a.key --raw-ticket a.raw --data data \
		--serve "map m --lan --require-ticket $rule" >address
	issue c
	as c mosaik-map put m k v -w "$(scaled 20)" -W "$(scaled 20)"
	issue b accept -5
	background mosaik-map serve m --lan -i b.key --raw-ticket b.raw --require-ticket "$rule" 2>b.err
	eventually grep -q ticket-refused b.err
	eventually sh -c 'mosaik-status | grep "has expired"'
	issue c wait
	background as c mosaik-map get m k --no-local -p "$(head -n 1 address)" >value 2>c.err
	eventually has_runs 2 wait
	touch go
	status_of "$pid"
	[ "$(cat value)" = v ]
}

@test "four tickets of the largest size reach the validator, locally and over QUIC" {
	for name in a c; do
		issue $name
		for n in 1 2 3 4; do { cat $name.raw && yes $n; } | head -c 8192 >$name.$n; done
	done
	MOSAIK_RAW_TICKET="a.1 a.2 a.3 a.4" ready mosaik-bootstrap -b 127.0.0.1:0 -i a.key --data data \
		--serve "map m --lan --require-ticket $rule" >address
	export MOSAIK_RAW_TICKET="c.1 c.2 c.3 c.4"
	mosaik-map put m k v -i c.key --require-ticket "$rule" -w "$(scaled 20)" -W "$(scaled 20)"
	[ "$(mosaik-map get m k -i c.key --require-ticket "$rule" --no-local -p "$(head -n 1 address)")" = v ]
}

@test "a validator that hangs, crashes or prints garbage admits no peer and delays no heartbeat" {
	serve a --expect 2 -v
	leader=$pid
	serve b --expect 2 -v
	issue c
	as c mosaik-map put m k v -w "$(scaled 20)" -W "$(scaled 20)"
	term=$(as c mosaik-map status m -j | jq -e .term)
	for action in crash garbage; do
		issue "$action" "$action"
		run -77 as "$action" mosaik-map get m k
		[[ $output == *"could not be validated"* ]]
	done
	clients=()
	for n in 1 2 3 4 5 6 7 8 9; do
		issue "h$n" "$([ "$n" = 1 ] && echo flood || echo hang)"
		background as "h$n" mosaik-map get m k -W 3 >>leaked 2>/dev/null
		clients+=("$pid")
	done
	for _ in {1..2000}; do
		! grep -q 'no result within 5 s' a.err b.err || break
		[ "$(pgrep -c -P "$leader")" -le 4 ]
		as c mosaik-map put m k v
		read -r -t 0.2 <>never || true    # poll
	done
	grep -q 'no result within 5 s' a.err b.err
	for client in "${clients[@]}"; do
		status_of "$client"
		[ "$exit_status" != 0 ]
	done
	[ ! -s leaked ]
	[ "$(as c mosaik-map status m -j | jq .term)" = "$term" ]
}

@test "a validator inherits no secret, and a failure is retried" {
	mosaik-key network net
	mosaik-key gen store.key >/dev/null
	secret=$(cat net)
	export MOSAIK_NETWORK=$secret MY_COPY=$secret MOSAIK_GROUP_KEY=$PWD/store.key
	serve a 7<store.key
	issue c spy
	as c mosaik-map put m k v -w "$(scaled 20)" -W "$(scaled 20)"
	run -1 grep -e "$secret" -e store.key -e socket: environment descriptors
	[ "$(grep -c '^MOSAIK_' environment)" = 2 ]
	grep -Eqx 'MOSAIK_TICKET_NETWORK=[0-9a-f]{64}' environment
	issue c flaky
	[ "$(as c mosaik-map get m k)" = v ] # its previous ticket is still valid
	issue new flaky
	run -77 as new mosaik-map get m k
	touch go
	eventually as new mosaik-map get m k
}

@test "both ends of a stream wait for the validator, and a renewal interrupts nothing" {
	issue p && issue c
	mkfifo feed && exec 8<>feed
	ready mosaik-produce s -i p.key --raw-ticket p.raw --require-ticket "$rule" <feed 2>p.err
	ready mosaik-consume s -i c.key --raw-ticket c.raw --require-ticket "$rule" >out 2>c.err
	echo one >&8
	eventually grep -q one out
	issue p wait && issue c wait
	eventually has_runs 2 wait
	echo two >&8
	eventually grep -q two out
	touch go
	echo three >&8
	eventually grep -q three out
	[ ! -s p.err ]
	[ ! -s c.err ]
	issue thief && cp c.raw thief.raw
	run -77 as thief mosaik-consume s -w "$(scaled 2)"
	[[ $output == *"was rejected by the validator"* && $output != *three* ]]
}

@test "a consumer that gives up during a validation names that cause" {
	issue p hang && issue c hang
	mkfifo feed && exec 8<>feed
	ready mosaik-produce s -i p.key --raw-ticket p.raw --require-ticket "$rule" <feed 2>p.err
	producer=$pid
	run -69 as c mosaik-consume s -w 1
	[[ $output == *"may still be validating this consumer's ticket"* ]]
	run -69 as c mosaik-consume s -w 1 --require-ticket "$rule"
	[[ $output == *"its ticket is still being validated"* ]]
	kill "$producer" && status_of "$producer"
}

@test "a pending result does not extend a consumer's expiry" {
	mkfifo feed && exec 8<>feed
	ready mosaik-produce s --require-ticket "$rule" <feed 2>p.err
	issue c accept 4
	ready mosaik-consume s -i c.key --raw-ticket c.raw >out 2>c.err
	echo one >&8
	eventually grep -q one out
	issue c hang
	eventually grep -q 'no longer accepted' p.err
	[[ $(grep -m 1 -e 'no longer accepted' -e 'no result within' p.err) == *"no longer accepted"* ]]
}

@test "mistakes in a rule or a raw ticket are reported at the start" {
	run -64 mosaik-consume s --require-ticket cmd:./check
	run -64 mosaik-consume s --require-ticket "$rule,aud=x"
	run -78 mosaik-consume s --require-ticket cmd:check,id=x
	[[ $output == *"write cmd:./check"* ]]
	chmod -x check
	run -78 mosaik-map get m k --require-ticket "$rule"
	[[ $output == *"error[validator]"*"Permission denied"* ]]
	: >empty
	run -78 mosaik-consume s --raw-ticket empty
	head -c 8193 /dev/zero >large
	run -78 mosaik-consume s --raw-ticket large
	[[ $output == *"at most 8192 bytes"* ]]
}
