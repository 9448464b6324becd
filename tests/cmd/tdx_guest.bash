# tdx_guest.bash - a mock TDX guest under a test root; see tests/net/tdx_platform.c.

# start_guest DIRECTORY: mosaik-tdx quote then uses the mock, and DIRECTORY/policy trusts its root
start_guest() {
	mkdir -p "$1"
	background "$(dirname "$MOSAIK_BIN")/tests/net/tdx_platform" "$1" >"$1/started"
	eventually test -s "$1/started"
	echo "root root.pem" >"$1/policy"
	MOSAIK_TDX_TSM=$(realpath "$1")/tsm
	export MOSAIK_TDX_TSM
}
