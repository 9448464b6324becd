#!/usr/bin/env bats
# What members and clients of a protected store do when their tickets expire.
# shellcheck disable=SC2154  # bats and tickets.bash set variables
load helper
load tickets

@test "a daemon that restarts with an expired ticket reports it, and serves again after the renewal" {
	issue a
	printf '%s\n' "data $PWD/data" "identity $PWD/a.key" "ticket $PWD/a.jwt" "serve map prices --lan --require-ticket $rule" >conf
	ready mosaik-bootstrap -b 127.0.0.1:0 --config conf >/dev/null 2>a.err
	first_write
	stop "$pid"
	issue a issuer --expires 1s
	eventually is_after $(($(date +%s) + 1))
	ready mosaik-bootstrap -b 127.0.0.1:0 --config conf >/dev/null 2>a.err
	daemon=$pid
	eventually grep -q "error.ticket-refused.: map 'prices' is not served until .* ticket has expired" a.err
	refused "the member's own ticket has expired" mosaik-map get prices eth -L "${client[@]}"
	run mosaik-status
	[ "$status" != 0 ]
	[[ $output == *no-quorum*"map 'prices' is not served: this node's ticket has expired"* && $output == *"renew the tickets"* ]]
	issue a
	[ "$(map get eth -w "$(scaled 20)")" = 17 ]
	eventually mosaik-status
	# A reload with a broken rule is rejected, and the store is still served.
	echo "serve set tags --require-ticket keys:$PWD/absent,id=x" >>conf
	kill -HUP "$daemon"
	eventually grep -q "key list '$PWD/absent'" a.err
	[ "$(map get eth)" = 17 ]
}

@test "when the leader's ticket expires under load, no acknowledged write is lost, and status names the cause" {
	three_members
	start_writer
	leader=$(map members -j | jq -r 'select(.role == "leader") | .host')
	issue "$leader" issuer --expires 2s
	eventually status_says "$leader .*this node's ticket has expired"
	eventually has_voters "weak 3"
	run -1 status_says 'node remove\|doctor'
	status_says "give that node a valid ticket"
	map put after 1 -w "$(scaled 20)"
	issue "$leader"
	eventually has_voters "good 3"
	stop_writer
	map keys >keys
	run -1 grep -vxFf keys <(awk '$2 == 0 { print $1 }' writes)
	run -1 grep -xFf keys <(awk '$2 != 0 && $2 != 124 { print $1 }' writes)
	eventually mosaik-status
}

@test "at an expiry, work stops its job, take cannot acknowledge, and put --while lets its command run" {
	issue a
	ready mosaik-bootstrap -b 127.0.0.1:0 -v -i a.key --ticket a.jwt --data data >/dev/null 2>a.err \
		--serve "map prices --lan --require-ticket $rule" --serve "pqueue jobs --lan --require-ticket $rule"
	first_write
	for job in 1 2 3; do mosaik-pqueue push jobs "$job" "$job" x "${client[@]}" -w "$(scaled 20)"; done
	mkfifo holder.stop worker.stop taker.stop renewer.stop
	declare -A process
	start() { # NAME COMMAND...
		issue "$1"
		background "${@:2}" -i "$1.key" --ticket "$1.jwt" -- sh -c "echo \$\$ >$1.pid; exec cat $1.stop" 2>"$1.err"
		process[$1]=$pid
	}
	start holder mosaik-map put prices here 1 --while
	start worker mosaik-pqueue work jobs
	start taker mosaik-pqueue take jobs
	start renewer mosaik-pqueue take jobs -w "$(scaled 20)"
	for name in "${!process[@]}"; do eventually test -s "$name.pid"; done
	for name in "${!process[@]}"; do issue "$name" issuer --expires 1s; done
	for name in "${!process[@]}"; do
		eventually grep -q "peer=$(mosaik-key pub "$name.key" | cut -c 1-10) .*has expired" a.err
	done
	issue renewer
	for name in holder taker renewer; do
		kill -0 "$(cat "$name.pid")"
		: >"$name.stop"
	done
	for name in holder taker worker; do
		status_of "${process[$name]}"
		grep -q "the client's ticket has expired" "$name.err"
		# A lease renewal may have been in flight.
		[ "$exit_status" = 77 ] || { [ "$exit_status" = 124 ] && grep -q indeterminate "$name.err"; }
	done
	run ! kill -0 "$(cat worker.pid)"
	status_of "${process[renewer]}"
	[ "$exit_status" = 0 ]
	[ "$(mosaik-pqueue dump jobs "${client[@]}" | wc -l)" = 2 ]
}

@test "a write that is in flight at the expiry has an unknown outcome" {
	issue a
	background mosaik-group join log --lan -v -i a.key --ticket a.jwt --require-ticket "$rule" </dev/null >a.out 2>a.err
	replica=$pid
	mosaik-group propose log first "${client[@]}" -w "$(scaled 20)"
	mkfifo feed && exec 8<>feed
	issue writer issuer --expires "$(scaled 3)s"
	expiry=$(($(date +%s) + $(scaled 3)))
	background mosaik-group propose log - -i writer.key --ticket writer.jwt -w "$(scaled 2)" <feed >confirmed 2>writer.err
	echo second >&8
	eventually test -s confirmed
	kill -STOP "$replica"
	echo third >&8
	eventually is_after "$expiry"
	kill -CONT "$replica"
	status_of "$pid"
	[ "$exit_status" = 124 ]
	grep -q 'the outcome is unknown' writer.err
	eventually grep -q 'its ticket has expired' a.err
	[ "$(mosaik-group log log "${client[@]}" | xargs)" = "first second" ]
}

# daemon NAME [OPTION...]: a daemon that serves the map with these options; its pid is pid_NAME
daemon() {
	issue "$1" && mkdir -m 700 "$1"
	ready mosaik-bootstrap -b 127.0.0.1:0 --name "$1" -i "$1.key" --ticket "$1.jwt" --data "$1" >/dev/null 2>"$1.err" \
		--serve "map prices --lan --require-ticket $rule ${*:2}"
	declare -g "pid_$1=$pid"
}

@test "a host whose ticket has expired is not advised to recover, and is removed once it has stopped" {
	for name in a b c; do daemon $name --expect 3; done
	first_write
	eventually has_voters "good 3"
	issue c issuer --expires 1s
	eventually grep -q "is not served until" c.err
	run -75 mosaik-node drain --force --data c
	[[ $output == *"this node has no valid ticket"*"node remove"* && $output != *"map 'prices' has no leader"* ]]
	stop "$pid_c"
	mosaik-node remove c "${client[@]}" --require-ticket "$rule" -W "$(scaled 30)"
	map put eth 18 -w "$(scaled 20)"
}

@test "node remove with a rule also removes the host from a store without rules" {
	for name in a b c; do
		issue $name
		ready mosaik-bootstrap -b 127.0.0.1:0 --name $name -i $name.key --ticket $name.jwt --data $name >/dev/null 2>&1 \
			--serve "map open --lan --expect 3"
	done
	mosaik-map put open k v -w "$(scaled 20)"
	kill -KILL "$pid"
	eventually mosaik-node remove c "${client[@]}" --require-ticket "$rule" -W "$(scaled 10)"
	mosaik-map put open k w -w "$(scaled 20)"
	is_removed() { mosaik-map members open -o host,role >members && ! grep -E '^c\s+(voter|leader)' members; }
	eventually is_removed
}

@test "a daemon that has lost its ticket file keeps a new replica from bootstrapping" {
	daemon a
	first_write
	rm a.jwt
	eventually grep -q "is not served until" a.err
	member b
	eventually grep -q "is not bootstrapped" b.err
	issue a
	[ "$(map get eth -w "$(scaled 20)")" = 17 ]
}
