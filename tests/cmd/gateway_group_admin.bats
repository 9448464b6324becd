#!/usr/bin/env bats
# The gateway's routes that list and change the consumer groups of a stream.
# tests/run: sanitized
# shellcheck disable=SC2154,SC2016  # helper.bash sets pid, and gateway.bash reply; members expand their own scripts
load helper
load gateway

start() { # [OPTION...]
	daemon "stream s --lan ${*:---keep all}"
	gateway g
	post 200 stream/s/append '{"records":["a","b","c"]}'
}

# Each command appends its record to `ran`, waits for the lock on `gate`, and fails if the file bad-RECORD exists.
member() { background mosaik-consume --as g s -q --arg -- sh -c 'echo "$1" >>ran && flock gate true && [ ! -e "bad-$1" ]' sh 8>&-; }
group_has() { post 200 stream/s/groups '{"as":"g"}' "*$1*"; }
has_run() { [ "$(xargs <ran)" = "$1" ]; }

@test "the lists are those of mosaik-stream, and retry, dismiss and rewind change a running group" {
	start
	post 200 stream/s/groups.json '' '\[\]'
	post 200 stream/s/create-group '{"as":"g","attempts":1}'
	post 200 stream/s/create-group '{"as":"idle","from":"end","ordered":true,"backoff":"2s..1h"}'
	touch bad-{a,b,c}
	member
	eventually group_has '"failed":3'
	post 200 stream/s/groups
	[ "$reply" = "$(mosaik-stream groups s -j)" ]
	post 200 stream/s/failed
	[ "$reply" = "$(mosaik-stream failed s -j | jq -c 'del(.key)')" ]
	post 200 stream/s/failed.json '{"as":"g"}'
	jq -e 'map(.offset) == [0, 1, 2]' <<<"$reply"
	post 200 stream/s/dismiss '{"as":"g","offset":0}' '{"count":1,"lost":0}'
	post 404 stream/s/retry '{"as":"g","offset":0}' '*"applied":"no"*'
	post 200 stream/s/edit-group '{"as":"g","attempts":2,"backoff":"1h"}'
	post 200 stream/s/retry '{"as":"g","offsets":[2,0,2]}' '{"count":1}'
	eventually post 200 stream/s/failed '{"delayed":true}' '*"offset":2,"attempts":1,*"ready_at":[1-9]*'
	rm bad-*
	post 200 stream/s/retry '{"as":"g","all":true,"now":true}' '{"count":1}'
	eventually group_has '"backlog":0,"failed":1'
	post 200 stream/s/rewind '{"as":"g","to":"end-1"}' '{"offset":2,"skipped":0}'
	eventually has_run 'a b c c c c'
	eventually group_has '"members":1'
	post 200 stream/s/edit-group '{"as":"g","attempts":"none","backoff":"none"}'
	post 200 stream/s/groups '{"as":"g"}'
	jq -e '.attempts == null and .backoff == null' <<<"$reply"
	post 409 stream/s/delete-group '{"as":"g"}' '*"in-use"*'
	post 200 stream/s/delete-group '{"as":"idle"}'
	post 404 stream/s/groups '{"as":"idle"}' '*"no-group"*'
}

@test "failed adds the content and key of records that lie in different pages" {
	daemon 'stream s --lan --keep all'
	gateway g
	for key in a b c; do
		printf '{"k":"%s"}\n{"k":"x","pad":"%0600000d"}\n' $key 0
	done | mosaik-produce --replicated s
	post 200 stream/s/create-group '{"as":"g","attempts":1,"order_by":"k"}'
	post 200 stream/s/create-group '{"as":"h","attempts":1}'
	background mosaik-consume --as g --order-by k s -q -- grep -c pad >g.out 2>g.err
	background mosaik-consume --as h s -q -- grep -c pad >h.out 2>h.err
	for group in g h; do
		eventually post 200 stream/s/groups "{\"as\":\"$group\"}" '*"failed":3*'
	done
	post 200 stream/s/failed '{"content":true}'
	[ "$reply" = "$(mosaik-stream failed s --content -j)" ]
	[ "$(jq -r 'select(.group == "g") | .key + (.data | fromjson.k)' <<<"$reply" | xargs)" = 'aa bb cc' ]
}

@test "pause waits until nothing runs, and never denies a hold that it has committed" {
	start
	exec 8>gate && flock 8
	member
	eventually has_run a
	post 504 stream/s/pause '{"as":"g","wait":0.2}' '*"deadline"*"applied":"unknown"*'
	post 200 stream/s/pause '{"as":"g"}' '{"running":1}'
	post_later stream/s/pause '{"as":"g","wait":600}' >idle 8>&-
	flock -u 8
	status_of "$pid"
	[ "$(<idle)" = '{"running":0}' ]
	group_has '"backlog":2,*"is_on_hold":true'
	post 200 stream/s/resume '{"as":"g"}'
	eventually has_run 'a b c'
}

@test "the routes refuse what is incomplete, contradictory or would lose records" {
	start --keep unfinished
	post 400 stream/s/create-group '{"as":"g","from":"end"}' '*"offset"*trim*'
	post 200 stream/s/create-group '{"as":"g","attempts":3}'
	post 200 stream/s/create-group '{"as":"g","attempts":3}'
	post 409 stream/s/create-group '{"as":"g","attempts":4}' '*"exists"*'
	post 200 stream/s/create-group '{"as":"g","attempts":4,"if_absent":true}'
	post 409 stream/s/create-group '{"as":"g","prefix":"a","if_absent":true}' '*"exists"*'
	post 400 stream/s/create-group '{"as":"h","ordered":true,"order_by":"k"}'
	post 400 stream/s/rewind '{"as":"g","to":4}' '*"offset"*'
	post 400 stream/s/rewind '{"as":"g","to":null}'
	post 400 stream/s/edit-group '{"as":"g"}'
	post 400 stream/s/edit-group '{"as":"g","attempts":4294967295}'
	post 400 stream/s/groups '{"as":""}'
	post 404 stream/s/pause '{"as":"nobody"}' '*"no-group"*'
	post 400 stream/s/retry '{"as":"g"}'
	post 400 stream/s/retry '{"as":"g","offset":null}'
	for verb in retry dismiss; do
		for rest in ',"offset":1,"all":true' ',"offsets":[]' ',"offsets":[-1]' ',"offsets":["x"]'; do
			post 400 stream/s/$verb "{\"as\":\"g\"$rest}"
		done
	done
}

@test "a pause keeps waiting when the leader is killed" {
	for n in 1 2 3; do
		mosaik-key gen "key$n" >/dev/null
		background mosaik-stream serve s -q --keep all --lan --expect 3 -i "key$n" --data "d$n"
		replicas[n]=$pid
	done
	eventually has_voter_set 3 mosaik-stream status s
	gateway g
	mosaik-produce --replicated -w "$(scaled 60)" -m a s
	exec 8>gate && flock 8
	member
	eventually has_run a
	post_later stream/s/pause '{"as":"g","wait":600}' >idle 8>&-
	eventually group_has '"is_on_hold":true'
	for n in 1 2 3; do [ "$(mosaik-key pub "key$n")" != "$(mosaik-stream status s -o leader)" ] || break; done
	waiter=$pid
	kill -KILL "${replicas[n]}"
	eventually mosaik-stream edit s --as g --attempts 9
	flock -u 8
	status_of "$waiter"
	[ "$(<idle)" = '{"running":0}' ]
}

@test "no group starts or continues at records that were deleted" {
	daemon 'stream s --keep 1G'
	gateway g
	seq 0 3 | mosaik-produce --replicated s
	mosaik-stream create-group s g
	mosaik-stream trim s 2
	for where in 1 '"-1h"'; do
		post 410 stream/s/rewind "{\"as\":\"g\",\"to\":$where}" '*"missed"*'
		post 410 stream/s/create-group "{\"as\":\"new\",\"from\":$where}" '*"missed"*'
		post 410 stream/s/claim "{\"as\":\"new\",\"from\":$where}" '*"missed"*'
	done
	post 400 stream/s/claim '{"as":"new","from":5}' '*"offset"*'
	post 200 stream/s/claim '{"as":"new","from":"begin"}' '*"seq":2*'
	post 200 stream/s/claim '{"as":"new","from":1}' '*"seq":3*'
}
