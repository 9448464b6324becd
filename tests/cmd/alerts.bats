#!/usr/bin/env bats
# The shipped alert rules, evaluated by promtool.
load helper

setup() {
	setup_network
	command -v promtool || skip "needs promtool"
	cp "$BATS_TEST_DIRNAME/../../cmd/package/alerts.yml" rules.yml
}

# fires 'ALERT...' 'SERIES=VALUES'...: exactly these alerts fire, once each, after 30 minutes. A value lasts a minute.
fires() {
	jq -n --arg alerts "$1" '{
		rule_files: ["rules.yml"],
		tests: [{
			interval: "1m",
			input_series: [$ARGS.positional[] | capture("(?<series>.*)=(?<values>.*)")],
			promql_expr_test: [{
				expr: "count by (alertname) (ALERTS{alertstate=\"firing\"})",
				eval_time: "30m",
				exp_samples: [$alerts | split(" ")[] | {labels: "{alertname=\"Mosaik\(.)\"}", value: 1}]
			}]
		}]
	}' --args "${@:2}" >test.yml
	promtool test rules test.yml
}

online='mosaik_store_online{store="conf"}=1+0x30'

# Prints the backlog series of a running producer's stream, as if the backlog grew and aged for half an hour.
unread_series() {
	mosaik-catalog metrics "$(mosaik-catalog backlog "$1" -o producer)" |
		awk '/^mosaik_backlog_/ { print $1 "=" $2 ($1 ~ /backlog_(records|oldest)/ ? "+60x30" : "+0x30") }'
}

@test "each fault of a node or store fires its alert, and a healthy store fires none" {
	fires '' "$online" 'up{job="mosaik"}=1+0x30' mosaik_store_voters{,_up}=3+0x30 mosaik_store_disk_free_bytes=2e9+0x30 \
		mosaik_{troubles,store_disk_fault,store_jobs_failed,backlog_failed_records}=0+0x30
	fires NoFile mosaik_backlog_no_file=1+0x30
	fires NoSource mosaik_backlog_no_source=1+0x30
	fires NodeDown 'up{job="mosaik"}=0+0x30'
	fires VoterDown "$online" mosaik_store_voters=3+0x30 mosaik_store_voters_up=2+0x30
	fires StoreOffline "${online/=1/=0}"
	fires NoQuorum mosaik_store_online=0+0x30 mosaik_store_voters=3+0x30 mosaik_store_voters_up=1+0x30
	fires TooFewVoters "$online" mosaik_store_voters{,_up}=1+0x30
	fires 'DiskLow DiskFault Fault JobsFailed' "$online" mosaik_{troubles,store_{disk_fault,disk_free_bytes,jobs_failed}}=1+0x30
}

@test "a gateway fires an alert if many of its requests fail, or if it is cut off" {
	local requests=mosaik_gateway_requests_total
	fires '' mosaik_gateway_connected=1+0x30 "$requests"'{code="'{200,404}'"}=0+100x30' "$requests"'{code="503"}=0+1x30'
	fires GatewayErrors mosaik_gateway_connected=1+0x30 "$requests"'{code="200"}=0+100x30' "$requests"'{code="504"}=0+10x30'
	fires GatewayTokens mosaik_gateway_token_fault=1+0x30
	fires GatewayCutOff mosaik_gateway_connected=0+0x30 "$requests"'{code="503"}=0+10x30'
}

@test "a dead host fires one alert for all of its stores" {
	local series=() labels
	for labels in '{instance="'{a,b}'",store="'{x,y,z}'"}'; do
		series+=("mosaik_store_online$labels=1+0x30" "mosaik_store_voters$labels=3+0x30")
		series+=("mosaik_store_voters_up$labels=2+0x30")
	done
	fires 'NodeDown VoterDown' 'up{job="mosaik",instance="c"}=0+0x30' "${series[@]}"
}

@test "a queue fires one alert, whether it has no worker or a hung one" {
	local waiting=(mosaik_store_jobs_ready=49+0x30 mosaik_store_jobs_oldest_age_seconds=0+60x30)
	fires JobsOld "${waiting[@]}" mosaik_store_jobs_running=1+0x30
	fires JobsWaiting "${waiting[@]}" mosaik_store_jobs_running=0+0x30
	fires '' "${waiting[0]}" mosaik_store_jobs_oldest_age_seconds=30+0x30 mosaik_store_jobs_running=1+0x30
}

@test "a hold silences the alerts about waiting work, but not those about failures or other queues and groups" {
	local jobs=(mosaik_store_{jobs_{ready,retrying},online}'{store="a"}=1+0x30' 'mosaik_store_jobs_running{store="a"}=0+0x30'
		'mosaik_store_jobs_oldest_age_seconds{store="a"}=0+60x30')
	local records=(mosaik_backlog_{records,oldest_age_seconds}'{stream="s",group="a"}=0+60x30')
	fires '' "${jobs[@]}" 'mosaik_store_on_hold{store="a"}=1+0x30'
	fires JobsFailed "${jobs[@]}" mosaik_store_{on_hold,jobs_failed}'{store="a"}=1+0x30'
	fires 'JobsWaiting JobsRetrying' "${jobs[@]}" 'mosaik_store_on_hold{store="a"}=1+0x10 0+0x20' \
		mosaik_store_{on_hold,online}'{store="b"}=1+0x30' \
		'mosaik_store_on_hold{store="a",instance="cut off"}=1+0x30' 'mosaik_store_online{store="a",instance="cut off"}=0+0x30'
	fires '' "${records[@]}" 'mosaik_backlog_on_hold{stream="s",group="a"}=1+0x30'
	fires BacklogOld "${records[@]}" 'mosaik_backlog_on_hold{stream="s",group="'{'a"}=0','b"}=1'}+0x30
}

@test "an election does not restart the time of a backlog's alert" {
	fires BacklogGrowing 'mosaik_backlog_records{instance="a"}=0+9x25 stale' 'mosaik_backlog_records{instance="b"}=_x26 234+9x4' \
		'mosaik_backlog_oldest_age_seconds{instance="'{'a"}=90+0x25 stale','b"}=_x26 90+0x4'}
}

@test "every rule has a severity and a summary" {
	promtool check rules rules.yml
	[ "$(grep -c 'severity: ' rules.yml) $(grep -c 'summary: ' rules.yml)" = "$(grep -c 'alert: ' rules.yml | sed 's/.*/& &/')" ]
}

@test "a memory budget and a quota fire their alerts above 80%" {
	fires '' mosaik_{memory_used,store_memory}_bytes=79+0x30 mosaik_{memory_budget,store_quota}_bytes=100+0x30
	fires MemoryLow mosaik_{memory_used,store_memory}_bytes=81+0x30 mosaik_memory_budget_bytes=100+0x30
	fires QuotaLow mosaik_store_memory_bytes=81+0x30 mosaik_store_quota_bytes=100+0x30
}

@test "slow syncs fire an alert, but a busy disk, an idle one and a single slow write do not" {
	fires SlowSyncs mosaik_syncs_total=0+100x30 mosaik_sync_seconds_total=0+30x30
	fires SlowSyncs mosaik_spool_write_seconds=0.8+0x30
	fires '' mosaik_syncs_total=0+9000x30 mosaik_sync_seconds_total=0+450x30 mosaik_spool_write_seconds=0.1+0x30
	fires '' mosaik_sync{s,_seconds}_total=7+0x30
	fires '' 'mosaik_syncs_total=0x26 1x3' 'mosaik_sync_seconds_total=0x26 5x3' 'mosaik_spool_write_seconds=_x27 5 stale'
}

@test "losses fire an alert for as long as they are counted" {
	fires 'DeadLetters RecordsLost' mosaik_backlog_{failed,lost}_records='0 3+0x30'
	fires '' mosaik_backlog_{failed,lost}_records='3+0x25 0+0x5'
}

@test "an absence fires an alert unless one daemon has seen the goodbye" {
	fires Absent 'mosaik_absent{instance="a",name="conf"}=1+0x30'
	fires '' 'mosaik_absent{instance="a",name="conf"}=1+0x30' 'mosaik_absent{instance="b",name="conf"}=0+0x30'
}

@test "an unread collector fires no alert, but an unread spool and the source of a stopped collector do" {
	local series collector
	ready mosaik-produce --data collected --keep 7d --collect logs all-logs
	collector=$pid
	ready mosaik-produce --data source --keep 1G --follow -m line logs
	ready mosaik-produce --data spool --follow -m job jobs
	has_record() { [ "$(mosaik-catalog backlog "$1" -o records)" = 1 ]; }
	eventually has_record all-logs
	eventually has_record jobs
	mapfile -t series < <(unread_series all-logs)
	[[ ${series[*]} == *mosaik_backlog_records* ]]
	fires '' "$online" "${series[@]}"
	kill "$collector"
	status_of "$collector"
	for stream in jobs logs; do
		mapfile -t series < <(unread_series $stream)
		fires BacklogOld "$online" "${series[@]}"
	done
}

@test "the metrics of a replicated stream fire the alerts for its voters, backlog, failed records and damage" {
	local series
	ready mosaik-bootstrap -b 127.0.0.1:0 --data data --serve 'stream orders --keep all --lan --retry 1' >/dev/null 2>daemon.err
	mosaik-produce --replicated -w "$(scaled 60)" -m bad orders
	background mosaik-consume --as billing orders -- false 2>member.err
	has_metric() { mosaik-catalog metrics >metrics && grep -x "mosaik_$1" metrics; }
	eventually has_metric 'backlog_failed_records{stream="orders",.*"billing".*} 1'
	kill "$pid"
	status_of "$pid"
	mosaik-produce --replicated -m waiting orders
	eventually has_metric 'backlog_records{stream="orders",.*"billing".*} 1'
	has_metric 'store_entries{kind="stream",store="orders"} 2'
	has_metric 'store_disk_free_bytes{kind="stream",store="orders"} [0-9]*'
	eventually grep -rq waiting data --include '0*'
	printf damage | dd of="$(find data -name 00000000000000000000)" bs=1 seek=80 conv=notrunc status=none
	background mosaik-consume --from begin orders >/dev/null 2>&1
	eventually has_metric 'troubles [1-9]'
	promtool check metrics <metrics
	mapfile -t series < <(awk '/^mosaik_backlog_(records|oldest|failed)/ { print $1 "=" $2 "+60x30"; next }
		/^mosaik_(backlog|troubles|store_(online|voters[{]|disk_fault))/ { print $1 "=" $2 "+0x30" }' metrics)
	fires 'TooFewVoters BacklogOld DeadLetters Fault' "$online" "${series[@]}"
}
