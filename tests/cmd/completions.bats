#!/usr/bin/env bats
# What a shell offers behind the cursor. tests/lint/options holds the options against the programs; here are the names.
load helper

files=$BATS_TEST_DIRNAME/../../completions

setup() {
	setup_network
	unset MOSAIK_NETWORK
	mosaik-key network >"my net"
	ready mosaik-produce --network-file "my net" -q alpha <>"$(mkfifo silence; echo silence)"
	ready mosaik-produce -n word -q beta <>silence
	background mosaik-map -n word -q serve conf <>silence
	background mosaik-group -n word -q join jobs <>silence >/dev/null
	mosaik-catalog -n word wait --group jobs -W "$(scaled 10)"
	listed() { mosaik-catalog -n word -o name groups | grep -q "^map conf "; }
	eventually listed
}

# offered WORD...: what bash offers for the last word, with the others before it as they are typed
offered() {
	local COMP_WORDS=("$@") COMP_CWORD=$(($# - 1)) COMPREPLY=()
	_mosaik "$1" "${COMP_WORDS[COMP_CWORD]}" "${COMP_WORDS[COMP_CWORD - 1]}"
	echo "${COMPREPLY[*]}"
}

@test "bash: names of the network that the line or the environment says" {
	HOME=$PWD
	source "$files/bash/mosaik"
	[ "$(offered mosaik-consume --network-file 'my\ net' '')" = alpha ]
	[ "$(offered mosaik-consume --network-file '"my net"' a)" = alpha ]
	# shellcheck disable=SC2088  # the completion expands the tilde
	[ "$(offered mosaik-consume --network-file = '~/my\ net' -q '')" = alpha ]
	[ "$(offered mosaik-consume -n word '')" = beta ]
	[ "$(offered mosaik consume --network = word '')" = beta ]
	[ "$(offered mosaik-consume '')" = "" ]
	[ "$(MOSAIK_NETWORK=word offered mosaik-consume '')" = beta ]
	[ "$(MOSAIK_NETWORK=word offered mosaik-consume --network-file 'my\ net' '')" = alpha ]
	export MOSAIK_NETWORK_FILE="my net"
	[ "$(offered mosaik-consume '')" = alpha ]
	[ "$(offered mosaik-key '' | tr ' ' '\n' | grep -x network)" = network ]
	# after the subcommand comes the store, or the group; behind it anything
	[ "$(offered mosaik-map -n word -q get '')" = conf ]
	[ "$(offered mosaik map get -n word c)" = conf ]
	[ "$(offered mosaik-group -n word status '')" = jobs ]
	[ "$(offered mosaik-vec -n word get '')" = "" ]
	[ "$(offered mosaik-map -n word get conf '')" = "" ]
	[ "$(offered mosaik-produce --on-long = c)" = cut ]
	[ "$(offered mosaik-produce --on-slow =)" = "block disconnect drop" ]
	compopt() { :; }     # there is no terminal
	mkdir folder
	[ "$(offered mosaik-map serve conf --data fo)" = folder ]
	[ "$(offered mosaik-map get conf --network-file my)" = "my net" ]
}

@test "fish: the same" {
	command -v fish >/dev/null || skip "fish is not installed"
	export HOME=$PWD
	stores() { fish --no-config -c 'set -p fish_function_path $argv[1]/functions; source $argv[1]/$argv[2].fish; complete -C $argv[3]' "$files/fish" "${1%% *}" "$1"; }
	offer() { stores "$1" | grep -oE '^(alpha|beta)' || true; }
	[ "$(offer "mosaik-consume --network-file 'my net' ")" = alpha ]
	[ "$(offer "mosaik-consume --network-file=~/my\\ net ")" = alpha ]
	[ "$(offer "mosaik-consume -n word ")" = beta ]
	[ "$(offer "mosaik-consume ")" = "" ]
	[ "$(MOSAIK_NETWORK=word offer "mosaik-consume ")" = beta ]
	[ "$(MOSAIK_NETWORK_FILE="my net" offer "mosaik-consume ")" = alpha ]
	[ "$(stores "mosaik-map -n word get ")" = conf ]
	[ "$(stores "mosaik-group -n word status ")" = jobs ]
	[ "$(stores "mosaik-vec -n word get ")" = "" ]
	mkdir folder
	[ "$(stores "mosaik-map serve conf --data fo")" = folder/ ]
	[ "$(stores "mosaik-group join jobs -k fo")" = folder/ ]
	[ "$(stores "mosaik-backup list fo")" = folder/ ]
	[ "$(stores "mosaik-tdx show fo")" = folder/ ]
	[ "$(stores "mosaik-access revoke fo")" = folder/ ]
	[ "$(stores "mosaik-node dr")" = drain ]
	[ "$(stores "mosaik-node remove fo")" = "" ]
}

@test "zsh: the same" {
	command -v zsh >/dev/null || skip "zsh is not installed"
	export HOME=$PWD
	# Only the function that finds the names: without a terminal, zsh completes nothing.
	offer() {
		sed -n '/^_mosaik_names()/,/^}/p' "$files/zsh/_mosaik" >names
		zsh -f -c 'typeset -A opt_args; opt_args=("$@[2,-1]"); compadd() { print -r -- $names }; source ./names; _mosaik_names streams || true' zsh "$@"
	}
	[ "$(offer x --network-file 'my\ net')" = alpha ]
	# shellcheck disable=SC2088  # the completion expands the tilde
	[ "$(offer x --network-file '~/my\ net')" = alpha ]
	[ "$(offer x -n word)" = beta ]
	[ "$(offer x)" = "" ]
	[ "$(MOSAIK_NETWORK=word offer x)" = beta ]
	[ "$(MOSAIK_NETWORK_FILE="my net" offer x)" = alpha ]
	stores() {
		sed -n '/^_mosaik_stores()/,/^}/p' "$files/zsh/_mosaik-group" >names
		zsh -f -c 'words=("$@" ""); CURRENT=$#words service=$1; compadd() { print -r -- $names }; source ./names; _mosaik_stores' zsh "$@"
	}
	[ "$(stores mosaik-map -n word get)" = conf ]
	[ "$(stores mosaik-group -n word status)" = jobs ]
	[ "$(stores mosaik-vec -n word get)" = "" ]
}
