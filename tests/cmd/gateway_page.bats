#!/usr/bin/env bats
# The status page in headless Chromium. With SCREENSHOTS=DIRECTORY, the test saves a picture of each state.
load helper
load browser
load pool

fits_screens() { # STATE
	local width scheme
	for width in 360 1280; do
		for scheme in dark light; do
			browser screen "$width $scheme"
			holds 'document.documentElement.scrollWidth <= innerWidth'
			[ -z "${SCREENSHOTS:-}" ] || browser screenshot "$SCREENSHOTS/$1-$width-$scheme.png"
		done
	done
}

start_gateway() {
	ready mosaik-gateway --listen "$address" --token-file token >/dev/null 2>gateway.err
	gateway=$pid
}

# answer_with ARGUMENTS: the page receives this Response from now on, as from a faulty proxy.
answer_with() { browser eval "fetch = async () => new Response($1)"; }

# has_cell TABLE ROW HEADING TEXT
has_cell() {
	local rows="[...document.querySelectorAll('#$1 tr')]"
	local column="[...${rows}[0].cells].findIndex(cell => cell.textContent === '$3')"
	holds "$rows.find(row => row.cells[0].textContent === '$2').cells[$column].textContent === '$4'"
}

filter_by() {
	browser eval 'filter.focus(); filter.select()'
	browser type "$1"
}

@test "the page asks for the token, shows names as text, and reports a killed replica and stale data" {
	command -v chromium >/dev/null || skip "needs chromium"
	for n in 1 2 3; do
		ready mosaik-bootstrap -b "$(free_address)" --name "web$n" --data "data$n" \
			--serve 'map conf --expect 3' --serve 'set <script> --expect 3' >/dev/null 2>"web$n.err"
	done
	replica=$pid
	seq 1200 >records
	ready mosaik-produce --name app1 --data spool --keep 1M --linger inf '<b>orders' <records 2>producer.err
	mosaik-consume --as billing --from begin -c 200 '<b>orders' >/dev/null
	(umask 077 && openssl rand -hex 16 >token)
	address=$(free_address)
	start_gateway
	start_browser

	browser open "http://$address/"
	eventually shows '#login' 'Enter the token'
	browser type wrong
	eventually shows '#login' 'refused the token'
	browser type "$(<token)"
	eventually shows '#verdict' healthy
	browser eval 'sessionStorage.setItem("mosaik-token", "x".repeat(40000))' # status 431
	eventually shows '#login' 'refused the token'
	browser type "$(<token)"
	eventually shows '#verdict' healthy
	eventually shows '#stores tr' '<script>good1 crash3 of 3web'
	eventually shows '#stores tr' 'confgood1 crash3 of 3web'
	eventually shows '#stores tr' 'lock groupgood1 crash3 of 3web'
	background mosaik-group lock --name app1 -w "$(scaled 60)" deploy/web -- tail --pid $$ -f /dev/null 2>lock.err
	eventually shows '#locks tr' deploy/webapp1
	eventually shows '#gateways tr' "$address"
	eventually shows '#backlogs tr' '<b>orders / billingno consumer1,000'
	eventually shows '#backlogs tr' ' ssteadygroup'
	eventually holds '/app1[1-9][0-9]* s/.test(locks.textContent)'
	eventually holds '/web1up[0-9.]+ .iB127.0.0.1:/.test(addresses.textContent)'
	shows '#network' "$(mosaik-status -j | jq -r .network)"
	eventually shows '#hosts line' 'web1 and web2: direct'
	eventually holds 'document.querySelector("#backlogs path").getAttribute("d").includes("L")'
	holds 'document.scripts.length === 1 && document.cookie === "" && localStorage.length === 0 && location.search === ""'
	fits_screens healthy

	kill -KILL "$replica"
	eventually shows '#verdict' degraded
	eventually shows '#reasons' 'voter-down web3'
	eventually shows '#reasons code' 'mosaik node remove web3'
	eventually shows '#hosts .bad' web3
	eventually shows '#stores tr' 'confdegradedno crash2 of 3, 1 down'
	filter_by down
	shows '#addresses' web3
	run ! shows '#addresses' web1
	filter_by ' '
	fits_screens degraded
	has_cell stores conf Hosts 'web1, web2, web3'
	filter_by 'MAP conf'
	eventually shows '#stores' '1 of 3 rows'
	run ! shows '#stores' 'lock group'

	kill "$gateway"
	status_of "$gateway"
	eventually shows '#stale' 'the gateway does not answer'
	fits_screens stale
	start_gateway
	eventually holds 'document.getElementById("stale").hidden'

	answer_with '"<html>"'
	eventually shows '#stale' 'cannot read the answer'
	answer_with 'new ReadableStream({pull: stream => stream.error(new TypeError("network error"))})'
	eventually shows '#stale' 'was cut off'
	answer_with '"{}"'
	eventually shows '#stale' 'cannot read the answer'
	answer_with '"", {status: 403}'
	eventually shows '#login' 'refused the token'
	browser errors
	[ "$result" = '[]' ]
}

@test "the page shows the hosts of placed stores and running jobs, and a redraw keeps the selection" {
	command -v chromium >/dev/null || skip "needs chromium"
	start h1 --tag first
	mosaik map create near --on first
	start h10 --tag second
	eventually mosaik pqueue create jobs --on second
	seq 3 | mosaik pqueue add jobs 1 - >keys
	background mosaik pqueue work jobs -- tail --pid $$ -f /dev/null 2>worker.err
	(umask 077 && openssl rand -hex 16 >token)
	address=$(free_address)
	start_gateway
	start_browser
	browser open "http://$address/"
	eventually shows '#login' 'Enter the token'
	browser type "$(<token)"

	eventually has_cell stores near Hosts h1
	eventually has_cell stores jobs Hosts h10
	eventually has_cell stores 'pool registry' Kind pool
	holds '![...document.querySelectorAll("#stores td")].some(cell => cell.textContent === "all")'
	eventually has_cell backlogs jobs Running 1
	eventually has_cell backlogs jobs Waiting 2

	filter_by h1
	shows '#stores' near
	run ! shows '#stores' jobs
	run ! shows '#addresses' h10
	filter_by h10
	shows '#stores' jobs
	run ! shows '#stores' near
	filter_by ' '

	# A figure of the selected row changes; then a row appears above the selected one.
	browser eval 'getSelection().selectAllChildren(document.querySelector("#backlogs td"))'
	mosaik pqueue add jobs 1 4 >>keys
	eventually has_cell backlogs jobs Waiting 3
	holds 'getSelection().toString().trim() === "jobs"'
	browser eval 'getSelection().selectAllChildren(document.querySelector("#stores [data-key=near] td"))'
	mosaik map create earlier --on first
	eventually has_cell stores earlier Hosts h1
	holds 'getSelection().toString().trim() === "near"'
	browser errors
	[ "$result" = '[]' ]
}

@test "the page counts the jobs of a paused queue, and shows failed jobs and records as text" {
	command -v chromium >/dev/null || skip "needs chromium"
	local queue="o'jobs" bold='<b>bold</b>' script='<img src=x onerror=alert(1)>'
	fail_jobs() { # QUEUE
		mosaik pqueue push "$1" 1 "$bold" "$script"
		mosaik pqueue work "$1" --attempts 1 -c 1 --persistent-json -- \
			jq --unbuffered -c '{id, ok: false, error: "<i>no disk</i>"}' 2>>worker.err
	}
	start h1
	for name in "$queue" a; do mosaik pqueue create -q "$name"; done
	for name in orders bare; do mosaik stream create -q $name; done
	fail_jobs "$queue"
	seq 4 | mosaik pqueue add "$queue" 1 - >keys
	seq 2 | mosaik pqueue add "$queue" 1 - --delay 1h >>keys
	background mosaik pqueue work "$queue" -- tail --pid $$ -f /dev/null 2>>worker.err
	eventually eval '[ "$(mosaik pqueue len "$queue" --running)" = 1 ]'
	mosaik pqueue pause "$queue"
	mosaik stream create-group orders büro --attempts 1
	mosaik produce --replicated orders -m "$script"
	run mosaik consume --name worker7 --as büro -c 1 orders -- false
	(umask 077 && for permissions in metrics status "status read:pqueue/* read:stream/*"; do
		echo "$(openssl rand -hex 16) $permissions"
	done >token)
	token_number() { sed -n "$1s/ .*//p" token; }
	address=$(free_address)
	start_gateway
	start_browser
	browser open "http://$address/"
	eventually shows '#login' 'Enter the token'
	browser type "$(token_number 1)"
	eventually shows '#login' 'the token lacks status'
	browser type "$(token_number 2)"

	eventually has_cell backlogs 'orders / büro' Failed 1
	row() { holds "[...document.querySelector('#backlogs [data-key^=\"o\\'\"]').cells].slice(1, 6).map(c => c.textContent).join() === '$1'"; }
	eventually row '1 failed on hold,3,1,2,1'
	run ! shows '#backlogs' bare
	toggle() { browser eval 'document.querySelectorAll("#backlogs button").forEach((_, n) => backlogs.querySelectorAll("button")[n].click())'; }
	toggle
	eventually shows '#backlogs .detail' 'the token lacks read:pqueue/'
	toggle
	browser eval "sessionStorage.setItem('mosaik-token', '$(token_number 3)')"
	toggle
	eventually shows '#backlogs dt' "$bold"
	shows '#backlogs dd' '<i>no disk</i>'
	eventually shows '#backlogs dd' '1 attempt, status 1, on worker7, at '
	holds "[...backlogs.querySelectorAll('pre')].map(e => e.textContent).join() === '$script,$script'"
	holds '!document.querySelector("main b, main i, main img")'
	fits_screens failed
	browser screen '400 light'
	holds '(stores.scrollLeft = 999, stores.scrollLeft > 0 && stores.querySelector("td").getBoundingClientRect().left > 0)'

	for word in on-hold 'on hold'; do
		filter_by "$word"
		shows '#backlogs' '1 of 3 rows'
	done
	filter_by since # a tooltip has that word
	shows '#backlogs' '0 of 3 rows'
	filter_by h1
	shows '#backlogs' 'orders / b'

	# The new problem has the same advice for another queue, and sorts first.
	selected() { browser eval 'getSelection().toString()' && jq -r . <<<"$result"; }
	browser eval 'getSelection().selectAllChildren([...reasons.querySelectorAll("code")].find(e => e.textContent.includes("pqueue")))'
	command=$(selected)
	[[ $(bash -c "$command") == *"$bold"* ]]
	fail_jobs a
	eventually shows '#reasons' "pqueue 'a' has 1 failed job"
	[ "$(selected)" = "$command" ]
	browser errors
	[ "$result" = '[]' ]
}
