#!/usr/bin/env bats
# What people and programs feed to the collections: files as editors, Windows and spreadsheets save them, and numbers.
load ../helper
load ../collections

# same FILE...: each of them, loaded into the empty map m, makes it what `ls` and `wanted` say.
# The load has the options in $options, and prints exactly $warning.
same() {
	local file
	for file in "$@"; do
		mosaik-map clear m
		run -0 mosaik-map load m ${options:+"$options"} <"$file"
		[ "$output" = "${warning:-}" ] || { echo "$file: $output" && return 1; }
		mosaik-map ls m | diff wanted - || { echo "from $file" && return 1; }
	done
}

@test "load: a file from Windows, an editor or a spreadsheet is the clean file" {
	replicas map m a -- -T str:str
	printf 'alice\tHello\nbob\tH\xc3\xb6, there\n' | tee clean >wanted
	{ printf '\xef\xbb\xbf' && cat clean; } >mark
	sed 's/$/\r/' clean >crlf
	tr '\n' '\r' <clean >cr
	{ printf '\xff\xfe' && iconv -f UTF-8 -t UTF-16LE crlf; } >little
	{ printf '\xfe\xff' && iconv -f UTF-8 -t UTF-16BE clean; } >big
	printf '\n   \n' | cat clean - >blank
	printf 'alice\tHello\r\nbob\t"H\xc3\xb6, there"\r\n' >quotes
	printf 'alice\tHello\t\nbob\tH\xc3\xb6, there\t\t\n' >columns
	mosaik-map load m <clean
	mosaik-map dump m >lines.json
	jq . lines.json >spread.json
	jq -s . lines.json >array.json
	jq -cs . lines.json >array-in-a-line.json
	sed 's/$/\r/' array.json | iconv -f UTF-8 -t UTF-16 >little.json
	same clean blank columns ./*.json
	options=--separator=tab same mark crlf cr little big quotes
	warning='mosaik-map: warning: line 1 is loaded as an entry: use --header to skip it, or --separator tab to confirm' \
		same mark crlf cr little big quotes
	printf 'Key\tValue\na\tb\n' | mosaik-map load m 2>said
	grep -q 'line 1 has the names of the columns' said
	printf 'a\t\nb\t\n' | mosaik-map load m 2>said
	[ ! -s said ]
	printf 'a\t"one\ntwo ""2"""\r\n' >wanted.txt
	mosaik-map load m <wanted.txt
	[ "$(mosaik-map get m a)" = $'one\ntwo "2"' ]
}

@test "load: a spreadsheet's file gets one warning about its first row, whatever that contains" {
	replicas map m a -- -T str:str
	printf 'earth\t1\nmars\t2\n' >wanted
	for header in 'body\tmoons' 'Planet\t2024' '1\t2'; do
		printf '%b\n' "$header" | cat - wanted >plain
		sed 's/$/\r/' plain >sheet.crlf
		sed '1s/^/\xef\xbb\xbf/' plain >sheet.bom
		iconv -t UTF-16 plain >sheet.wide
		tr '\t' , <plain >sheet.commas
		for sheet in sheet.*; do
			run -0 mosaik-map load m <"$sheet"
			[[ $output == *'loaded as an entry: use --header'* && ${#lines[@]} == 1 ]]
		done
		options=--header same plain sheet.*
	done
}

@test "load: the first row of a plain table or list is data, also in the output of ls" {
	quiet() { # KIND ROWS
		"mosaik-$1" clear s
		printf '%b\n' "$2" | "mosaik-$1" load s 2>said
		"mosaik-$1" ls s | tee listed | sort | diff - <(printf '%b\n' "$2" | sort)
		"mosaik-$1" load s <listed 2>>said
		diff /dev/null said
	}
	for kind in map vec set; do replicas "$kind" s "$kind"; done
	for rows in 'AD\tAndorra\nBE\tBelgium' 'cat\tchat\ndog\tchien' 'zoe\t3\nadam\t4' 'Alien\t1979\nBrazil\t1985' \
		'alice\tuser\nbob\tadmin' 'sort\tname\nlimit\t10' 'web2\t10.0.0.2\ndb\t10.0.0.1' 'France\tParis\nChile\tSantiago' \
		'debug\t\nport\t80' 'a\tvalue\nb\tkey' 'value\t1\nweight\t2' 'a\t1\nkey\tvalue' '9\tnine\n10\tten' \
		'EUR\tEuro\nCHF\tFranc' 'PATH\t/bin\nHOME\t/root' '#fff\twhite\n#000\tblack'; do
		quiet map "$rows"
	done
	for rows in 'users\norders' 'Makefile\nmain.c' 'README\n1.txt' 'mail\nwww' 'key\nlock' 'value\nprice' 'Rome\nparis' \
		'id\nls' 'red,green\nblue,red' 'New York\n10001' 'path\nurl' 'db-host\ndb-port' 'Total\n-3' 'title\nbody'; do
		quiet vec "$rows"
		quiet set "$rows"
	done
}

@test "load: a comment above CSV or JSON is named as the cause" {
	replicas map m a -- -T str:str
	for rows in '# export\na,1' '// export\n{"key":"a","value":"1"}' '# name\tage\na,1' '# Monday, noon\na,1'; do
		run -65 mosaik-map load m < <(printf '%b\n' "$rows")
		[[ $output == *'no format has comments: remove line 1'* && $output != *TAB-separated* ]]
	done
	run -65 mosaik-map load m --header <<<$'# export\nname,age\na,1'
	[[ $output == *'remove line 1'* && $output != *TAB-separated* ]]
}

@test "load: a queue with text priorities takes the order of its ls without a warning about a header" {
	replicas pqueue q a -- -T str:str:str
	printf 'a\tzip\tx\nhigh\tmail\ty\nlow\tbuild\tz\n' >rows
	run -0 mosaik-pqueue load q < <(cat rows)
	[ -z "$output" ]
	mosaik-pqueue ls q | cmp - rows
	run -0 mosaik-pqueue load q --replace < <(printf 'urgency\tjob\ttext\r\n' | cat - rows)
	[[ $output == *'line 1 is loaded as an entry: use --header'* ]]
}

@test "load: what is refused is named with line and cause, and shown without control characters" {
	replicas map m a -- -T str:u64
	refused() { # TEXT PATTERN
		run -65 mosaik-map load m < <(printf '%b' "$1")
		# shellcheck disable=SC2053  # $2 is a pattern
		[[ ${lines[0]} == $2 ]] || { echo "$1: $output" && return 1; }
		[[ $output != *$'\r'* ]]
	}
	printf 'alice\t17\r\n' | mosaik-map load m
	[ "$(mosaik-map get m alice)" = 17 ]
	refused 'a\t1\nb\t17\rx\n' "*the value '17\\\\rx' is not of type u64: line 2 is not a valid entry*"
	refused 'a 1\n' "*it has no TAB*: line 1 is not a valid entry*"
	refused 'a\t1\n\xfc\t1\n' "*the key '\\\\xfc' is not of type str: it is not valid UTF-8*line 2*"
	refused '{"key":"a"}\n' '*it has no member "value": line 1*'
	refused '[{"key":"a","value":1},\n{"key":"b","value":-1}]' "*the value -1 is not of type u64: line 2*"
	refused '[{"key":"a","value":1},]' "*line 1: there is an extra comma in the JSON array"
	refused 'a\0\t\0\x31\0\n\0' "*it has a NUL byte*byte-order mark*: line 1*"
	refused '\xff\xfea\0\0\0' "*line 1: the text contains a NUL character*"
	printf '17x\r\n' >value
	run -64 mosaik-map put m alice - <value
	[ "$output" = "mosaik-map: error[operand]: '17x' is not of type u64" ]
	{ printf '\xef\xbb\xbf 18 \r\n'; } | mosaik-map put m alice -
	[ "$(mosaik-map get m alice)" = 18 ]
}

@test "load: words of a spreadsheet are bools, and a blank line in a vec is told" {
	replicas map m a -- -T str:bool
	printf 'a\tTRUE\r\nb\tFALSE\r\n' | mosaik-map load m
	[ "$(mosaik-map ls m)" = $'a\ttrue\nb\tfalse' ]
	replicas vec v b -- -T str
	run -0 mosaik-vec load v < <(printf 'a\n\nb\n\n')
	[[ $output == *"line 2 is blank: it is loaded as a value" ]]
	[ "$(mosaik-vec len v)" = 4 ]
}

@test "keys on stdin: from Windows, with blank lines, and as a JSON array that is no list" {
	replicas set s a -- -T str
	printf '\xef\xbb\xbfa\r\nb c\r\n\r\n' | mosaik-set add s -
	run -65 mosaik-set add s - <<<'["d", "[e]"]'
	[[ $output == *'two ways'*"jq -r '.[]'"* ]]
	mosaik-set add s - <<<$'[\n  "d",\n  "[e]"\n]'
	jq -n '["f"]' | mosaik-set load s
	jq -n '{key: "f"}' | mosaik-set load s
	run -65 mosaik-set load s <<<$'\t{"key":"x","mosaik":{}\n }'
	printf '["g"]\n[h]\n' | mosaik-set add s -
	[ "$(mosaik-set ls s)" = $'["g"]\n[e]\n[h]\na\nb c\nd\nf' ]
	printf '["i",\n"j",]\n' | mosaik-set add s - 2>said
	grep -q 'line 1 is read as text, because the input is not one JSON array' said
	mosaik-set ls s | mosaik-set rm s -
	[ "$(mosaik-set len s)" = 0 ]
	printf '{"a":1}\n{"b":2}\n' | tee objects | mosaik-set add s -
	mosaik-set ls s | cmp - objects
	mosaik-set rm s - <objects
	run -65 mosaik-set rm s - <<<'{"key":"a"}'
	[[ $output == *"has the form of a whole entry"* ]]
	printf '\na\n' | mosaik-set add s -
	mosaik-set ls s | cmp - <(printf '\na\n')
	printf 'a\r\0' | mosaik-set add s - -0
	mosaik-set has s $'a\r'
	run -0 mosaik-set add s - < <(printf 'x\n\ny \n')
	[[ $output == *"line 2 is blank and is skipped"*"line 3 has a key that begins or ends with whitespace"* ]]
}

@test "dump | load: any value comes back, byte for byte" {
	replicas map m a
	replicas map n b
	printf 'a\r' | mosaik-map put m cr -
	printf '\xef\xbb\xbf' | mosaik-map put m $'\xef\xbb\xbf' -
	printf '\xff\xfe\0\r\n' | mosaik-map put m '' -
	printf '"quoted ""twice"""\r\n' | mosaik-map put m '["list"]' -
	mosaik-map put m $'tab\t\r' ''
	mosaik-map dump m >first
	mosaik-map load n <first
	mosaik-map dump n | cmp - first
	for key in cr $'\xef\xbb\xbf' '' '["list"]' $'tab\t\r'; do
		mosaik-map get n "$key" | cmp - <(mosaik-map get m "$key")
	done
	mosaik-map clear n
	mosaik-map ls m | mosaik-map load n -q
	mosaik-map dump n | cmp - first
}

@test "json: numbers come back as they were given, and equal ones are equal" {
	replicas map m a -- -T json:json
	for number in 19.99 1.50 1e3 -0.0 18446744073709551616 0.1; do
		mosaik-map put m 1 -- "$number"
		[ "$(mosaik-map get m 1)" = "$number" ]
		[ "$(mosaik-map -j get m 1)" = "{\"key\":1,\"value\":$number}" ]
	done
	mosaik-map put m 19.99 '{"b":1.10,"a":[2.50]}'
	[ "$(mosaik-map -o key ls m | tail -n 1)" = 19.99 ]
	[ "$(mosaik-map get m 19.990)" = '{"a":[2.50],"b":1.10}' ]
	# As the release before has stored 19.99.
	mosaik-map put m 1 19.989999999999998
	mosaik-map wait m 1 --value 19.99 -W "$(scaled 10)"
	run -1 mosaik-map cas m 1 --from 19.98 --to 5
	[ "$output" = 19.989999999999998 ]
	run -0 mosaik-map cas m 1 --from 19.99 --to 5.0
	[ -z "$output" ]
	[ "$(mosaik-map get m 1)" = 5.0 ]
	run -64 mosaik-map put m 1 "$(printf '[%.0s' $(seq 3000))"
	[[ $output == *"arrays and objects are nested more than 2048 deep" ]]
	replicas vec v b -- -T json
	mosaik-vec push v 1 19.989999999999998
	[ "$(mosaik-vec index-of v 19.99)" = 1 ]
	mosaik-vec push v 1.50
	[ "$(mosaik-vec index-of v 1.5)" = 2 ]
	run -1 mosaik-vec index-of v 20.5
}

@test "a value alone goes to a pipe as it is, whichever command shows it" {
	replicas cell c a
	replicas once o b
	printf 'x' >x
	mosaik-cell set c x
	mosaik-cell get c | cmp - x
	mosaik-cell cas c --from y --to z >said || [ $? = 1 ]
	cmp said x
	mosaik-once set o x | cmp - x
	mosaik-once set o y >said || [ $? = 1 ]
	cmp said x
	mosaik-once get o | cmp - x
	mosaik-once get o -w "$(scaled 5)" | cmp - x
	mosaik-once get o -w "$(scaled 5)" -j | cmp - <(echo '{"value":"x"}')
}

@test "serve -: lines from Windows, and blank ones" {
	mkfifo lines
	background mosaik-map -q --lan serve m -T str:str --expect 1 - <>lines >out 2>err
	mosaik-map len m -w "$(scaled 20)" >/dev/null
	printf '\xef\xbb\xbfput a 1\r\n\r\n  \nput\tb\t2 3\r\nls\r\n' >lines
	eventually grep -q b out
	[ "$(cat out)" = $'a\t1\nb\t2 3' ]
	[ ! -s err ]
}

@test "dump | load: every kind takes every byte to another store" {
	local kind
	for i in $(seq 0 255); do printf '%b' "\\0$(printf %03o "$i")"; done >bytes
	base64 -w 4 bytes >three   # of them in each line
	jq -Rc '{key_b64: ., value_b64: .}' three >map.json
	jq -Rc '{key_b64: .}' three >set.json
	jq -Rc '{value_b64: .}' three >vec.json
	jq -Rc '{priority: (. | length), key_b64: ., value_b64: .}' three >pqueue.json
	base64 -w 0 bytes | jq -Rc '{value_b64: .}' | tee cell.json >once.json
	for kind in map set vec pqueue cell once; do
		replica "$kind" "$kind" one --expect 1 3>&-
		replica "$kind" "other-$kind" two --expect 1 3>&-
	done
	for kind in map set vec pqueue cell once; do
		"mosaik-$kind" load "$kind" --format dump -w "$(scaled 20)" <"$kind.json"
		"mosaik-$kind" dump "$kind" >"$kind.dump"
		[ "$(wc -l <"$kind.dump")" = "$(wc -l <"$kind.json")" ]
		"mosaik-$kind" load "other-$kind" -w "$(scaled 20)" <"$kind.dump"
		"mosaik-$kind" dump "other-$kind" | cmp - "$kind.dump"
	done
	mosaik-cell get other-cell | cmp - bytes
	mosaik-once get other-once | cmp - bytes
	mosaik-map clear other-map
	mosaik-map ls map | mosaik-map load other-map -q
	mosaik-map dump other-map | cmp - map.dump
}

@test "load: a JSON array above 8 MiB may be on one line, and only its entries are limited" {
	replicas map m a
	replicas vec v b
	replicas vec j c -- -T json
	jq -cn '[range(90) | {key: "k\(.)", value: ("é" * 50000)}]' >entries
	jq -c '.[]' entries | sort >wanted
	for option in -q --format=dump; do
		mosaik-map clear m
		mosaik-map load m "$option" <entries
		mosaik-map dump m | cmp - wanted
	done
	jq -c 'map(.value)' entries | mosaik-vec load v --format dump
	jq 'map({value})' entries | mosaik-vec load v --format dump
	[ "$(mosaik-vec len v)" = 180 ]
	jq -c 'map({value})' entries >values
	run -65 mosaik-vec load j <values
	[[ $output == *'--format dump loads each element'* ]]
	mosaik-vec load j --format dump <values
	[ "$(mosaik-vec len j)" = 90 ]
	run -65 mosaik-map load m --format ls <entries
	[[ $output == *'line 1: the record that begins here is longer than the maximum'* ]]
	run -65 mosaik-map load m < <(jq -c '[{key: "all", value: map(.value) | add}]' entries)
	[[ $output == *'line 1: the record that begins here is longer than the maximum'* ]]
}

@test "dump and load keep keys and values of the greatest depth" {
	replicas map m a -- -T json:json
	replicas vec v b -- -T json
	deepest=$(printf '%2048s' '' | tr ' ' '[')$(printf '%2048s' '' | tr ' ' ']')
	mosaik-map put m "$deepest" "$deepest"
	mosaik-vec push v "$deepest"
	for store in 'map m' 'vec v'; do
		read -r kind name <<<"$store"
		mosaik "$kind" dump "$name" >dumped
		printf '[\n%s\n]\n' "$(cat dumped)" >array
		for file in dumped array; do
			mosaik "$kind" clear "$name"
			mosaik "$kind" load "$name" <"$file"
			mosaik "$kind" dump "$name" | cmp - dumped
		done
	done
	run -65 mosaik-map load m <<<"{\"key\":1,\"value\":[$deepest]}"
}
