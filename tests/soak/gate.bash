# shellcheck shell=bash
# . gate.bash OLD_BIN open|closed   - the state from which a test upgrades a cluster.
#
#     open     the older version creates the cluster, so its own features work
#     closed   the cluster comes from version 0.4, and that upgrade was never ended
#
# Sets GATE, and GATED_STATUS, the exit status of a command of version 0.5 before end-upgrade.
# GATED_FORM is the form in which a stream stores records until then. If it is "compressed", all features of 0.6 work.
# shellcheck disable=SC2034 # the tests read the variables
gate_sample=$(realpath "$(dirname "${BASH_SOURCE[0]}")/../stores/gate-1.tar.gz")
GATE=$2
[[ $("$1/mosaik-map" -V) != *" 0."[1-4].* ]] || GATE=absent
case $GATE in
open) GATED_STATUS=0 ;;
closed | absent) GATED_STATUS=76 ;;
*) echo "the gate is open or closed, not '$GATE'" >&2 && exit 64 ;;
esac
GATED_FORM=compressed
[[ $GATE == open && $("$1/mosaik-map" -V) != *" 0.5."* ]] || GATED_FORM=plain

# For a closed gate, fills a daemon's data directory with a lock group and a map of version 0.4, and adds the map to `stores`.
# The groups that are created beside them start closed too.
gate_prepare() { # DIRECTORY
	[ "$GATE" = closed ] || return 0
	tar -xzf "$gate_sample" closed && mkdir -m 700 "$1" &&
		mv closed/bootstrap.key closed/locks-* "$(dirname "$(grep -lx 'kind map' closed/*/label)")" "$1" || return
	export MOSAIK_NETWORK=stored
	stores+=('map m --lan')
}
