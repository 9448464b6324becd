#!/usr/bin/env bats
# The daemon's configuration file: its formats, the messages about it, --check and reloading.
load helper

stores() { mosaik-catalog groups -o name | grep -v '^locks ' | cut -d ' ' -f 1,2 | sort | xargs; }
serves() { [ "$(stores)" = "$1" ]; }

@test "a lone # starts a comment in a serve line, and a quoted one is a name" {
	printf '%s\n' "serve map conf --lan # it's ours" "serve set '#' a#b --lan #" >conf
	ready mosaik-bootstrap --config conf >token 2>daemon.err
	eventually serves 'map conf set # set a#b'
}

@test "shell syntax stays literal, with a warning that names the line but not the value" {
	local line
	unset MOSAIK_NETWORK
	for line in 'network "s3cret"' "network 's3cret'" 'network “s3cret”' 'network s3cret # ours' $'network s3cret\xc2\xa0' \
		'data ~/s3cret' 'data $HOME/s3cret' 'serve map a #s3cret' \
		'serve map s3cret –expect 3' 'serve map s3cret, users' 'serve map a,s3cret' \
		'serve map a // s3cret' 'serve map a ; s3cret' 'tag s3cret ; ours'; do
		printf '%s\n' 'network demo' "$line" >conf
		run -0 mosaik-bootstrap --config conf --check
		[[ ${#lines[@]} = 1 && $output == "mosaik-bootstrap: warning: 'conf', line 2: "* && $output != *s3cret* ]]
	done
	printf '%s\n' 'network a#b~c"' "peer exec:ssh \$HOST 'x' # y" "serve map 'a' key quota # \$x ~" >conf
	run -0 mosaik-bootstrap --config conf --check
	[ "$output" = "" ]
}

@test "every invalid line is named; --check exits with 78, and a start as before" {
	local line
	mosaik-key gen open.key >/dev/null
	chmod 644 open.key
	for line in 'nonsense 1' 'relay fast' 'relay 1K' 'purge-after 2d' 'no-relay yes' 'data' 'bind nowhere' 'peer a:b' 'advertise a' \
		'metrics x:y' 'discover radio' "name $(printf 'n%.0s' {1..65})" "tag $(printf 'a%.0s' {1..63})" 'help' 'version' 'stdio' \
		'check' 'serve map' 'serve mop a' 'serve map first' 'serve map a -T text' 'serve map a --keep 1' 'serve map "a' \
		'serve map a -h' 'serve map a -' 'serve map a -- ./machine' 'serve group a --keep 1 -- ./machine'; do
		echo "$line"
		printf '%s\n' '# ours' 'serve map first' "$line" 'verbose' >conf
		run -78 mosaik-bootstrap --config conf --check
		[[ ${lines[0]} == *"error[config]: 'conf', line 3: "* ]]
		run -64 mosaik-bootstrap --config conf -W 5
		[[ ${lines[0]} == *"error[usage]: 'conf', line 3: "* ]]
	done
	for line in 'Data: d' 'network-file absent' 'identity absent' 'identity open.key' 'ticket absent' 'data open.key' \
		'serve map a -k absent'; do
		printf '%s\n' '' "$line" >conf
		run -78 mosaik-bootstrap --config conf --check
		[[ ${lines[0]} == *"'conf', line 2: "* ]]
	done
	run -78 mosaik-bootstrap --config absent --check
	run -78 env -u MOSAIK_NETWORK mosaik-bootstrap --config /dev/null --check
	[ ! -e "$XDG_STATE_HOME" ]
}

@test "--check finds two stores with one key, and ignores a value that is overridden" {
	mosaik-key gen key >/dev/null
	printf '%s\n' 'serve map a -k key' 'serve map b -k key' >conf
	run -78 mosaik-bootstrap --config conf --check
	[[ $output == *"line 2: "*"one store"* ]]
	printf '%s\n' 'bind nowhere' 'relay 1K' 'relay 1M' 'serve map -- -a' >conf
	mosaik-bootstrap --config conf --check -b 127.0.0.1:0
}

@test "--check runs beside the daemon, and creates nothing" {
	printf '%s\n' "bind $(free_address)" 'data d' 'write-addr address' 'serve map conf --lan' >conf
	run -0 mosaik-bootstrap --config conf --check
	[[ $output = "" && ! -e d && ! -e address && ! -e $MOSAIK_RUNTIME_DIR ]]
	ready mosaik-bootstrap --config conf >token 2>daemon.err
	run -0 mosaik-bootstrap --config conf --check
	[ "$output" = "" ]
}

@test "the file may be in any format that an editor saves, also at a reload" {
	local network=$MOSAIK_NETWORK
	text() { printf '%s\n' '# größe' "network $network" "serve map $1 --lan"; }
	text größe | sed 's/$/\r/' | iconv -f UTF-8 -t UTF-16 >conf
	ready env -u MOSAIK_NETWORK mosaik-bootstrap --config conf >token 2>daemon.err
	eventually serves 'map größe'
	{ printf '\xfe\xff'; text 'größe b' | iconv -f UTF-8 -t UTF-16BE; } >conf
	kill -HUP "$pid"
	eventually serves 'map b map größe'
	text 'größe b c' | tr '\n' '\r' | head -c -1 >conf
	kill -HUP "$pid"
	eventually serves 'map b map c map größe'
	text a | iconv -f UTF-8 -t UTF-16LE >conf
	run -78 mosaik-bootstrap --config conf --check
	[[ $output == *"line 1: "*"save the file as UTF-8"* ]]
	{ printf 'tag a\n# comment' | iconv -f UTF-8 -t UTF-16 && echo 'serve map ab'; } >conf
	run -78 mosaik-bootstrap --config conf --check
	[[ $output == *"line 2: the text ends inside a character"* ]]
}

@test "a reload refuses a truncated file as --check does, and logs each store that it leaves" {
	local text count=0
	refused() { [ "$(grep -c 'nothing was changed' daemon.err)" = "$count" ]; }
	(umask 077 && echo "$MOSAIK_NETWORK" >net)
	printf '%s\n' 'network-file net' 'serve map conf --lan' >conf
	ready env -u MOSAIK_NETWORK mosaik-bootstrap --config conf >token 2>daemon.err
	eventually serves 'map conf'
	for text in '# a comment' 'network-file ne'; do
		echo "$text" >conf
		run -78 env -u MOSAIK_NETWORK mosaik-bootstrap --config conf --check
		kill -HUP "$pid"
		count=$((count + 1))
		eventually refused
	done
	run -1 grep leaving daemon.err
	serves 'map conf'
	echo 'network-file net' >conf
	kill -HUP "$pid"
	eventually grep -q "leaving map 'conf'" daemon.err
}

@test "a reload of an invalid file changes nothing, and the child that checks it exits normally" {
	local text count=0
	refused() { [ "$(grep -c 'nothing was changed' daemon.err)" = "$count" ]; }
	echo 'serve map conf --lan' >conf
	ready mosaik-bootstrap --config conf >token 2>daemon.err
	mosaik-map put conf a 1 -w "$(scaled 30)"
	for text in 'nonsense 1\n' 'help\n' 'serve map a -V\n' 'serve map a a\n' '\xef\xbb\xbf\r\n'; do
		printf '%b' "$text" >conf
		kill -HUP "$pid"
		count=$((count + 1))
		eventually refused
	done
	[ "$(grep -c "error\[config\]: 'conf', line 1: " daemon.err)" = 4 ]
	run -1 grep 'by signal' daemon.err
	serves 'map conf'
	[ "$(mosaik-map get conf a)" = 1 ]
}
