#!/usr/bin/env bats
# Commands that we run for somebody who sits at a terminal: Ctrl-Z, fg and bg.
load helper

# A shell with job control on a terminal of its own; `keys` types, what it shows is in `screen`.
sit_down() {
	command -v script >/dev/null || skip "no script(1)"
	mkfifo keys
	exec 8<>keys
	TERM=dumb background script -qfc "bash --norc --noprofile -i" screen <keys >/dev/null 2>&1
	eventually grep -q 'bash.*[#$] ' screen
}

keys() { printf '%b' "$1" >&8; }
shows() { eventually grep -q "$1" screen; }

@test "a terminal gets the control characters of data as text, and a pipe gets them unchanged" {
	command -v script >/dev/null || skip "no script(1)"
	local data=$'\e]0;title\a\xc2\x9b2J \xc3\xa9' shown='\x1b]0;title\x07\xc2\x9b2J é' command
	ready mosaik-pqueue serve -q jobs
	mosaik-pqueue push -w "$(scaled 30)" jobs 1 "$data" "$data"
	for command in 'min jobs -o value' 'work jobs --attempts 1 -c 1 -- false' 'ls jobs --failed'; do
		script -qec "mosaik-pqueue $command" /dev/null </dev/null >screen
		grep -qF "$shown" screen
		run ! env LC_ALL=C grep -qa $'\e]\\|\x9b' screen
	done
	mosaik-pqueue ls jobs --failed | grep -qaF "$data"

	yes "$data" | head -n 20000 >records
	background mosaik-produce -q hooks <records
	script -qec 'mosaik-consume -q -c 20000 hooks' /dev/null </dev/null >screen
	[ "$(grep -cxF "$shown"$'\r' screen)" = 20000 ]
}

# Stopped as a job, its command too: the shell answers. state_of PID: T while it is stopped.
state_of() { ps -o stat= -p "$1" | cut -c1; }
is_stopped() { [ "$(state_of "$(cat child)")" = T ]; }
is_going_on() { [ "$(state_of "$(cat child)")" = S ]; }

stop_and_go_on() { # COMMAND...: that wraps another
	sit_down
	keys "$* sh -c 'echo \$\$ >child; read -r line; echo \"it says \$line\"; exit 7'\n"
	eventually test -s child
	keys '\x1a'
	shows 'Stopped'
	keys 'echo $((6 * 7)) is back\n'
	shows '42 is back'
	eventually is_stopped
	keys 'fg\n'
	eventually is_going_on
	keys 'hello\n'
	shows 'it says hello'
	keys 'echo it ended with $?\n'
	shows 'it ended with 7'
}

@test "Ctrl-Z stops a member with its command, fg takes both up again" {
	stop_and_go_on mosaik-catalog announce -t x --
}

@test "Ctrl-Z stops a locker with its command, fg takes both up again" {
	start_lock_server
	stop_and_go_on mosaik-group lock b --
}

@test "Ctrl-C stops the processes that a lock's command has left, and the status is an error" {
	start_lock_server
	sit_down
	keys "mosaik-group lock b --grace 1h -- sh -c 'tail -f /dev/null & echo \$\$ >child'; echo it ended with \$?\n"
	eventually test -s child
	has_left_foreground() { [ "$(ps -o tpgid= -p "$(pgrep -g "$(cat child)" tail)")" -ne "$(cat child)" ]; }
	eventually has_left_foreground
	keys '\x03'
	shows 'it ended with 125'
}

@test "a command in the background that reads the terminal stops the job; fg brings it to the front" {
	sit_down
	keys "mosaik-catalog announce -t x -- sh -c 'echo \$\$ >child; read -r line; echo \"it says \$line\"' &\n"
	eventually test -s child
	eventually is_stopped
	keys 'fg\n'
	eventually is_going_on
	keys 'hello\n'
	shows 'it says hello'
}

@test "a locker that stays stopped loses the lock that keepers gave it, and its command ends" {
	start_lock_server
	sit_down
	keys "mosaik-group lock b -- sh -c 'echo \$\$ >child; exec tail -f /dev/null'\n"
	eventually test -s child
	keys '\x1a'
	shows 'Stopped'
	is_gone() { ! kill -0 "$(cat child)"; }
	eventually is_gone
	keys 'fg\n'
	shows 'the lock was lost'
	keys 'echo it ended with $?\n'
	shows 'it ended with 123'
}
