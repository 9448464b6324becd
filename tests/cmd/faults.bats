#!/usr/bin/env bats
# Every way to lose or stall records, on every kind that it can happen to. Each fault must show in status, in a metric and on a page
# that is opened afterwards. After the remedy that status names, all three must be clean.
# With WITH_PROMETHEUS=1, a real Prometheus must also fire the alert, and end it; soak/prometheus runs the file that way.
# tests/run: long
# shellcheck disable=SC2154  # helper.bash sets pid, and browser.bash result
load helper
load browser

# Each store is named after its kind. "spool" is the stream of a producer with --data, and "shipped" that of a publisher.
stores=(map set vec cell once pqueue group stream)

# Retention, attempts and consumers concern only queues and streams, and gaps only files. A wrong name of a store stalls nothing,
# because its client fails.
# Prints FAULT|a line of status|a metric|ALERT, as extended regular expressions.
cells() {
	local kind
	for kind in "${stores[@]}"; do
		echo "quorum|no-quorum: $kind '$kind' has no|store_online.kind=\"$kind\".* 0|NoQuorum"
		echo "death|absent: no node serves $kind '$kind'|absent.kind=\"$kind\",name=\"$kind\".* 1|Absent"
		echo "disk|$kind '$kind' .*full disk|store_disk_fault.kind=\"$kind\".* 1|DiskFault"
		echo "failure|absent: no node serves $kind '$kind'.* storage error|absent.kind=\"$kind\".* 1|Absent"
		echo "rollback|replaced: $kind '$kind' has lost writes|absent.kind=\"$kind\".* 1|Absent"
	done
	cat <<-'END'
		quorum|no-quorum: the lock group has no|store_online.kind="locks".* 0|NoQuorum
		quorum|stalled: the spool .* of stream 'stream' reaches no leader, with 1 record|backlog_stalled.*"spool". 1|Stalled
		quorum|stalled: the spool .*/follower of stream 'stream' reaches no leader|backlog_stalled.*/follower".* 1|Stalled
		death|absent: the publisher of the spool .*/follower|backlog_stalled.*/follower".* 1|Stalled
		disk|disk-full: the spool .*/follower|backlog_stalled.*/follower".* 1|Stalled
		unread|no-consumer: stream 'lines' has no consumer|backlog_records.stream="lines".* 1|BacklogOld
		death|absent: the daemon other|absent.kind="daemon",name="other".* 1|Absent
		death|absent: the producer of stream 'spool'|absent.kind="producer",name="spool".* 1|Absent
		death|absent: the publisher of the spool .* of stream 'shipped'|backlog_stalled.stream="shipped".*"spool". 1|Stalled
		disk|disk-full: the spool .* of stream 'spool'|backlog_stalled.stream="spool".* 1|Stalled
		disk|disk-full: the spool .* of stream 'stream'|backlog_stalled.stream="stream".*"spool". 1|Stalled
		failure|lost: the spool .* of stream 'spool' has lost files|backlog_stalled.stream="spool".*"spool". 1|Stalled
		failure|lost: the spool .* of stream 'shipped' has lost files|backlog_stalled.stream="shipped".*"spool". 1|Stalled
		retention|lost: consumer group 'g' of stream 'stream' has lost 4 records|backlog_lost_records.stream="stream".* 4|RecordsLost
		retention|lost: consumer group 'g' of stream 'spool' has lost 4 records|backlog_lost_records.stream="spool".* 4|RecordsLost
		retention|lost: pqueue 'small' has lost 1 job|store_jobs_lost.* 1|JobsLost
		retention|paused: consumer group 'o' of stream 'spool'|backlog_stalled.stream="spool",group="o". 1|Stalled
		attempts|failed: consumer group 'g' of stream 'stream' has 1|backlog_failed_records.stream="stream".* 1|DeadLetters
		attempts|failed: consumer group 'g' of stream 'spool' has 1|backlog_failed_records.stream="spool".* 1|DeadLetters
		attempts|failed: pqueue 'pqueue' has 1 failed job|store_jobs_failed.* 1|JobsFailed
		attempts|blocked: consumer group 'o' of stream 'stream' has 1 key|backlog_blocked_keys.stream="stream".* 1|KeysBlocked
		attempts|blocked: consumer group 'o' of stream 'spool' has 1 key|backlog_blocked_keys.stream="spool".* 1|KeysBlocked
		attempts|retrying: pqueue 'small' has 1 job|store_jobs_retrying.* 1|JobsRetrying
		rollback|replaced: the spool .* of stream 'spool' .* rolled back|backlog_stalled.stream="spool".* 1|Stalled
		rollback|replaced: the spool .* of stream 'shipped' .* rolled back|backlog_stalled.stream="shipped".* 1|Stalled
		gap|lost: the follower .* of stream 'spool' has 1 gap|backlog_lost_records.stream="spool".*"file". 1|RecordsLost
		gap|lost: the follower .* of stream 'stream' has 1 gap|backlog_lost_records.stream="stream".*"file". 1|RecordsLost
		unread|no-consumer: consumer group 'g' of stream 'stream'|backlog_records.stream="stream",group="g". 4|BacklogOld
		unread|no-consumer: consumer group 'g' of stream 'spool'|backlog_records.stream="spool",group="g". 4|BacklogOld
		unread|no-consumer: pqueue 'pqueue' has 1 job|store_jobs_ready.* 1|JobsWaiting
		name|stalled: the spool .* of stream 'straem' finds no replicated stream|backlog_stalled.stream="straem".* 1|Stalled
		name|no-file: the follower .* of stream 'stream' .*/ap.log|backlog_no_file.stream="stream".*"file". 1|NoFile
		name|no-producer: the inbox .* of stream 'jbos' .* 3 records|backlog_records.stream="jbos".*"inbox". 3|BacklogOld
		name|no-source: the spool .*/collector .* collected stream sool|backlog_no_source.stream="copy".* 1|NoSource
		name|no-source: the spool .*/mirror .* collected stream sool|backlog_no_source.stream="stream".* 1|NoSource
		name|no-consumer: stream 'spol' has no consumer|backlog_records.stream="spol".* 1|BacklogOld
	END
}

# ---- the programs ----

daemon() { # NAME KIND...: $serve_options are added to each serve line
	local name=$1 at=at_$1 kind options=()
	[ -n "${!at:-}" ] || declare -g "$at=$(free_address)"
	[ "$name" = hub ] || options=(-p "$at_hub")
	[ "$name" != hub ] || options=(--metrics "${metrics_at:=$(free_address)}")
	for kind in "${@:2}"; do
		if [[ $kind == stream || $kind == shipped ]]; then kind="stream $kind --keep all --retry 1"; else kind="$kind $kind"; fi
		[ "$kind" != 'small small' ] || kind='pqueue small --capacity 1'
		options+=(--serve "$kind --lan ${serve_options:-}")
	done
	background mosaik-bootstrap -b "${!at}" --name "$name" --data "${disk:-.}/$name" "${options[@]}" >/dev/null 2>>"$name.err"
	declare -g "pid_$name=$pid"
}

producer() { # DIRECTORY ARGUMENT...
	ready mosaik-produce --name hub --data "${disk:-.}/$1" "${@:2}" 2>>"$1.err" </dev/null
	declare -g "pid_$1=$pid"
}

follower() { touch app.log && producer follower --file "$PWD/app.log" "$@"; }
stop() { kill "$1" && status_of "$1"; }
enqueue() { mosaik-produce --data "${disk:-.}/$1" --enqueue "$2"; } # DIRECTORY STREAM
publish() { ${launch:-} mosaik-produce --replicated -w "$(scaled 60)" stream; }
# shellcheck disable=SC2120  # `eventually` passes the arguments
is_healthy() {
	mosaik-status "$@" >status.err && [ "$(mosaik-status -j | jq '[.notes[] | select(.note != "no-lock-server")] == []')" = true ]
}
has_row() { mosaik-status -j | jq "any(.backlogs[]; $1)" | grep -x true; }
is_enqueued() { has_row ".kind == \"inbox\" and .stream == \"$1\" and .lag == $2"; } # STREAM RECORDS

write() { # KIND: with launch=background, it does not wait
	case $1 in
	map) ${launch:-} mosaik-map put map key - ;;
	set) ${launch:-} mosaik-set add set - ;;
	vec) ${launch:-} mosaik-vec push vec - ;;
	cell | once) ${launch:-} "mosaik-$1" set "$1" - ;;
	pqueue) ${launch:-} mosaik-pqueue push pqueue 1 key - ;;
	group) ${launch:-} mosaik-group propose group - ;;
	stream) publish ;;
	esac
}

# Both kinds of stream get the group g, which then lacks four records.
leave_unread() {
	seq 5 | publish
	seq 5 | enqueue plain spool
	mosaik-consume --as g -c 1 stream
	mosaik-consume --as g -c 1 spool
}

# ---- the three views ----

metrics() { curl -sS --noproxy '*' "$metrics_at/metrics"; }
alerts() { curl -sS --noproxy '*' "$prometheus_at/api/v1/alerts" | jq -r '.data.alerts[] | select(.state == "firing").labels.alertname'; }

page() {
	browser eval "[...document.querySelectorAll('#reasons strong')].map(e => e.parentNode.firstChild.textContent + ': ' + e.textContent)"
	jq -r '.[]' <<<"$result"
	echo end
}

# has_cells FAULT COLUMN COMMAND...: the output matches that column of every cell. lacks_cells: it matches none.
match_cells() {
	local pattern output
	output=$("${@:4}") || [ -n "$output" ] || return
	while read -r pattern; do
		[ "$(grep -qE -- "$pattern" <<<"$output" && echo found)" = "$1" ] && continue
		printf '%s\n%s\n' "$output" "unexpected for: $pattern" >views.err
		return 1
	done < <(cells | grep "^$2|" | cut -d '|' -f "$3")
}
has_cells() { match_cells found "$@"; }
lacks_cells() { match_cells '' "$@"; }

open_page() {
	local address
	address=$(free_address)
	(umask 077 && openssl rand -hex 16 >token)
	ready mosaik-gateway --listen "$address" --token-file token >/dev/null 2>gateway.err
	start_browser
	browser open "http://$address/"
	eventually shows '#login' 'Enter the token'
	browser type "$(<token)"
}

# Time runs 60 times faster in the rules.
start_prometheus() {
	prometheus_at=$(free_address)
	sed -E 's/(for: |\[)([0-9]+)m/\1\2s/g; s/\) > 60+$/& \/ 60/' "$BATS_TEST_DIRNAME/../../cmd/package/alerts.yml" >rules.yml
	cat >prometheus.yml <<-END
		global: {scrape_interval: 500ms, evaluation_interval: 500ms}
		rule_files: [rules.yml]
		scrape_configs: [{job_name: mosaik, static_configs: [{targets: ['$metrics_at']}]}]
	END
	background prometheus --config.file=prometheus.yml --storage.tsdb.path=tsdb --web.listen-address="$prometheus_at" 2>prometheus.log
}

# check FAULT REMEDY...: the fault has been caused.
check() {
	[ -z "${WITH_PROMETHEUS:-}" ] || start_prometheus
	eventually has_cells "$1" 2 mosaik-status
	eventually has_cells "$1" 3 metrics
	[ -z "${WITH_PROMETHEUS:-}" ] || eventually has_cells "$1" 4 alerts
	if command -v chromium >/dev/null; then
		open_page
		eventually has_cells "$1" 2 page
	fi
	"${@:2}"
	eventually is_healthy
	eventually lacks_cells "$1" 3 metrics
	[ -z "${WITH_PROMETHEUS:-}" ] || eventually lacks_cells "$1" 4 alerts
	[ -n "${browser_pid:-}" ] || skip "the page needs chromium"
	eventually shows '#verdict' healthy
	eventually lacks_cells "$1" 2 page
}

# ---- the faults ----

# bats test_tags=cells
@test "retention overtakes a group; the count survives its next member and a restart" {
	daemon hub stream small
	for n in 1 2; do mosaik-pqueue push small $n key$n job --evict -w "$(scaled 60)"; done
	producer plain --follow --keep 1G spool
	leave_unread
	mosaik-consume --as o --ordered --from begin -c 1 spool -- true
	run -0 mosaik-stream keep stream 1ms
	[[ $output == *"consumer group 'g' loses 4 unfinished"* ]]
	stop "$pid_plain"
	producer plain --follow --keep 1s spool
	eventually has_cells retention 2 mosaik-status
	for stream in stream spool; do run mosaik-consume --as g --idle 1 $stream; done
	stop "$pid_plain"
	stop "$pid_hub"
	daemon hub stream small
	producer plain --follow --keep 1s spool
	remedy() {
		[ "$(mosaik-stream groups stream -o lost)" = 4 ]
		run -1 mosaik-node dismiss stream
		[[ $output == *"run 'mosaik stream dismiss stream g'"* ]]
		[ "$(mosaik-stream dismiss stream g)" = 'dismissed 4 lost and 0 failed records' ]
		run -1 mosaik-stream dismiss stream g
		run -1 mosaik-node dismiss spool other
		[ "$(mosaik-node dismiss spool g)" = "dismissed the group 'g' with 4 lost and 0 failed" ]
		mosaik-node dismiss spool o
		eventually has_row '.kind == "queue" and .oldest_s > 0'
		mosaik-pqueue dismiss small
		mosaik-pqueue work small -c 1 -- true
	}
	check retention remedy
}

# bats test_tags=cells
@test "records and jobs use up their attempts" {
	daemon hub stream pqueue small
	producer plain --follow --retry 1 --keep 1G spool
	echo bad | publish
	echo bad | enqueue plain spool
	mosaik-pqueue push pqueue 1 key bad -w "$(scaled 60)"
	for stream in stream spool; do
		background mosaik-consume --as g --from begin $stream -- false 2>>workers.err
		background mosaik-consume --as o --ordered --from begin $stream -- test -e repaired 2>>workers.err
	done
	mosaik-pqueue work pqueue --retry 0 -c 1 -- false 2>>workers.err
	mosaik-pqueue push small 1 key bad -w "$(scaled 60)"
	background mosaik-pqueue work small -- false 2>>workers.err
	remedy() {
		has_row '.stream == "small" and .lag == 1'
		mosaik-pqueue del small key
		touch repaired
		run -1 mosaik-node retry stream o
		[[ $output == *"run 'mosaik stream retry stream o'"* ]]
		mosaik-stream retry stream o
		[ "$(mosaik-node retry spool o)" = 'retrying 1 record' ]
		run -1 mosaik-node retry spool o
		run -1 mosaik-stream dismiss stream g 7
		mosaik-stream dismiss stream g 0
		mosaik-node dismiss spool --all
		mosaik-pqueue del pqueue key
	}
	check attempts remedy
}

# bats test_tags=cells
@test "a followed file has a gap; the count survives a restart" {
	follow() {
		producer plain -q --file "$PWD/app.log" spool
		producer publisher -q --replicated --file "$PWD/app.log" stream
	}
	daemon hub stream
	background mosaik-consume --as g spool >received
	seq 3 >app.log
	follow
	eventually grep -qx 3 received
	eventually eval '[ "$(mosaik-stream info stream -o next)" = 3 ]'
	stop "$pid_plain" && stop "$pid_publisher"
	seq 11 19 >app.log
	follow
	eventually has_cells gap 2 mosaik-status
	stop "$pid_plain" && stop "$pid_publisher"
	follow
	remedy() {
		mosaik-node dismiss spool
		mosaik-node dismiss stream
		eventually eval '[ "$(head -qc 8 {plain,publisher}/*/gaps | tr -d "\0")" = "" ]'
	}
	check gap remedy
}

# bats test_tags=cells
@test "records and jobs have no consumer" {
	daemon hub stream pqueue
	producer plain --follow spool
	echo line >app.log
	follower lines
	leave_unread
	mosaik-pqueue push pqueue 1 key job -w "$(scaled 60)"
	remedy() {
		for stream in stream spool; do mosaik-consume --as g -c 4 $stream; done
		mosaik-consume -c 1 lines
		mosaik-pqueue work pqueue -c 1 -- true
	}
	check unread remedy
}

# bats test_tags=cells
@test "every kind loses its quorum; its backlog is unknown" {
	serve_options='--expect 3'
	for name in hub second third; do daemon $name "${stores[@]}"; done
	producer publisher --replicated --follow stream
	follower --replicated stream
	eventually eval '[ "$(mosaik-status -j | jq "[.stores[] | select(.up == 3 and .health == \"good\")] | length")" = 9 ]'
	kill -KILL "$pid_second" "$pid_third"
	echo record | tee app.log | enqueue publisher stream
	remedy() {
		has_row '.stream == "stream" and .kind == "group" and .lag == null'
		has_row '.stream == "pqueue" and .lag == null'
		run -69 mosaik-catalog backlog stream
		if [ -n "${browser_pid:-}" ]; then
			eventually shows '#backlogs tr' streamunknown
			eventually shows '#hosts .bad' third
			eventually shows '#reasons li:first-child' 'voter-down third'
			eventually holds 'reasons.textContent.split("Bring the other voters back").length === 2'
		fi
		for name in second third; do daemon $name "${stores[@]}"; done
	}
	check quorum remedy
}

# bats test_tags=cells
@test "the only host of every kind dies; a daemon remembers that across its restart" {
	daemon hub shipped
	daemon other "${stores[@]}"
	producer plain --follow spool
	producer publisher --replicated --follow shipped
	follower --replicated shipped
	eventually is_healthy "${stores[@]}"
	eventually has_row '.kind == "spool"'
	for name in "${stores[@]/group/}" spool; do eventually grep -qa "$name" hub/known-stores.2; done
	for name in publisher follower; do eventually grep -qa $name hub/known-stores.spools; done
	kill -KILL "$pid_follower" "$pid_other" "$pid_plain" "$pid_publisher"
	stop "$pid_hub"
	daemon hub shipped
	remedy() {
		run mosaik-backup save all.mosaik
		[[ $output == *"stream 'stream' (id "*"is not in the backup"* ]]
		for name in other "${stores[@]}" spool shipped; do mosaik-node dismiss "$name"; done
		run -1 mosaik-node dismiss other
		run -0 mosaik-backup save all.mosaik
		[[ $output != *"is not in the backup"* ]]
	}
	check death remedy
}

# bats test_tags=cells
@test "the files of every kind are deleted, and its program ends" {
	daemon hub
	for kind in "${stores[@]}"; do
		case $kind in
		group) words=(join) ;;
		stream) words=(serve --keep all) ;;
		*) words=(serve) ;;
		esac
		ready "mosaik-$kind" "${words[@]}" "$kind" --lan --data "alone/$kind" </dev/null >/dev/null 2>>alone.err
	done
	seq 3 | enqueue plain spool
	seq 3 | enqueue publisher shipped
	producer plain --follow spool
	producer publisher --replicated --follow shipped
	for name in "${stores[@]}"; do eventually grep -qa "$name" hub/known-stores.2; done
	eventually eval '! find plain publisher | grep -E "/inbox/.*[.](records|claimed)"'
	for directory in alone plain publisher; do remove_in_use $directory; done
	for kind in "${stores[@]}"; do launch=background write "$kind" <<<value &>>writers.log; done
	eventually has_cells failure 2 mosaik-status
	kill "$pid_plain" "$pid_publisher" || true # the error may have ended them
	for pid in "$pid_plain" "$pid_publisher"; do status_of "$pid"; done
	grep "up to 3 are lost, besides any in the inbox" publisher.err
	remedy() { for name in "${stores[@]}" spool shipped; do mosaik-node dismiss "$name"; done; }
	check failure remedy
}

# bats test_tags=cells
@test "the only replica of every kind is rolled back" {
	restart() { stop "$pid_other" && "$@" && daemon other "${stores[@]}"; }
	swap() { mv other swapped && mv copy other && mv swapped copy; }
	daemon hub
	daemon other "${stores[@]}"
	eventually is_healthy "${stores[@]}"
	restart cp -a other copy
	eventually is_healthy "${stores[@]}"
	for kind in "${stores[@]}"; do write "$kind" <<<value; done
	mosaik-pqueue del pqueue key
	restart swap
	for how in spool '--replicated shipped'; do
		read -ra words <<<"$how"
		for count in 1 2; do
			echo record | enqueue "${words[-1]}" "${words[-1]}"
			producer "${words[-1]}" --follow "${words[@]}"
			eventually has_row ".stream == \"${words[-1]}\" and .lag == $count"
			stop "$pid"
			[ -d older ] || cp -a "${words[-1]}" older
		done
		rm -r "${words[-1]}" && mv older "${words[-1]}"
		producer "${words[-1]}" --follow "${words[@]}"
	done
	remedy() {
		stop "$pid_spool" && stop "$pid_shipped"
		for name in spool shipped; do mosaik-node dismiss "$name"; done
		mosaik-node dismiss map
		eventually eval '! reports "^replaced: map"'
		restart swap
	}
	check rollback remedy
}

# bats test_tags=cells
@test "the disk of every kind is full" {
	small_disk 96m
	disk=disk
	daemon hub "${stores[@]}"
	producer plain --follow spool
	producer publisher --replicated --follow stream
	follower --replicated stream
	background mosaik-consume --as g spool >/dev/null
	eventually is_healthy "${stores[@]}"
	fill() { run ! dd if=/dev/zero of=disk/ballast bs=1M oflag=append conv=notrunc; }
	head -c 700000 /dev/zero | tr '\0' x >large
	# Collections would refuse to grow, so the later writes replace these. A vec cannot, so it fills its write-ahead log.
	for kind in map set cell once pqueue; do write "$kind" <large >/dev/null; done
	for _ in {1..7}; do head -c 60000 large | write vec >/dev/null; done
	fill
	MOSAIK_TIMEOUT=1h launch=background write stream <large &>>writers.log
	eventually eval "mosaik-status | tee status.err | grep \"^disk-full: stream 'stream'\""
	# The stream would release further parts of its reserve, and the other stores could write to them.
	eventually eval '[ "$(stat -c %s disk/hub/reserve)" -lt $((32 << 20)) ]'
	: >disk/hub/reserve
	fill
	for kind in "${stores[@]}"; do
		[ "$kind" = vec ] || MOSAIK_TIMEOUT=1h launch=background write "$kind" <large &>>writers.log
	done
	for _ in {1..1100}; do
		mosaik-vec swap vec 0 1 -W 1 &>>writers.log || ! grep -q "vec 'vec' cannot write" hub.err || break
	done
	remedy() {
		run ! mosaik-map put map key 1 -W 1
		[[ $output == *"map 'map' cannot write: its disk is full"* ]]
		ready mosaik-gateway --listen "$PWD/socket" -W 1 >/dev/null 2>socket.err
		put() { curl -sS --unix-socket socket -d '{"key": "key", "value": "1"}' localhost/v1/map/map/put | tee put.err; }
		eventually eval "put | grep \"hub: map 'map' cannot write: its disk is full\""
		metrics | grep '^mosaik_failed_requests_total [1-9]'
		rm disk/ballast
		mosaik-pqueue work pqueue -c 1 -w "$(scaled 60)" -- true
	}
	check disk remedy
}

# bats test_tags=cells
@test "a stream or a file has a wrong name" {
	daemon hub stream pqueue
	echo line >app.log
	producer publisher --replicated --file "$PWD/app.log" straem
	producer follower --replicated --file "$PWD/ap.log" stream
	producer plain --follow spol
	echo record | enqueue plain spol
	producer collector --collect sool copy
	producer mirror --replicated --collect sool stream
	eventually reports 'stalled: .*straem'
	seq 3 | enqueue plain jbos
	eventually is_enqueued jbos 3
	for name in strem pqueue; do background mosaik-consume $name 2>"$name.err"; done
	background mosaik-pqueue len pqeue -w 1h -W 1h 2>client.err
	remedy() {
		eventually grep "no node serves a replicated stream of that name; did you mean stream 'stream'" publisher.err
		eventually grep "no node publishes it; did you mean 'stream'" strem.err
		eventually grep "that is the name of a pqueue" pqueue.err
		eventually grep "still waiting for pqueue 'pqeue'.*did you mean pqueue 'pqueue'" client.err
		run -69 mosaik-map get pqueue key
		[[ $output == *"no live replica of map 'pqueue'"*"; did you mean pqueue 'pqueue'?" ]]
		run -69 mosaik-consume --idle 0.1 strem
		stop "$pid_publisher"
		eventually eval 'mosaik-status | grep "^note: stopped: the publisher .* with 1 record waiting"'
		mosaik-node dismiss straem
		cp app.log ap.log
		mosaik-consume -c 1 spol
		grep "no producer of stream 'sool'.*did you mean 'spol'" collector.err
		producer source --follow sool
		mosaik-node dismiss jbos
	}
	check name remedy
}

# ---- what a stop must not hide ----

reports() { mosaik-status | tee status.err | grep "$1"; }

@test "the failed and waiting records of a stopped producer are reported, also after its daemon has stopped" {
	daemon hub
	eventually is_healthy
	producer plain --retry 1 --follow spool
	echo bad | enqueue plain spool
	run mosaik-consume --as g -c 1 spool -- false
	seq 3 | enqueue plain spool
	eventually has_row '.group == "g" and .failed == 1 and .lag == 3'
	stop "$pid_plain"
	reports "^failed: the spool .* of stream 'spool' has 1 failed record"
	metrics | grep '^mosaik_backlog_failed_records{stream="spool".* 1$'
	daemon other
	eventually grep -qa other hub/known-stores.2
	stop "$pid_hub"
	reports "^failed: the spool .* of stream 'spool' has 1 failed record"
	reports "^note: stopped: .* of stream 'spool' was stopped, with 3 records waiting"
	mosaik-node dismiss spool --all
	daemon hub
	eventually is_healthy
}

@test "a dismissal reaches a stopped producer at its next start" {
	daemon hub
	eventually is_healthy
	producer plain --retry 1 --follow spool
	echo bad | enqueue plain spool
	run mosaik-consume --as g -c 1 spool -- false
	eventually has_row '.failed == 1'
	stop "$pid_plain"
	mosaik-node dismiss spool --all
	producer plain --retry 1 --follow spool
	eventually has_row '.group == "g" and .failed == 0'
	stop "$pid_plain"
	is_healthy
}

@test "a dismissal that two daemons have received hides no later failure" {
	fail_one() {
		producer plain --retry 1 --follow spool
		echo bad | enqueue plain spool
		run mosaik-consume --as g -c 1 spool -- false
		eventually has_row '.group == "g" and .failed > 0 and .lag == 0'
		stop "$pid_plain"
	}
	daemon hub
	daemon other
	eventually grep -qa other hub/known-stores.2
	fail_one
	eventually grep -qa plain hub/known-stores.spools
	stop "$pid_hub"
	daemon hub
	eventually eval '[ "$(mosaik-status | grep -c "daemon.* up$")" = 2 ]'
	mosaik-node dismiss spool --all
	producer plain --follow spool
	eventually has_row '.group == "g"'
	run mosaik-node dismiss spool --all
	eventually has_row '.group == "g" and .failed == 0'
	stop "$pid_plain"
	fail_one
	stop "$pid_hub"
	reports "^failed: the spool .* has 1 failed record"
}

@test "a follower that ends with an error is a problem until it runs again" {
	daemon hub shipped
	eventually is_healthy shipped
	for how in spool '--replicated shipped'; do
		seq 3 >app.log
		# shellcheck disable=SC2086  # the words are arguments
		producer failing --max-record 1K --file app.log $how
		eventually has_row '.kind == "file"'
		printf '%2000s\n' long >>app.log
		status_of "$pid_failing"
		[ "$exit_status" = 65 ]
		reports "^stalled: the spool .* has ended with an error"
		metrics | grep '^mosaik_backlog_stalled.*"spool". 1$'
		# shellcheck disable=SC2086
		producer failing --file app.log $how
		eventually mosaik-status
		stop "$pid_failing"
		rm -r failing app.log
		run mosaik-node dismiss "${how#* }"
	done
}

@test "stopped followers share one line, unless they have a loss; JSON and metrics keep their rows" {
	daemon hub
	eventually is_healthy
	touch a.log b.log c.log
	printf '%2000s\n' long >d.log
	for name in a b c d; do
		producer $name --file $name.log --max-record 1K --on-long skip spool
		eventually has_row ".kind == \"file\" and (.group | endswith(\"/$name\")) and .lag == 0"
		stop "$pid"
	done
	eventually reports '^note: stopped: 3 followers were stopped'
	run -1 reports '/[abc] '
	reports '^lost: the follower .*/d '
	reports '^spool .*/d '
	[ "$(mosaik-status -j | jq '[.backlogs[], (.notes[] | select(.note == "stopped"))] | length')" = 8 ]
	[ "$(metrics | grep -c '^mosaik_backlog_records.*"file"')" = 4 ]
}

@test "a stopped follower is a note, and a problem if its disk was full" {
	small_disk 8m
	daemon hub
	eventually is_healthy
	seq 3 >app.log
	disk=disk
	producer small --file app.log spool
	eventually has_row '.kind == "file"'
	stop "$pid_small"
	reports "^note: stopped: the follower .* of stream 'spool' was stopped"
	mosaik-status
	producer small --file app.log spool
	run cp /dev/zero disk/ballast
	eventually reports '^disk-full: the spool'
	stop "$pid_small"
	reports '^stalled: the spool .* has a full disk'
	mosaik-node dismiss spool
	is_healthy
}

@test "a follower that fails before it has met the daemon is reported" {
	daemon hub shipped
	eventually is_healthy shipped
	printf '%2000s\n' long >app.log
	for how in spool '--replicated shipped'; do
		# shellcheck disable=SC2086  # the words are arguments
		run -65 mosaik-produce --data "${how#* }.d" --max-record 1K --file app.log $how
		eventually reports "^stalled: the follower .* '${how#* }' has stopped at an over-long line.*--on-long skip or cut"
	done
}

@test "a line that is skipped counts as a gap" {
	printf '%2000s\n' one two >app.log
	echo short >>app.log
	producer plain --max-record 1K --on-long skip --file app.log spool
	[ "$(mosaik-consume -c 1 spool)" = short ]
	eventually reports '^lost: the follower .* has 2 gaps'
}

@test "deleted positions count as a gap, but the first use of --file does not" {
	echo record | enqueue follower spool
	producer follower --follow spool
	eventually has_row '.lag == 1'
	for gaps in 0 1; do
		stop "$pid_follower"
		rm -f follower/*/positions
		follower spool
		eventually has_row ".kind == \"file\" and .lost == $gaps"
	done
}

@test "a new spool does not hide a vanished one in its directory" {
	daemon hub
	seq 50 | enqueue edge shipped
	producer edge --replicated --follow shipped
	eventually has_row '.kind == "spool" and .lag == 50'
	kill -KILL "$pid_edge"
	status_of "$pid_edge"
	rm -r edge
	producer edge --replicated --follow shipped
	eventually reports '^replaced: the spool .* with 50 records waiting'
}

@test "a stopped follower that returns without its data was replaced, but not one that --replicated adopts" {
	visit() { follower "$@" shipped && eventually has_row '.kind == "file" and .members == 1' && stop "$pid_follower"; }
	daemon hub
	eventually is_healthy
	visit
	visit --replicated
	mosaik-status
	for how in --from-end --replicated; do
		rm -r follower
		visit $how
		reports '^replaced: the follower '
	done
	metrics | grep '^mosaik_backlog_stalled.*"file". 1$'
	mosaik-node dismiss shipped
	is_healthy
}

@test "the advice for a gap does not dismiss a vanished producer of the same stream" {
	daemon hub
	producer plain --follow spool
	eventually grep -qa spool hub/known-stores.2
	kill -KILL "$pid_plain"
	printf '%2000s\n' long >app.log
	follower --max-record 1K --on-long skip spool
	eventually reports '^absent: the producer .* former data directory'
	eventually reports '^lost: the follower'
	read -ra advice < <(sed -n "s/^lost: .* run '\(.*\)'$/\1/p" status.err)
	"${advice[@]}"
	eventually eval '! reports "^lost: "'
	reports '^absent: the producer'
}

@test "the lost jobs of a stopped queue are unknown, and return with it" {
	daemon hub
	daemon other small
	for n in 1 2; do mosaik-pqueue push small $n key$n job --evict -w "$(scaled 60)"; done
	eventually grep -qa small hub/known-stores.2
	stop "$pid_other"
	eventually has_row '.stream == "small" and .lost == null'
	daemon other small
	eventually reports "^lost: pqueue 'small' has lost 1 job"
}

@test "a new spool has no blocked key, and a dismissal of a stopped group names the right command" {
	daemon hub
	eventually is_healthy
	producer plain --retry 1 --follow spool
	echo bad | enqueue plain spool
	background mosaik-consume --as o --ordered spool -- false 2>worker.err
	eventually has_row '.blocked == 1'
	stop "$pid_plain"
	run -1 mosaik-node dismiss spool o
	[[ $output == *"run 'mosaik node dismiss spool'" ]]
	rm -r plain
	producer plain --follow spool
	eventually reports '^replaced: '
	run -1 reports '^blocked: '
}

@test "the advice for a stopped or vanished producer leaves the blocked record of a running one" {
	daemon hub
	eventually is_healthy
	producer plain --retry 1 --follow -m bad spool
	background mosaik-consume --as o --ordered spool -- false 2>worker.err
	eventually has_row '.blocked == 1'
	stop "$pid"
	producer edge --follow -m waiting spool
	producer follower --follow spool
	eventually eval '[ "$(grep -ao spool hub/known-stores.2 | wc -l)" = 3 ]'
	stop "$pid_edge"
	kill -KILL "$pid_follower"
	for problem in '^note: stopped: ' '^absent: the producer'; do
		eventually reports "$problem"
		grep "$problem" status.err | sed "s/.*'mosaik node \(.*\)'.*/\1/" | xargs mosaik-node
		run -1 reports "$problem"
	done
	has_row '.blocked == 1'
}

@test "a publisher that ends because it has lost its offsets has stalled" {
	daemon hub stream
	seq 5 | mosaik-produce --data edge --replicated stream
	rm edge/*/places
	run -124 mosaik-produce --data edge --replicated --follow stream </dev/null
	eventually reports '^stalled: .* has ended with an error'
}

@test "the dead letters of a group that has left are failed, not lost" {
	daemon hub
	eventually is_healthy
	seq 3 >records
	background mosaik-produce --undelivered letters memory <records 2>producer.err
	producing=$pid
	background mosaik-consume --as o --ordered --attempts 1 memory -- false 2>worker.err
	eventually has_row '.blocked == 1'
	stop "$pid"
	status_of "$producing"
	cmp records letters
	has_row '.failed == 3 and .lost == 0'
}

@test "an ordered group whose backlog was dead-lettered in its absence is paused until that is dismissed" {
	mkfifo input
	background mosaik-produce --undelivered letters --max-stall 1 memory <>input 2>producer.err
	background mosaik-consume memory >/dev/null # a producer waits for its only consumer without a limit
	eventually has_row '.members == 1'
	background mosaik-consume --as o --ordered --attempts 1 memory -- false 2>worker.err
	eventually has_row '.group == "o"'
	seq 3 >input
	eventually has_row '.blocked == 1 and .lag == 3'
	stop "$pid"
	eventually has_row '.failed == 3 and .lost == 0'
	reports "^paused: consumer group 'o'"
	background mosaik-consume --as o --ordered memory -- cat >received 2>worker.err
	eventually has_row '.members == 1'
	echo 4 >input
	eventually has_row '.lag == 1 and .oldest_s > 0 and .lost == 0'
	[ ! -s received ]
	mosaik-node dismiss memory o
	eventually grep -x 4 received
}

@test "the age of a queue survives a crash of its only replica" {
	daemon hub pqueue
	mosaik-pqueue push pqueue 1 key job -w "$(scaled 60)"
	eventually has_row '.oldest_s >= 4'
	daemon other
	eventually grep -qa other hub/known-stores.2
	kill -KILL "$pid_hub"
	status_of "$pid_hub"
	daemon hub pqueue
	eventually has_row '.lag == 1'
	has_row '.oldest_s >= 3'
}

@test "a daemon that opens a deleted store again reports the loss" {
	daemon hub map
	eventually is_healthy map
	remove_in_use hub
	launch=background write map <<<value &>writer.log
	eventually reports "^replaced: map 'map'"
}

# health.bats fills the disk of a lock server.
@test "the only lock server dies, so the held locks are unknown" {
	daemon hub
	ready mosaik-map serve witness --lan --data witness </dev/null
	eventually grep -qa hub witness/known-stores.2
	mosaik-group lock name -p "$at_hub" -W "$(scaled 60)" -- true
	kill -KILL "$pid_hub"
	eventually reports '^absent: the daemon hub'
	run -1 mosaik-status
	[[ $output == *"no-lock-server: "* && $output != *"locks held"* ]]
	run -124 mosaik-group lock name -p "$at_hub" -W 1 -- touch ran
	[ ! -e ran ]
	daemon hub
	eventually mosaik-status
}

@test "advice quotes a name that a shell would interpret" {
	daemon hub
	for name in plain 'a;b'; do
		ready mosaik-map serve "$name" --lan --data "$name" </dev/null
		eventually grep -qa "$name" hub/known-stores.2
		stop "$pid"
	done
	eventually reports "map 'plain'.*dismiss plain'$"
	eventually reports "map 'a;b'.*dismiss a[\\];b'$"
}

@test "a deleted segment stays a problem after a restart, before its group returns" {
	producer plain --follow spool
	seq 5 | enqueue plain spool
	mosaik-consume --as g -c 1 spool
	stop "$pid_plain"
	rm plain/*/0000*
	producer plain --follow spool
	eventually reports "^lost: consumer group 'g'"
	background mosaik-consume --as g spool 2>consumer.err
	eventually has_row '.lost == 4'
	mosaik-node dismiss spool
	eventually mosaik-status
}

@test "enqueued records are listed once: in the inbox until a producer of either kind starts, even in another directory" {
	daemon hub
	eventually is_healthy
	for mode in --follow --replicated; do
		for _ in 1 2; do seq 5 | enqueue before "s$mode"; done
		eventually is_enqueued "s$mode" 10
		mv before "${mode#--}"
		producer "${mode#--}" --follow "$mode" "s$mode"
		seq 5 | enqueue "${mode#--}" "s$mode"
		lags() { mosaik-status -j | jq -c "[.backlogs[] | select(.stream == \"s$mode\").lag]" | grep -Fx "$1"; }
		eventually lags '[15]'
	done
}

@test "an inbox that is deleted before its producer starts was replaced" {
	export MOSAIK_NAME=hub
	daemon hub
	eventually is_healthy
	seq 5 | enqueue plain spool
	eventually is_enqueued spool 5
	rm -r plain
	producer plain --follow spool
	eventually reports "^replaced: the inbox .* of stream 'spool' .* with 5 records waiting"
	mosaik-node dismiss spool
	eventually is_healthy
}

@test "records are enqueued with a warning if no daemon takes their report" {
	run -0 mosaik-produce -p "$(free_address)" --data plain --enqueue -m record spool
	[[ $output == *"'mosaik status' may omit its 1 enqueued"* ]]
	producer plain --follow spool
	[ "$(mosaik-consume -c 1 spool)" = record ]
}

@test "records that are enqueued while the daemon is frozen or stopped are listed when it returns" {
	enqueue_unreported() { # RECORDS TOTAL
		run -0 flock -n caller.lock mosaik-produce -b "$address" --data plain --enqueue spool < <(seq "$1")
		[[ $output == *"may omit its $2 enqueued"* ]]
	}
	address=$(free_address)
	daemon hub
	eventually is_healthy
	kill -STOP "$pid_hub"
	enqueue_unreported 1 1
	enqueue_unreported 50 51
	# The reporter holds neither the caller's lock, nor its output, nor its port.
	producer other -b "$address" --follow other
	kill -CONT "$pid_hub"
	eventually is_enqueued spool 51
	stop "$pid_hub"
	enqueue_unreported 2 53
	enqueue_unreported 2 55
	daemon hub
	eventually is_enqueued spool 55
}

@test "a copy of an inbox does not overwrite its figures, and neither does a new one" {
	export MOSAIK_NAME=hub
	daemon hub
	eventually is_healthy
	seq 3 | enqueue plain spool
	cp -a plain copy
	seq 100 | enqueue plain spool
	echo record | enqueue copy spool
	eventually is_enqueued spool 4
	eventually is_enqueued spool 103
	rm -r plain/*/inbox
	producer plain --follow spool
	eventually reports "^replaced: the inbox .*/plain of stream 'spool' .* with 103 records waiting"
	run -0 mosaik-produce --no-local --data private --enqueue -m record spool
	[[ $output == *'may omit its 1 enqueued'* ]]
}

@test "a report to a wrong peer does not hold up the next one" {
	daemon hub
	eventually is_healthy
	mosaik-produce --no-local -p "$(free_address)" --data plain --enqueue -m record spool
	seq 50 | enqueue plain spool
	eventually is_enqueued spool 51
}

@test "the counts of a producer's groups survive its crash, and the loss of their offsets" {
	daemon hub
	eventually is_healthy
	producer plain --retry 1 --undelivered letters --follow spool
	echo bad | enqueue plain spool
	run mosaik-consume --as g -c 1 spool -- false
	eventually compgen -G 'plain/*/group-losses'
	# The stored figures end with the lost, failed and blocked records of the groups, and the checksum.
	eventually eval 'tail -c 20 hub/known-stores.spools | od -N 3 -An -tu1 | grep -E "0 +1 +0"'
	kill -KILL "$pid_plain"
	status_of "$pid_plain"
	eventually reports "^failed: the spool .* of stream 'spool' has 1 failed record"
	rm plain/*/places
	producer plain --follow spool
	eventually reports "^lost: the spool .* of stream 'spool' has lost 1 record"
	stop "$pid_plain"
	producer plain --follow spool
	eventually has_row '.members == 1 and .lost == 1'
	reports "^lost: .*stream 'spool' has lost the offsets of its consumer groups"
	[ -z "$(metrics | grep -o '^mosaik_backlog.*}' | sort | uniq -d)" ]
	mosaik-node dismiss spool
	eventually mosaik-status
}

@test "over-long records of standard input count as lost in both kinds of spool" {
	printf '%2000s\n' one two >input
	daemon hub
	for mode in --follow --replicated; do
		ready mosaik-produce --data d --max-record 1K --on-long skip --follow "$mode" "s$mode" <input 2>>producer.err
		eventually reports "^lost: the spool .* 's$mode' has lost 2 records"
	done
}

@test "records that are enqueued after the input has ended are reported" {
	daemon hub
	eventually is_healthy
	producer plain --keep 1d --linger inf spool
	is_refused() { echo record | enqueue plain spool && reports '^stalled: .* imports no enqueued records'; }
	eventually is_refused
	stop "$pid_plain"
	reports '^note: no-producer: .* waiting'
}

@test "a producer reports the records that it has not imported, while it runs and at its stop" {
	daemon hub
	eventually is_healthy
	producer plain --follow --min-consumers 1 spool
	producer edge --replicated --follow shipped
	seq 7 | enqueue plain spool
	eventually reports '^note: unimported: .* with 7 records waiting'
	kill -STOP "$pid_edge"
	seq 5 | enqueue edge shipped
	kill "$pid_edge" && kill -CONT "$pid_edge" && status_of "$pid_edge"
	stop "$pid_plain"
	[ "$(mosaik-status -j | jq '[.backlogs[].lag] | add')" = 12 ]
}

@test "an inbox that is deleted while its producer runs is a loss, until that is dismissed" {
	daemon hub
	eventually is_healthy
	producer plain --follow --min-consumers 1 spool
	seq 7 | enqueue plain spool
	eventually reports '^note: unimported: .* with 7 records waiting'
	mv plain/*/inbox deleted
	eventually reports '^replaced: the inbox .* with 7 records waiting'
	seq 2 | enqueue plain spool
	eventually reports '^note: unimported: .* with 2 records waiting'
	reports '^replaced: the inbox .* with 7 records waiting'
	reports '^lost: the spool .* has lost files'
	stop "$pid_plain"
	producer plain --follow spool
	[ "$(mosaik-consume -c 2 spool)" = "$(seq 2)" ]
	mosaik-node dismiss spool
	eventually mosaik-status
}

@test "a data directory that is moved while its producer runs is reported, until it is moved back" {
	daemon hub
	eventually is_healthy
	seq 2 | enqueue plain spool
	producer plain --follow --min-consumers 1 spool
	eventually reports '^note: unimported: '
	[ "$(mosaik-consume -c 2 spool)" = "$(seq 2)" ]
	mv plain moved
	seq 3 | enqueue moved spool
	eventually reports '^lost: the spool .* has lost files'
	mv moved plain
	[ "$(mosaik-consume -c 3 spool)" = "$(seq 3)" ]
	eventually mosaik-status
}

@test "damaged records that no group counts are losses of the spool, also after a restart" {
	start() { producer plain --follow spool && producer edge --replicated --follow shipped; }
	daemon hub
	eventually is_healthy
	seq 3 | enqueue plain spool
	seq 3 | enqueue edge shipped
	start
	for name in spool shipped; do eventually has_row ".stream == \"$name\" and .lag == 3"; done
	stop "$pid_plain" && stop "$pid_edge"
	seq 30 | enqueue plain spool
	seq 30 | enqueue edge shipped
	rm {plain,edge}/*/0000*
	truncate -s -20 {plain,edge}/*/inbox/*.records
	daemon other shipped
	start
	for name in spool shipped; do eventually reports "^lost: the spool .* '$name' has lost 33 records"; done
	stop "$pid_plain" && stop "$pid_edge"
	start
	for name in spool shipped; do
		eventually has_row ".stream == \"$name\" and .members == 1 and .lost == 33"
		mosaik-node dismiss "$name"
	done
	eventually eval '! has_row ".lost > 0"'
	stop "$pid_plain" # its last figures include the damage that it has found again
	run -1 has_row '.lost > 0'
}

@test "a daemon that cannot store what it has seen reports a fault" {
	mkdir -p hub/known-stores.2/obstacle
	daemon hub
	eventually reports "^fault: hub.*cannot write 'known-stores'"
	reports '^lost: the node hub:.* 1 damaged file' # it could not read that file either
	rm -r hub/known-stores.2
	eventually test -f hub/known-stores.2
	mosaik-node dismiss known-stores
	eventually is_healthy
}

# ---- what is no fault ----

@test "a producer that ends while status asks it is no problem" {
	daemon hub
	daemon frozen
	eventually is_healthy
	producer plain --follow spool
	eventually has_row '.stream == "spool"'
	kill -STOP "$pid_frozen"
	MOSAIK_LOG=debug background mosaik-status >out 2>log
	eventually grep -q alpn=/mosaik/report log
	stop "$pid_plain"
	status_of "$pid"
	kill -CONT "$pid_frozen"
	run -1 grep '^silent: hub' out
}

@test "producers that stop while the daemon of their host is down have not vanished" {
	daemon hub shipped
	producer plain --follow spool
	producer edge --replicated --follow shipped
	for name in plain edge; do eventually grep -qa $name hub/known-stores.spools; done
	for pid in "$pid_hub" "$pid_plain" "$pid_edge"; do stop "$pid"; done
	daemon hub shipped
	eventually is_healthy shipped
	run -1 has_row '.kind == "spool" or .stream == "spool"'
}

@test "a publisher that has moved to another daemon fires no alert on the first one" {
	daemon hub
	daemon other shipped
	eventually is_healthy shipped
	producer edge --replicated --follow shipped
	eventually grep -qa edge hub/known-stores.spools
	kill -KILL "$pid_hub"
	eventually grep -qa edge other/known-stores.spools
	at_hub='' # the publisher does not learn the new address
	daemon hub
	eventually is_healthy shipped
	eventually eval 'metrics | grep "^mosaik_backlog_stalled.*spool.. 0$"'
}

@test "clean stops are notes, and leave no trace of producers and publishers that have finished" {
	daemon hub shipped
	daemon other "${stores[@]}"
	producer plain --follow spool
	eventually is_healthy "${stores[@]}"
	seq 3 | mosaik-produce --replicated --data cron -w "$(scaled 60)" shipped
	eventually grep -qa spool hub/known-stores.2
	stop "$pid_plain"
	stop "$pid_other"
	has_notes() { [ "$(mosaik-status | tee status.err | grep -c '^note: stopped: ')" = $((${#stores[@]} + 1)) ]; }
	eventually has_notes
	eventually mosaik-status
	run -1 grep -E '^mosaik_(absent|backlog_stalled).* 1$' <(metrics)
	run -1 has_row '.kind == "spool" or .stream == "spool"'
	mosaik-node dismiss 'map map'
	run -69 mosaik-status set
}

@test "a store that returns without its disk is reported until that is accepted" {
	daemon hub
	ready mosaik-map serve conf --lan --data lost </dev/null
	eventually grep -qa conf hub/known-stores.2
	kill -KILL "$pid"
	eventually eval 'mosaik-status | grep "^absent: "'
	ready mosaik-map serve conf --lan --data empty </dev/null
	eventually eval "mosaik-status | grep \"^replaced: map 'conf' may have lost its data\""
	metrics | grep '^mosaik_absent{kind="map",name="conf".* 1$'
	mosaik-node dismiss conf
	eventually is_healthy conf
}

@test "a host that is removed is no longer absent" {
	daemon hub
	daemon other
	eventually grep -qa other hub/known-stores.2
	kill -KILL "$pid_other"
	eventually eval 'mosaik-status | grep "^absent: the daemon other"'
	mosaik-node remove other
	eventually is_healthy
}
