#!/usr/bin/env bats
# Types the examples of mosaik-guide(7) and mosaik-recipes(7), and checks that the recipes survive the failures that they claim
# to handle.
load helper
load collections
load typist

teardown() { leave; teardown_network; }

man=$BATS_TEST_DIRNAME/../../man
guide=$man/mosaik-guide.7.md
recipes=$man/mosaik-recipes.7.md
secret=.config/mosaik/mosaik.secret

# The test's own commands use the directory and the network of the terminal `$`.
join_terminal() {
	eventually is_ready '$'
	unset MOSAIK_NETWORK
	MOSAIK_WAIT=$(scaled 20)
	export MOSAIK_WAIT MOSAIK_RUNTIME_DIR=$PWD/here/run MOSAIK_NETWORK_FILE=$PWD/here/$secret
	cd here || return
}

lock_has_name() {
	MOSAIK_NETWORK_FILE=here/$secret MOSAIK_RUNTIME_DIR=$PWD/here/run mosaik-group locks -o name | grep -x api
}

# A report waits only a second or two for each node, so a loaded machine gets a second attempt.
try_task() {
	local page=guide.md
	case $1 in
	'See who holds'*) eventually lock_has_name && try "$page" "$1" ;;
	'Consumer lag'* | 'List streams'* | 'Is the cluster'* | 'Nodes do not'* | 'Find logs'*) try "$page" "$1" || try "$page" "$1" ;;
	*) try "$page" "$1" ;;
	esac
}

check_worker_continues_after_a_failing_job() {
	mosaik-pqueue clear jobs
	printf 'no argument holds \0' | mosaik-pqueue push jobs 1 broken -
	mosaik-pqueue push jobs 9 next v18
	run -0 bash -c "$(sed -n 's/^\$ \(.* echo building\)$/\1/p' "$guide")"
	[[ $output == *'building v18'* ]]
	[ "$(mosaik-pqueue get jobs broken -o key)" = broken ]
}

check_backup_timer_saves_the_stores() {
	awk '/^# \/etc\/systemd/ { unit = $2; sub(/.*\//, "", unit) } /^```/ { unit = "" } unit { print >unit }' "$guide"
	! command -v systemd-analyze || systemd-analyze verify ./mosaik-backup.{service,timer}
	eval "$(sed -n '/^ExecStart=/,$ { s/^ExecStart=//; s/\$\$/$/; s/%%/%/; p }' mosaik-backup.service)"
	[ "$(mosaik-backup list ./[A-Z]??.mosaik -o name | sort | xargs)" = 'conf logs' ]
}

@test "mosaik-guide(7)" {
	local task tasks
	sit_as_new_user
	sed "s|scp -p c:site2.code .|until test -s ../c/site2.code; do :; done; cp -p ../c/site2.code .|" "$guide" >guide.md
	mapfile -t tasks < <(awk '/^##/ { sub(/^#+ /, ""); task = $0 } /^```console/ { print task }' guide.md | uniq)
	for task in "${tasks[@]}"; do try_task "$task"; done
	join_terminal
	check_worker_continues_after_a_failing_job
	LC_ALL=C check_backup_timer_saves_the_stores
}

check_watcher_is_atomic_and_ignores_deletions() {
	mosaik-map put conf motd second
	eventually holds motd second
	ln motd opened
	mosaik-map put conf motd third
	eventually holds motd third
	holds opened second

	# Record what the script leaves behind after each change, while the watcher keeps running.
	mv install-motd original
	printf '#!/bin/sh\n./original\necho "$MOSAIK_OP $(cat motd)" >>seen\n' >install-motd
	chmod +x install-motd
	mosaik-map del conf motd
	mosaik-map put conf motd fourth
	mosaik-map clear conf
	eventually holds seen $'remove third\nput fourth\nclear fourth'
}

check_daily_job_runs_once_and_causes_no_mail() {
	local entry host runs=()
	entry=$(sed -n 's/^0 3 \* \* \* //p' "$recipes")
	[[ -n $entry && $entry != *%* ]]
	# A fixed date keeps midnight out of the test.
	printf '#!/bin/sh\necho 2001-01-01\n' >./date
	printf '#!/bin/sh\necho sent >>reports\n' >send-report
	chmod +x date send-report
	for host in 0 1 2; do
		PATH=$PWD:$PATH background sh -c "$entry" >"mail.$host" 2>&1
		runs+=("$pid")
	done
	for host in 0 1 2; do
		status_of "${runs[host]}"
		[ "$exit_status" = 0 ]
		[ ! -s "mail.$host" ]
	done
	holds reports sent

	# Any other failure is reported, and the job does not run.
	MOSAIK_NETWORK_FILE=missing PATH=$PWD:$PATH run -78 sh -c "$entry"
	[[ $output == *'error['* ]]
	holds reports sent
}

check_failed_export_and_import_destroy_nothing() {
	mosaik-map put conf kept 1
	echo last >conf.json
	MOSAIK_NETWORK_FILE=missing run -78 bash -c "$(sed -n 's/^\$ \(mosaik map dump .*\)/\1/p' "$recipes")"
	holds conf.json last
	rm conf.json
	run -1 bash -c "$(sed -n 's/^\$ \(.*mosaik map clear .*\)/\1/p' "$recipes")"
	mosaik-map has conf kept
}

@test "mosaik-recipes(7), also under failures" {
	sit_as_new_user
	try "$recipes"
	join_terminal
	check_watcher_is_atomic_and_ignores_deletions
	check_daily_job_runs_once_and_causes_no_mail
	check_failed_export_and_import_destroy_nothing
}

has_messages() { mosaik-consume logs --from begin --to end | sed -n 's/.* app line //p' | cmp - <(seq "$1"); } # COUNT
has_traceback() { mosaik-consume logs --from begin --to end | grep -F 'shop[42]: Traceback:#012ValueError'; }

@test "mosaik-guide(7): rsyslog ships its messages, also across a log rotation, a restart and an outage" {
	command -v rsyslogd >/dev/null || skip "needs rsyslogd"
	local modules count producer daemon address
	address=$(free_address)
	ready mosaik-bootstrap --pool -q -b "$address" >/dev/null
	daemon=$pid
	mosaik-stream create logs -W "$(scaled 60)"
	# rsyslog passes no environment. This script supplies the test's own, in place of mosaik.conf(5).
	{ echo '#!/bin/bash' && export -p && echo 'echo $$ >>'"$PWD"'/producers; exec mosaik "$@"'; } >program
	chmod +x program
	{
		echo "global(workDirectory=\"$PWD\" processInternalMessages=\"on\" net.enableDNS=\"off\")"
		echo "module(load=\"imfile\") input(type=\"imfile\" file=\"$PWD/input\" tag=\"app\")"
		echo "module(load=\"imuxsock\" SysSock.Use=\"off\") input(type=\"imuxsock\" socket=\"$PWD/log\")"
		sed -n '/^# \/etc\/rsyslog/,/^```$/{/^```/!p}' "$guide" | sed "s|/bin/mosaik|$PWD/program|; s|/var/spool|$PWD|"
	} >rsyslog.conf
	modules=$(compgen -G "$(command -v rsyslogd).d/usr/lib/*/rsyslog") || true
	for count in 1000 2000; do
		[ "$count" = 1000 ] || { kill "$pid" && status_of "$pid"; }
		seq -f 'line %g' $((count - 999)) $((count - 500)) >>input
		background rsyslogd ${modules:+-M "$modules"} -n -f "$PWD/rsyslog.conf" -i NONE 2>>rsyslog.err
		eventually has_messages $((count - 500))
		producer=$(tail -n 1 producers)
		kill -HUP "$pid" "$producer" # Debian's log rotation signals the whole unit
		seq -f 'line %g' $((count - 499)) "$count" >>input
		eventually has_messages "$count"
		[ "$(tail -n 1 producers)" = "$producer" ]
	done
	kill -KILL "$daemon"
	eventually logger --socket-errors=on -u log -t shop --id=42 $'Traceback:\nValueError'
	eventually grep -rq ValueError logs
	ready mosaik-bootstrap --pool -q -b "$address" >/dev/null
	eventually has_traceback
	eventually has_messages 2000
}
