# gateway.bash - starts gateways, and sends them requests with curl.

export no_proxy="*"

# gateway NAME [OPTION...]: listens on the socket ./NAME, which later requests use. Its pid is pid_NAME.
gateway() {
	socket=$1
	ready mosaik-gateway --listen "./$1" -W "$(scaled 30)" "${@:2}" >/dev/null 2>>"$1.err"
	declare -g "pid_$1=$pid"
}

# tcp_gateway [ADDRESS]: exports GATEWAY and TOKEN.
tcp_gateway() {
	export TOKEN=0123456789abcdef0123456789abcdef GATEWAY
	(umask 077 && echo "$TOKEN" >token)
	ready mosaik-gateway --listen "${1:-127.0.0.1:0}" --token-file token -W "$(scaled 30)" "${@:2}" >url 2>>gateway.err
	GATEWAY=$(<url)
}

# daemon 'KIND NAME [OPTION...]'...: a lock server that serves these stores.
daemon() {
	local store words verb
	ready mosaik-bootstrap -q --data data -b "${daemon_address:=$(free_address)}" "${@/#/--serve=}" >/dev/null 2>>daemon.err
	declare -g "pid_daemon=$pid"
	for store; do
		read -r -a words <<<"$store"
		[ "${words[0]}" = stream ] && verb=info || verb=dump
		"mosaik-${words[0]}" "$verb" "${words[1]}" -w "$(scaled 30)" >/dev/null
	done
}

# get STATUS ROUTE [CURL OPTION...]: fails unless the response has this status. Sets $reply.
get() {
	reply=$(curl -sSg -m "$(scaled 90)" --unix-socket "$socket" -w '%{http_code}' "localhost/v1/$2" "${@:3}") || return
	[ "${reply: -3}" = "$1" ] || { echo "$2 ${*:3}: expected $1, got ${reply:0:1000}"; return 1; }
	reply=${reply%???}
	reply=${reply%$'\n'}
}

# post STATUS ROUTE [BODY [PATTERN]]: the response must also match the pattern.
post() {
	get "$1" "$2" --data-binary "${3:-}" || return
	# shellcheck disable=SC2053
	[[ $reply == ${4-*} ]] || { echo "$2 $3: expected $4, got $reply"; return 1; }
}

# post_later ROUTE BODY: in the background; the response goes to stdout.
post_later() { background curl -sN --unix-socket "$socket" -d "$2" "localhost/v1/$1"; }

# lease_of JSON: prints the body for renew, ack, fail or release.
lease_of() { [[ $1 =~ \"lease\":\"[^\"]+\" ]] && echo "{${BASH_REMATCH[0]}}"; }
# cursor_of JSON: prints that member.
cursor_of() { [[ $1 =~ \"cursor\":\"[^\"]+\" ]] && echo "${BASH_REMATCH[0]}"; }
