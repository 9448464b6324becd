#!/usr/bin/env bats
# Hosts that move: their names lead elsewhere, or their addresses change. Hosts that find each other on their LAN.
load hosts

# on NUMBER PORT COMMAND...: for background and ready, since it takes the place of the shell
on() { exec ip netns exec "mosaik-$$-$1" env MOSAIK_BIND="*:$2" MOSAIK_RUNTIME_DIR="$PWD/run$1" "${@:3}"; }

# move NUMBER FROM TO: the host gets another address
move() {
	ip -n "mosaik-$$-$1" addr del "10.98.0.$2/24" dev eth0
	ip -n "mosaik-$$-$1" addr add "10.98.0.$3/24" dev eth0
}

# arrived COUNT: so many lines, each in its place
arrived() { diff out <(seq "$1"); }

# are_at ADDRESS...: the catalog shows these, and no others but the hub's
are_at() { diff <(on 1 0 mosaik-catalog -j peers | grep -o '10\.98\.0\.[0-9]*' | sort -u) <(printf '%s\n' 10.98.0.1 "$@"); }

@test "a hub whose name moves is found at its new address" {
	local address port
	unshare -m true 2>/dev/null || skip "needs root and unshare -m"
	export MOSAIK_NO_LOCAL=1
	address=$(free_address) port=${address#*:}
	echo "127.0.0.2 hub.test" >hosts
	ready mosaik-bootstrap -b "127.0.0.2:$port" >token
	hub=$pid
	background unshare -m sh -c "mount --bind hosts /etc/hosts && exec mosaik-consume -p hub.test:$port logs" >out 2>consumer.err
	mosaik-produce -q -w "$(scaled 10)" -p "127.0.0.2:$port" -m before logs
	kill "$hub"
	status_of "$hub"
	echo "127.0.0.3 hub.test" >hosts
	ready mosaik-bootstrap -b "127.0.0.3:$port" >token
	mosaik-produce -q -w "$(scaled 10)" -p "127.0.0.3:$port" -m after logs
	eventually eval "diff out <(printf 'before\nafter\n')"
}

# named COMMAND...: runs it with the file `hosts` in place of /etc/hosts
named() { unshare -m sh -c 'mount --bind hosts /etc/hosts && RESOLV_MULTI=on exec "$@"' sh "$@"; }
lists() { [ "$(mosaik-catalog -p "$1" peers | wc -l)" = "$2" ]; }

@test "one name for all nodes forms one network, and a client finds it among dead addresses" {
	local address port
	unshare -m true 2>/dev/null || skip "needs root and unshare -m"
	export MOSAIK_NO_LOCAL=1
	address=$(free_address) port=${address#*:}
	printf '127.0.0.%d peers.test\n' 2 3 4 5 >hosts
	for i in 2 3 4 5; do
		ready unshare -m sh -c 'mount --bind hosts /etc/hosts && RESOLV_MULTI=on exec "$@"' sh \
			mosaik-bootstrap -q -b "127.0.0.$i:$port" -p "peers.test:$port" >"token$i"
	done
	for i in 2 3 4 5; do eventually lists "127.0.0.$i:$port" 4; done
	printf '127.0.0.%d peers.test\n' {10..29} 2 3 4 5 >hosts
	[ "$(named mosaik-catalog -w "$(scaled 20)" -p "peers.test:$port" peers | wc -l)" = 4 ]
}

@test "a client without -w tries every address of a name, whether the dead ones refuse or stay silent" {
	local address port
	unshare -m true 2>/dev/null || skip "needs root and unshare -m"
	export MOSAIK_NO_LOCAL=1
	address=$(free_address) port=${address#*:}
	ready mosaik-bootstrap -q -b "127.0.0.2:$port" >token
	printf '127.0.0.%d peers.test\n' {10..105} 2 >hosts
	for _ in 1 2 3; do named mosaik-catalog -p "peers.test:$port" peers; done
	background python3 -c 'import signal, socket, sys
held = [socket.socket(type=socket.SOCK_DGRAM) for _ in range(40)]
for i, one in enumerate(held):
    one.bind((f"127.0.0.{10 + i}", int(sys.argv[1])))
print("bound", flush=True)
signal.pause()' "$port" >silent
	eventually test -s silent
	printf '127.0.0.%d peers.test\n' {10..49} 2 >hosts
	for _ in 1 2 3; do named mosaik-catalog -p "peers.test:$port" peers; done
}

@test "a link-local address names a host on one link only" {
	run -64 mosaik-consume -p '[fe80::1]:6677' logs
	[[ ${lines[0]} == *"'[fe80::1]:6677' is a link-local address, which other hosts cannot use: give another address of that host" ]]
	run -64 mosaik-consume -b '[FEBf::1]:6677' logs
	run -69 mosaik-consume -w 10ms -p '[fec0::1]:6677' logs
}

@test "when hosts get other addresses, every record arrives once, and the catalog knows" {
	[ "$(id -u)" = 0 ] && command -v ip >/dev/null && host 1 || skip "needs root and ip netns"
	host 2
	host 3
	ready on 1 6677 mosaik-bootstrap >printed
	export MOSAIK_PEERS=10.98.0.1:6677
	mkfifo lines
	exec 8<>lines
	background on 2 0 mosaik-produce logs <lines 2>producer.err
	background on 3 0 mosaik-consume logs >out 2>consumer.err
	seq 1000 >&8
	eventually arrived 1000
	move 3 3 13
	seq 1001 2000 >&8
	eventually arrived 2000
	move 2 2 12
	seq 2001 3000 >&8
	eventually arrived 3000
	eventually are_at 10.98.0.12 10.98.0.13
}

@test "the end of a stream is acknowledged although both hosts move while the last record is processed" {
	[ "$(id -u)" = 0 ] && command -v ip >/dev/null && host 1 || skip "needs root and ip netns"
	host 2
	host 3
	ready on 1 6677 mosaik-bootstrap >printed
	export MOSAIK_PEERS=10.98.0.1:6677
	mkfifo finish
	background on 3 0 mosaik-consume -vv -e logs -- sh -c 'cat >out; read -r _ <finish' 2>consumer.err
	consumer=$pid
	background on 2 0 mosaik-produce -m 1 logs 2>producer.err
	producer=$pid
	eventually grep -q source-ended consumer.err
	move 3 3 13
	move 2 2 12
	echo >finish
	status_of "$consumer"
	[ "$exit_status" = 0 ]
	status_of "$producer"
	[ "$exit_status" = 0 ]
	[ "$(cat out)" = 1 ]
}

@test "the end of a byte stream is acknowledged after a path failure, although its reader has left" {
	[ "$(id -u)" = 0 ] && command -v ip >/dev/null && host 1 || skip "needs root and ip netns"
	host 2
	host 3
	ready on 1 6677 mosaik-bootstrap >printed
	export MOSAIK_PEERS=10.98.0.1:6677
	mkfifo input output
	consume() { on 3 0 mosaik-consume -vv -e --framing raw logs >output; }
	produce() { on 2 0 mosaik-produce --framing raw logs <input; }
	background consume 2>consumer.err
	consumer=$pid
	background produce 2>producer.err
	producer=$pid
	exec 8>input
	echo 1 >&8
	[ "$(head -n 1 output)" = 1 ]
	ip -n "mosaik-$$-3" neigh replace 10.98.0.2 lladdr 02:00:00:00:00:99 dev eth0   # END arrives, but END_ACK does not
	exec 8>&-
	eventually grep -q source-ended consumer.err
	move 3 3 13
	move 2 2 12
	status_of "$consumer"
	[ "$exit_status" = 0 ]
	status_of "$producer"
	[ "$exit_status" = 0 ]
}

@test "a producer calls a consumer unreachable if --max-stall ends during an outage" {
	[ "$(id -u)" = 0 ] && command -v ip >/dev/null && host 1 || skip "needs root and ip netns"
	host 2
	mkfifo lines
	exec 8<>lines
	ready on 1 6677 mosaik-produce --max-stall "$(scaled 5)" logs <lines 2>producer.err
	background on 2 0 mosaik-consume -p 10.98.0.1:6677 logs >out 2>consumer.err
	echo 1 >&8
	eventually arrived 1
	ip -n "mosaik-$$-2" route add blackhole 10.98.0.1/32
	echo 2 >&8
	eventually grep -q 'was unreachable and is disconnected: it missed records (10413)' producer.err
}

# speaks_mdns NUMBER: somebody on that host listens to the LAN
speaks_mdns() { ip netns exec "mosaik-$$-$1" ss -Hlun 'sport = :5353' | grep -q .; }

@test "a node warns if libavahi cannot publish or browse" {
	[ "$(id -u)" = 0 ] && command -v ip >/dev/null && host 1 || skip "needs root and ip netns"
	# A library in which one function fails. The others come from a renamed copy of the real library.
	LC_ALL=C sed 's/libavahi-core\.so\.7/libavahi-real.so.7/' "$(cc -print-file-name=libavahi-core.so)" >libavahi-real.so.7
	for call in avahi_s_entry_group_new avahi_s_service_browser_new; do
		echo "void *$call(void) { return 0; }" |
			cc -shared -fPIC -o libavahi-core.so.7 -Wl,--no-as-needed ./libavahi-real.so.7 -x c -
		LD_LIBRARY_PATH=$PWD ready on 1 0 mosaik-consume --discover mdns logs 2>"$call.err"
		eventually grep -q 'cannot use mDNS' "$call.err"
	done
}

@test "on one LAN the name of the network is enough, if --discover asks for that" {
	[ "$(id -u)" = 0 ] && command -v ip >/dev/null && host 1 || skip "needs root and ip netns"
	host 2
	ready on 2 0 mosaik-consume -n "$MOSAIK_NETWORK-quiet" logs >quiet 2>quiet.err
	MOSAIK_DISCOVER=mdns ready on 1 0 mosaik-consume -n "$MOSAIK_NETWORK-quiet" --discover none logs >quiet 2>quiet.err
	run ! speaks_mdns 1
	run ! speaks_mdns 2
	background on 1 0 mosaik-catalog -n "$MOSAIK_NETWORK-nobody" --discover mdns -w "$(scaled 60)" peers 2>vain.err
	vain=$pid
	background on 1 0 mosaik-consume -n "$MOSAIK_NETWORK-other" --discover mdns logs >strange 2>strange.err
	background on 2 0 mosaik-consume --discover mdns logs >out 2>consumer.err
	on 1 0 mosaik-produce -w "$(scaled 10)" --discover mdns -m hello logs 2>producer.err &
	status_of $!
	[ "$exit_status" = 0 ]
	eventually eval 'diff out <(echo hello)'
	on 1 0 mosaik-catalog --discover mdns -w "$(scaled 5)" peers >peers 2>asker.err &
	status_of $!
	grep -q 10.98.0.2 peers
	on 1 0 mosaik-catalog --discover mdns doctor >checks 2>asker.err &
	status_of $!
	grep -q '^ok.lan.1 nodes are announced on this LAN' checks
	grep -q '^ok.member.* answers and knows ' checks
	speaks_mdns 2
	[ ! -s strange ]
	run -64 mosaik-consume --discover dns logs
	[ "$(awk '{ print $14 + $15 }' "/proc/$vain/stat")" -lt 20 ] # hundredths of a second: whoever waits in vain sleeps
}

# memory_has PID HEX: the writable memory of the process contains these digits, or the bytes that they stand for.
memory_has() {
	python3 - "$@" <<-'END'
		import sys
		pid, digits = sys.argv[1:]
		memory = open(f"/proc/{pid}/mem", "rb", 0)
		for span, mode, *_ in map(str.split, open(f"/proc/{pid}/maps")):
		    start, end = (int(number, 16) for number in span.split("-"))
		    if mode.startswith("rw") and end - start < 1 << 26:
		        memory.seek(start)
		        data = memory.read(end - start)
		        if digits.encode() in data or bytes.fromhex(digits) in data:
		            sys.exit(0)
		sys.exit(3)
	END
}

@test "the mDNS child has no secret, is restarted after a crash, and ends with its parent" {
	[ "$(id -u)" = 0 ] && command -v ip >/dev/null && host 1 || skip "needs root and ip netns"
	new_child() { pgrep -P "$daemon" -x mosaik-mdns | grep -vx "$child"; }
	local child=0 daemon
	host 2
	MOSAIK_NETWORK=$(mosaik-key network)
	ready on 1 6677 mosaik-bootstrap --discover mdns >token 2>log
	daemon=$pid
	memory_has "$daemon" "$MOSAIK_NETWORK"
	for _ in 1 2; do
		eventually new_child
		child=$(new_child)
		run -3 memory_has "$child" "$MOSAIK_NETWORK"
		run -1 grep -z ^MOSAIK_ "/proc/$child/environ"
		builtin kill -KILL "$child"
	done
	[ "$( (on 2 0 mosaik-catalog --discover mdns -w "$(scaled 30)" -o id peers))" = "$(cut -d @ -f 1 token)" ]
	[ "$(grep -c 'mDNS: its child process exited with status 137' log)" = 1 ]
	kill -KILL "$daemon"
	eventually eval '! speaks_mdns 1'
}

@test "a daemon whose mDNS child cannot start after an upgrade asks once for a restart" {
	[ "$(id -u)" = 0 ] && command -v ip >/dev/null && host 1 || skip "needs root and ip netns"
	ldd "$MOSAIK_BIN/mosaik-bootstrap" | grep -q libmosaik || skip "needs the shared library"
	local daemon
	mkdir -p old/bin old/lib
	cp "$MOSAIK_BIN/mosaik-bootstrap" old/bin
	cp -R "$MOSAIK_BIN/../lib/mosaik" old/lib
	MOSAIK_NETWORK=$(mosaik-key network)
	ready on 1 6677 old/bin/mosaik-bootstrap --discover mdns >/dev/null 2>log
	daemon=$pid
	eventually speaks_mdns 1
	rm -r old
	builtin kill -KILL "$(pgrep -P "$daemon" -x mosaik-mdns)"
	eventually grep -q 'cannot use mDNS: an upgrade has removed .*; restart this program' log
	kill "$daemon"
	status_of "$daemon"
	[ "$(grep -c 'restart this program' log)" = 1 ]
	run -1 grep 'status 127' log
}

@test "mDNS finds a host at the last of its many addresses" {
	[ "$(id -u)" = 0 ] && command -v ip >/dev/null && host 1 || skip "needs root and ip netns"
	host 2
	ip -n "mosaik-$$-2" addr flush dev eth0
	for i in {100..119} 0; do ip -n "mosaik-$$-2" addr add "10.98.$i.2/24" dev eth0; done
	ready on 2 0 mosaik-consume --discover mdns logs >out 2>consumer.err
	on 1 0 mosaik-catalog --discover mdns -w "$(scaled 10)" peers >peers 2>asker.err &
	status_of $!
	[ "$(wc -l <peers)" = 1 ]
}

# Announces 1,500 devices from host 2.
flood_mdns() {
	ip netns exec "mosaik-$$-2" python3 - <<-'END'
		import socket, struct
		out = socket.socket(type=socket.SOCK_DGRAM)
		out.bind(("10.98.0.2", 5353))
		for first in range(0, 1500, 30):
		    names = [b"\5d%04d\5local\0" % n for n in range(first, first + 30)]
		    records = b"".join(name + struct.pack("!HHIHI", 1, 1, 4500, 4, 1) for name in names)
		    out.sendto(struct.pack("!6H", 0, 0x8400, 0, 30, 0, 0) + records, ("224.0.0.251", 5353))
	END
}

@test "mDNS clears a cache that other devices have filled, also on a node that has peers" {
	[ "$(id -u)" = 0 ] && command -v ip >/dev/null && host 1 || skip "needs root and ip netns"
	host 2
	ready on 1 0 mosaik-consume -q logs
	MOSAIK_LOG=debug ready on 1 6677 mosaik-bootstrap --discover mdns >token 2>log
	flood_mdns
	TEST_TIME_FACTOR=$(scaled 2) eventually grep 'clearing the full cache' log
}

# strays: how many packets host 2 has sent to others than the two members
strays() { ip netns exec "mosaik-$$-2" nft list counter inet spy strays | sed -n 's/.*packets \([0-9]*\).*/\1/p'; }

@test "without --discover, no program sends anything to who is neither named nor a member" {
	[ "$(id -u)" = 0 ] && command -v ip nft >/dev/null && host 1 && host 2 && host 3 || skip "needs root, ip netns and nft"
	ip -n "mosaik-$$-2" route add default via 10.98.0.1
	ip netns exec "mosaik-$$-2" nft -f - <<-'END'
		table inet spy {
			counter strays { }
			chain out {
				type filter hook output priority 0
				oifname "lo" accept
				ip daddr { 10.98.0.1, 10.98.0.3 } accept
				meta l4proto { tcp, udp } counter name strays
			}
		}
	END
	ready on 1 6677 mosaik-bootstrap -q >token
	export MOSAIK_PEERS=10.98.0.1:6677
	background on 3 0 mosaik-consume -q logs >out 2>consumer.err
	# One host, one shell: each program runs there for as long as it has something to do.
	(XDG_STATE_HOME=$PWD/state2 on 2 0 bash -ec '
		trap "kill \$(jobs -p); wait" EXIT
		mosaik-bootstrap -q --no-local --serve "map conf" --ready-fd 1 >ready &
		mosaik-group join book -q </dev/null >log &
		mosaik-consume -q -c 1 echo >heard &
		for kind in vec set cell once pqueue; do "mosaik-$kind" serve "my$kind" -q <>silence >/dev/null & done
		mosaik-produce -q -w 20 -m hello logs
		mosaik-produce -q -w 20 -m hello echo
		mosaik-map put conf key value -w 20
		mosaik-vec push myvec 1 -w 20
		mosaik-pqueue push mypqueue 1 item value -w 20
		mosaik-group propose book line -w 20
		mosaik-group lock backup --try -- true
		for what in peers tags streams groups consumers me doctor graph; do mosaik-catalog $what || [ $? = 1 ]; done
		mosaik-catalog -c 1 top
		mosaik-key gen key' >said 2>asker.err) || { cat said asker.err; false; }
	grep -q '^ok.member' said
	[ "$(strays)" = 0 ]
	run on 2 0 mosaik-catalog --discover mdns -w 1 -n "$MOSAIK_NETWORK-other" --no-local peers
	[ "$(strays)" -gt 0 ]
}

@test "where no packet comes through, a command does: a stream and a map" {
	[ "$(id -u)" = 0 ] && command -v ip >/dev/null && host 1 || skip "needs root and ip netns"
	host 2
	ip -n "mosaik-$$-2" link set eth0 down
	echo 'echo "You have mail."; echo $$ >far.pid; exec "$@"' >shell
	far="exec:ip netns exec mosaik-$$-1 env MOSAIK_BIND='*:0' MOSAIK_RUNTIME_DIR=$PWD/run1 sh shell mosaik-bootstrap --stdio"
	background on 1 0 mosaik-map serve users -T str:u64 >served 2>served.err
	background on 1 0 mosaik-consume logs >out 2>consumer.err
	mkfifo lines
	exec 8<>lines
	background on 2 0 mosaik-produce -p "$far" logs <lines 2>producer.err
	producer=$pid
	seq 1000 >&8
	eventually arrived 1000
	kill "$(cat far.pid)"
	seq 1001 2000 >&8
	eventually arrived 2000
	MOSAIK_PEERS=$far on 2 0 mosaik-map put users alice 17 -w "$(scaled 10)" &
	status_of $!
	[ "$exit_status" = 0 ]
	[ "$(on 2 0 mosaik-map -p "$far" get users alice)" = 17 ]
	for _ in 1 2 3; do   # the remote node is new each time, and must have the catalog before it answers
		[ "$(on 2 0 mosaik-catalog -p "$far" --no-local -o id peers | wc -l)" -ge 4 ]
	done
	[ "$(on 2 0 mosaik-catalog -p "$far" --no-local doctor | grep -c '^ok.member.* answers and knows ')" = 1 ]
	kill "$producer"
	status_of "$producer"   # with its command
}

@test "a command that stops carrying packets is restarted, and the stream continues" {
	[ "$(id -u)" = 0 ] && command -v ip >/dev/null && host 1 || skip "needs root and ip netns"
	host 2
	ip -n "mosaik-$$-2" link set eth0 down
	echo 'echo $$ >far.pid; exec "$@"' >shell
	far="exec:ip netns exec mosaik-$$-1 env MOSAIK_BIND='*:0' MOSAIK_RUNTIME_DIR=$PWD/run1 sh shell mosaik-bootstrap --stdio"
	mkfifo lines
	exec 8<>lines
	background on 1 0 mosaik-produce logs <lines 2>producer.err
	background on 2 0 mosaik-consume -e -p "$far" logs >out 2>consumer.err
	consumer=$pid
	seq 1000 >&8
	eventually arrived 1000
	frozen=$(cat far.pid)
	kill -STOP "$frozen"
	seq 1001 2000 >&8
	eventually grep -q 'nothing has arrived through the command' consumer.err
	eventually is_not_running "$frozen"
	eventually arrived 2000
	[ "$(grep -c 'no process listens' consumer.err)" = 0 ]
	kill "$consumer"
	status_of "$consumer"   # with its command
}

@test "a command that is no way into the network is named, and started again" {
	background mosaik-consume -p 'exec:echo hello; exit 3' logs 2>consumer.err
	eventually grep -q "peer 'exec:echo hello; exit 3': the command exited with status 3 without a greeting from mosaik-bootstrap --stdio" consumer.err
	run -69 mosaik-catalog --no-local -w 0 -p exec:false peers
	run -64 mosaik-bootstrap --stdio --serve 'map conf'
}

# relay_of FILE: which hub carries the stream, as the first digits of its id; by the log of a consumer behind a translator
relay_of() { sed -n 's/.* proven peer=.* address=\[100::\([0-9a-f]*\):\([0-9a-f]*\):.* alpn=.mosaik.streams.*/\1 \2/p' "$1" | tail -n 1 | xargs printf '%4s%4s' | tr ' ' 0; }

# has_bytes FILE SIZE: at least
has_bytes() { [ "$(stat -c %s "$1")" -ge "$2" ]; }

# is_way WORDS: such links are between the nodes, and no others
is_way() { [ "$( (on 1 0 mosaik-catalog -o way graph) | sort -u | xargs)" = "$1" ]; }

@test "two hosts behind translators meet through a hub, and when it dies, through another one" {
	[ "$(id -u)" = 0 ] && command -v ip nft >/dev/null && host 1 && gate 2 || skip "needs root, ip netns and nft"
	gate 3 random,fully-random
	ready on 1 6677 mosaik-bootstrap -q --no-local --relay 1M >hub1
	hub1=$pid
	ready on 1 6678 mosaik-bootstrap -q --no-local --relay 1M -p 10.98.0.1:6677 >hub2
	hub2=$pid
	export MOSAIK_PEERS="10.98.0.1:6677 10.98.0.1:6678"
	head -c 2000000 /dev/urandom >sent
	background on 2 0 mosaik-consume -vv -F raw -e backup >got 2>consumer.err
	consumer=$pid
	background on 3 0 mosaik-produce -F raw backup <sent 2>producer.err
	eventually has_bytes got 300000
	eventually is_way "direct relayed"
	relay=$(relay_of consumer.err)
	if grep -q "^$relay" hub1; then kill -KILL "$hub1"; else grep "^$relay" hub2 && kill -KILL "$hub2"; fi
	status_of "$consumer" 30
	[ "$exit_status" = 0 ]
	cmp sent got
	(on 2 0 mosaik-catalog doctor) >checks || true
	[[ $( (on 2 0 mosaik-catalog -j me)) == *'"reach":"nat","seen":"10.98.0.2:'* ]]
	grep -q '^ok.nat.this host is behind a NAT, at 10.98.0.2:[0-9]*: other hosts reach its nodes through a relay' checks
}

# is_reached WORD: that is what a command on host 2 says of itself. A busy member knocks late, and then nothing is known
is_reached() { [ "$( (on 2 0 mosaik-catalog -o reach "${@:2}" me))" = "$1" ]; }
is_advised() { (on 2 0 mosaik-catalog doctor) | grep "^ok.firewall.a NAT or firewall blocks incoming connections to 10.98.0.2:[0-9]*; other hosts reach"; }

@test "a firewall that lets in only answers is noticed, and stands in nobody's way" {
	[ "$(id -u)" = 0 ] && command -v ip nft >/dev/null && host 1 && host 2 && wall 2 || skip "needs root, ip netns and nft"
	host 3 && wall 3
	ready on 1 6677 mosaik-bootstrap --no-local >hub
	export MOSAIK_PEERS=10.98.0.1:6677
	background on 2 0 mosaik-consume logs >out 2>consumer.err
	(on 3 0 mosaik-produce -w "$(scaled 10)" -m hello logs)
	eventually eval 'diff out <(echo hello)'
	eventually is_reached firewall
	eventually is_advised
	ip netns exec "mosaik-$$-2" nft delete table ip wall
	eventually is_reached public
	ip netns exec "mosaik-$$-2" nft 'table ip deaf { chain in { type filter hook input priority 0; iifname "eth0" drop; }; }'
	eventually is_reached blocked
	eventually is_reached blocked --no-local
}

# is_quiet FILE: the last statistics of a hub, each tenth of a second, show that it had something to carry, and has no more
is_quiet() { [ "$(grep -o ' relayed=[1-9][0-9]*' "$1" | tail -n 15 | sort | uniq -c | awk '{ print $1 }')" = 15 ]; }

@test "behind translators that allow it, a stream soon needs no hub" {
	[ "$(id -u)" = 0 ] && command -v ip nft >/dev/null && host 1 && gate 2 || skip "needs root, ip netns and nft"
	gate 3
	ready on 1 6677 mosaik-bootstrap --no-local --stats=100ms >hub 2>hub.err
	hub=$pid
	export MOSAIK_PEERS=10.98.0.1:6677
	mkfifo lines
	exec 8<>lines
	background on 2 0 mosaik-consume logs >out 2>consumer.err
	background on 3 0 mosaik-produce logs <lines 2>producer.err
	seq 1000 >&8
	eventually arrived 1000
	eventually is_quiet hub.err
	eventually is_way direct
	peer=$( (on 1 0 mosaik-catalog -o id peers --stream logs))
	[ "$( (on 1 0 mosaik-catalog -o peer,count ping "${peer:0:12}"))" = "$peer"$'\t3' ]
	kill -STOP "$hub"
	seq 1001 2000 >&8
	eventually arrived 2000
}
