# browser.bash - controls headless Chromium. Load it after helper.bash.
# shellcheck disable=SC2154  # helper.bash sets pid

start_browser() {
	mkfifo commands results
	background sh -c 'exec "$0" profile <commands >results' "$BATS_TEST_DIRNAME/../net/browser.py" 2>browser.log
	browser_pid=$pid
	exec 8>commands 7<results
}

teardown() {
	exec 8>&-
	[ -z "${browser_pid:-}" ] || status_of "$browser_pid" 90 || true
	teardown_network
}

# browser COMMAND [ARGUMENT]: sets $result.
browser() {
	echo "$*" >&8
	read -r -t "$(scaled 110)" result <&7
	echo "$*: $result" >browser.err
}

holds() { browser eval "$1" && [ "$result" = true ]; } # EXPRESSION

# shows SELECTOR TEXT: a visible element contains the text.
shows() {
	browser eval "[...document.querySelectorAll('$1')].filter(e => e.checkVisibility()).map(e => e.textContent)"
	[[ $result == *"$2"* ]]
}
