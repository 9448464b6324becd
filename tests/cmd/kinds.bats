#!/usr/bin/env bats
# The subcommands that all kinds share, on every kind. Each store is named after its kind, and has the directory SIDE/KIND.
# shellcheck disable=SC2154  # helper.bash sets pid and exit_status
load helper

kinds=(map set vec cell once pqueue group stream)

serve() { # SIDE KIND
	local verb=serve options=(--lan --keep-vote --data "$1/$2")
	[ "$2" != group ] || verb='join'
	[ "$2" != stream ] || options+=(--keep all)
	background "mosaik-$2" "$verb" "$2" "${options[@]}" </dev/null >/dev/null 2>>"$1.err"
	replicas+=("$pid")
}

stop_all() {
	kill "${replicas[@]}"
	for pid in "${replicas[@]}"; do
		status_of "$pid"
		[ "$exit_status" = 0 ]
	done
	replicas=()
}

write() { # WORD KIND
	case $2 in
	map) mosaik-map put map "$1" 1 ;;
	set) mosaik-set add set "$1" ;;
	vec) mosaik-vec push vec "$1" ;;
	cell | once) "mosaik-$2" set "$2" "$1" ;;
	pqueue) mosaik-pqueue push pqueue 1 "$1" job ;;
	group) mosaik-group propose group "$1" ;;
	stream) mosaik-produce --replicated stream -m "$1" ;;
	esac
}

content() { # KIND
	case $1 in
	group) mosaik-group log group ;;
	stream) mosaik-consume --from begin --to end stream ;;
	*) "mosaik-$1" dump "$1" ;;
	esac
}

for_all() { for kind in "${kinds[@]}"; do "$@" "$kind"; done; } # COMMAND...
has_only_kept() { [[ $(content "$1") == *kept* && $(content "$1") != *discarded* ]]; }
has_conflict() { [ "$("mosaik-$1" status "$1" -o split)" = yes ]; }
remembers_set() { grep -qa 'set set' "kept/$1/known-stores.2"; }
note_history() { "mosaik-$1" status "$1" -o lineage >"$1.history"; }
shows_history() { [ "$("mosaik-$1" status "$1" -L --history "$(<"$1.history")" -o lineage)" = "$(<"$1.history")" ]; }
resolve() { background "mosaik-$1" resolve "$1" --discard "$(<"$1.history")" -W "$(scaled 60)" && resolvers+=("$pid"); }
recover() { "mosaik-$1" recover "$1" --lan --data "kept/$1" --from-survivors; }

drop() { # KIND
	"mosaik-$1" drop "$1" --data "kept/$1"
	run ! compgen -G "kept/$1/*/data.mdb"
}

@test "status, resolve, backup, recover and drop work on every kind" {
	export MOSAIK_WAIT
	MOSAIK_WAIT=$(scaled 60)
	for_all serve discarded
	for_all write discarded
	for_all note_history
	stop_all
	for_all serve kept
	for_all write kept
	for_all serve discarded
	for_all eventually has_conflict
	for_all eventually shows_history
	for_all resolve
	for pid in "${resolvers[@]}"; do
		status_of "$pid" 70
		[ "$exit_status" = 0 ]
	done
	for_all eventually has_only_kept
	mosaik-backup save saved
	[ "$(mosaik-backup list saved -o name | sort | xargs)" = 'cell map once pqueue set stream vec' ]
	stop_all
	for_all recover
	for_all serve kept
	for_all eventually has_only_kept
	stop_all
	for_all drop
}

# Locks are leases, so there is nothing to back up or to drop, and two histories merge without an operator.
@test "the lock group has status and recover, and refuses the other repair subcommands" {
	background mosaik-bootstrap -q -b "$(free_address)" --data kept --serve 'map map --lan' >/dev/null
	replicas=("$pid")
	eventually write kept map
	eventually eval 'mosaik-group status --locks -o lineage >before'
	mosaik-backup save saved
	[ "$(mosaik-backup list saved -o name)" = map ]
	run -64 mosaik-group resolve --locks --discard "$(<before)"
	stop_all
	run -64 mosaik-group drop --locks --data kept
	mosaik-group recover --locks --data kept --from-survivors
	background mosaik-bootstrap -q -b "$(free_address)" --data kept >/dev/null
	eventually eval 'mosaik-group status --locks -o lineage >after'
	[ "$(<after)" != "$(<before)" ]
}

@test "the replica of every kind remembers the other stores" {
	for_all serve kept
	for_all eventually remembers_set
}
