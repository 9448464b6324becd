#!/usr/bin/env bats
# The status page in headless Chromium. With SCREENSHOTS=DIRECTORY, the test saves a picture of each state.
load helper
load browser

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
	eventually shows '#stores tr' '<script>good1 crash3 of 3web'
	eventually shows '#stores tr' 'confgood1 crash3 of 3web'
	eventually shows '#stores tr' 'lock groupgood1 crash3 of 3web'
	background mosaik-group lock --name app1 -w "$(scaled 60)" deploy/web -- tail --pid $$ -f /dev/null 2>lock.err
	eventually shows '#locks tr' deploy/webapp1
	eventually shows '#backlogs tr' '<b>orders / billingno consumer 1,000'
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
	eventually shows '#stores tr' 'confdegradedno crash2 of 3'
	fits_screens degraded
	browser eval 'filter.focus()'
	browser type 'MAP conf'
	eventually shows '#stores' '1 of 3 rows'
	run ! shows '#stores' 'lock group'

	kill "$gateway"
	status_of "$gateway"
	eventually shows '#stale' 'the gateway does not answer'
	fits_screens stale
	start_gateway
	eventually holds 'document.getElementById("stale").hidden'
	browser errors
	[ "$result" = '[]' ]
}
