#!/usr/bin/env bats
# load reads CSV, and refuses input that it could misread.
# tests/run: sanitized
load ../helper
load ../collections

# loads TEXT LISTING [OPTION...]: loading TEXT into the empty map m gives this output of ls, and prints only $warning.
loads() {
	mosaik-map clear m
	run -0 mosaik-map load m "${@:3}" < <(printf '%b' "$1")
	[ "$output" = "${warning:-}" ]
	[ "$(mosaik-map ls m)" = "$2" ]
}

# refuses TEXT MESSAGE [OPTION...]
refuses() {
	run -65 timeout "$(scaled 20)" mosaik-map load m "${@:3}" < <(printf '%b' "$1")
	[[ ${lines[0]} = *"$2"* ]]
}

@test "CSV with commas, semicolons, quotes and headers" {
	replicas map m a -- -T str:u64
	listing=$'a, "b"\t17\nc\\\\d\t4'
	first='mosaik-map: warning: line 1 is read as CSV and loaded as an entry: use --header to skip it, or --format csv to confirm'
	warning=$first loads '"a, ""b""",17\r\nc\\d,4\r\n' "$listing"
	warning=$first loads '\xef\xbb\xbf"a, ""b""";17;;\n;;;\nc\\d;4;;' "$listing"
	warning=${first/1/2} loads 'sep=|\r\na, "b"|17\r\nc\\d|4\r\n' "$listing"
	loads 'Value,,Key\n17,,"a, ""b"""\n4,,c\\d\n' "$listing" -q
	loads 'name,age\n"a, ""b""",17\nc\\d,4\n' "$listing" --header
	loads 'name\tage\r\na, "b"\t17\r\nc\\d\t4\r\n' "$listing" --header --separator tab
	loads 'name\tage\nb\t4\n' $'b\t4' --header
	loads 'Value\tKey\n4\tb\n' $'b\t4'
	loads '"two\nlines",1\n' $'two\\nlines\t1' --format csv
	refuses 'a=1\nb=2==\n' "4 CSV columns separated by '=', not 2: line 2" --separator =
	refuses '==\n' "3 CSV columns" --separator =
	refuses 'name,age\nb,4\n' 'use --header'
	refuses 'a,1,2\n' "it has 3 CSV columns separated by ',', not 2"
	refuses 'a,1\nb;2\n' "separated by ',', not 2: line 2" -q
	refuses 'a;1,5\n' 'could be the comma or the semicolon'
	refuses 'a,1\n"b"c,2\n' 'text after its closing quote' -q
	run -64 mosaik-map load m --format xml </dev/null
	run -64 mosaik-map load m --separator ab </dev/null
}

@test "a CSV row of texts that may be a header or a sentence is reported" {
	replicas map m a -- -T str:str
	run -0 mosaik-map load m <<<$'name,city\nalice,Rome'
	[[ $output = *"line 1 is read as CSV and loaded as an entry: use --header"* ]]
	loads 'alice,Rome\n' $'alice\tRome' --format csv
	run -0 mosaik-map load m --header <<<$'Report,\nname,city'
	[[ $output = *"if it is a title"* ]]
	refuses 'alice Hello, world\n' 'a space follows its comma'
	replicas pqueue q b -- -T u64:str:json
	mosaik-pqueue load q <<<'2;job;"{""to"": ""a;b""}"'
	[ "$(mosaik-pqueue ls q)" = $'2\tjob\t{"to":"a;b"}' ]
}

@test "a stray quote is named quickly, and never swallows rows silently" {
	replicas map m a
	{ printf 'bolt\tM8\r\npipe\t"12 inch\r\n' && seq -f $'part%g\tsome value\r' 200000; } >table
	run -65 timeout "$(scaled 20)" mosaik-map load m <table
	[[ ${lines[0]} = *"line 1 is loaded"* && ${lines[1]} = *"line 2: a quote opens a field and is never closed" ]]
	refuses 'a,"12 inch\nb,"x"\n' 'the next quote, in a later line, does not end it'
	run -0 mosaik-map load m < <(printf 'a\t"12 inch\r\nb\t6"\r\n')
	[[ $output = *"line 1 has a quoted field that spans several lines"* ]]
	refuses 'a,"x\ty"\n' 'line 1 can be read in two ways'
	replicas set s b
	run -0 mosaik-set load s < <(printf '"12 inch\r\n6"\r\n')
	[[ $output = *"line 1 has a quoted field that spans several lines"* ]]
	loads 'a\t"12 inch\r\nb\t6"\r\n' $'a\t"12 inch\nb\t6"' --format ls
}

@test "ls | load never drops members of a JSON value silently" {
	replicas vec v a -- -T json
	printf '%s\n' '{"sensor":"t1","value":21}' '{"value":60}' '{"other":1}' >events
	run -65 mosaik-vec load v <events
	[[ $output = *'"sensor" would be dropped'*'--format ls'*'line 1'* ]]
	mosaik-vec load v --format ls <events
	mosaik-vec ls v | cmp - events
	mosaik-vec dump v >dumped
	mosaik-vec ls v -j >>dumped
	mosaik-vec clear v
	run -0 mosaik-vec load v --format dump < <(tail -n 3 dumped)
	[ -z "$output" ]
	mosaik-vec ls v | cmp - events
	run -65 mosaik-vec load v < <(head -n 1 dumped && head -n 1 events)
	for value in '{"key":"k","value":1}' '{"version":2,"value":1}' '{"index":"DAX","value":1}'; do
		run -65 mosaik-vec load v <<<"$value"
		[[ $output = *"would be dropped"* ]]
	done
	run -65 mosaik-vec load v <<<$'{"value":1,"mosaik":{}}\n2'
	[[ $output = *"it is a bare value"*"line 2"* ]]
	mosaik-vec clear v
	run -65 mosaik-vec load v --format dump <events
	head -n 1 events | jq -c '{value}' | mosaik-vec load v --format dump
	[ "$(mosaik-vec ls v)" = 21 ]
	replicas set s b -- -T str
	run -65 mosaik-set load s <<<'{"key":"a","owner":"b"}'
}

# round_trips KIND STORE VALUE: the listing of this sole value is refused without --format, and its dump is not.
round_trips() {
	mosaik "$1" clear "$2"
	mosaik "$1" load "$2" --format ls <<<"$3"
	mosaik "$1" ls "$2" >listed
	mosaik "$1" dump "$2" >dumped
	mosaik "$1" clear "$2"
	run -65 mosaik "$1" load "$2" <listed
	[[ $output = *'--format ls'*'--format dump'* ]]
	mosaik "$1" load "$2" <dumped
	[ "$(mosaik "$1" ls "$2")" = "$3" ]
}

@test "ls | load refuses a value that looks like a dump, and dump | load keeps it" {
	replicas vec v a -- -T json
	round_trips vec v '{"value":21}'
	round_trips vec v '{"index":0,"value":21}'
	replicas set s b
	round_trips set s '{"key":"a"}'
	round_trips set s '["a","b"]'
}

@test "ls fails at a value that load would take for a line of dump" {
	replicas vec v a -- -T json
	round_trips vec v '{"mosaik":null,"value":21}'
	mosaik-vec push v '{"key":21,"mosaik":{}}'
	mosaik-vec ls v
	mosaik-vec push v '{"value":21,"mosaik":{}}'
	run -65 mosaik-vec ls v
	[[ $output = *'is also a valid line of dump'* ]]
}

@test "lines and lists with NUL are not taken for each other" {
	replicas set s a
	replicas pqueue q b
	for words in 'set load s' 'set load s --format ls' 'set add s -' 'set rm s -' 'pqueue add q 1 -' 'pqueue rm q -'; do
		read -ra command <<<"$words"
		run -65 mosaik "${command[@]}" < <(printf 'a\0b\0')
		[[ $output = *'has a NUL byte'* ]]
		[[ $words != *- ]] || run -65 mosaik "${command[@]}" -0 <<<$'a\nb'
	done
	[ "$(mosaik-set len s) $(mosaik-pqueue len q)" = '0 0' ]
	mosaik-set load s --format dump <<<'{"key":"a\u0000b"}'
	run -65 mosaik-set ls s -0
	[[ $output = *'contains a NUL'* ]]
}

@test "an empty variable in place of a command or an id changes nothing" {
	replicas pqueue q a
	mosaik-pqueue add q 1 job
	run -64 mosaik-pqueue take q --
	run -64 mosaik-consume --as g s --
	run -64 mosaik-pqueue clear q --id ''
	run -127 mosaik-pqueue work q -- ''
	[ "$(mosaik-pqueue dump q | wc -l)" = 1 ]
}

@test "del - refuses the entries of a listing or a dump, and takes such keys with -0" {
	replicas map m a
	mosaik-map put m a 1
	for listing in 'ls m' 'ls m -j' 'dump m' 'keys m -j'; do
		read -ra words <<<"$listing"
		run -65 mosaik-map del m - < <(mosaik-map "${words[@]}")
		[[ $output = *"whole entry"*"'ls -o key'"* ]]
	done
	mosaik-map ls m -o key | mosaik-map del m -
	mosaik-map put m $'a\t1' 1
	mosaik-map ls m -o key -0 | mosaik-map del m - -0
	[ "$(mosaik-map len m)" = 0 ]
}

# warns VERB TEXT MESSAGE LISTING [OPTION...]
warns() {
	mosaik-map clear m
	run -0 mosaik-map "$1" m "${@:5}" < <(printf '%b' "$2")
	[[ $output = *"$3"* ]]
	[ "$(mosaik-map ls m)" = "$4" ]
}

@test "load names the headers and escapes that change what it stores" {
	replicas map m a
	refuses 'value\tkey\n1\ta\n' 'two ways: use --header'
	loads 'value\tkey\n1\ta\n' $'a\t1' --header
	loads 'value\tkey\n' $'value\tkey' --format ls
	warns load 'a\tD:\\\x74mp\n' 'read as an escape' $'a\tD:\\tmp'
}

@test "load refuses the columns and members that it would drop or misread" {
	replicas map m a
	refuses 'key\tttl\tvalue\tnote\na\t5\t1\t\n' 'would be dropped: ttl, note'
	refuses 'key,value,\na,1,x\n' 'would be dropped: x'
	refuses 'value,name\n1,a\n' 'names in another order' --header
	refuses 'name\tcity\ra\t1\nb\t2\n' 'rows after a CR' --header
	refuses '{"key":"a","value":"1","ttl":9}' '"mosaik":{"ttl_ms":N}'
	refuses '[{"key":"a","flags":0,"value":"MTI="}]' "\"flags\" would be dropped (select members with jq -c '{key, value}'"
	refuses '{"key":"a","value":"1","status":"new"}' '"status" would be dropped' --format dump
	refuses '[{"key":"a","value":"1","mosaik":{"expires":9}}]' '"expires" in "mosaik" would be dropped'
	[ "$(mosaik-map len m)" = 0 ]
	replicas set s b
	run -65 mosaik-set load s <<<'{"version":7,"op":"remove","key":"a"}'
	[[ $output = *'"op" is "remove"'* ]]
	[ "$(mosaik-set len s)" = 0 ]
}

@test "load accepts the members that a store prints beside its entries" {
	replicas map m a
	mosaik-map put m a 1
	mosaik-map ls m -j -o key,value,revision >listed
	mosaik-map watch m --initial -c 1 -j -o version,op,key,value,revision,last,cursor >watched
	loads "$(cat listed)" $'a\t1'
	loads "$(cat watched)" $'a\t1'
	replicas pqueue q b
	mosaik-pqueue load q <<<'{"priority":1,"key":"a","value":"1","mosaik":{"state":"failed","attempts":1}}'
	mosaik-pqueue ls q --failed -j >failed
	mosaik-pqueue clear q
	run -0 mosaik-pqueue load q <failed
	[ "$output$(mosaik-pqueue ls q)" = $'1\ta\t1' ]
	mosaik-pqueue get q a -j >job
	mosaik-pqueue clear q
	mosaik-pqueue load q <job
	[ "$(mosaik-pqueue ls q)" = $'1\ta\t1' ]
}

@test "of several values, a cell or once stores none" {
	mkfifo silence
	replica once o b
	replicas cell c a
	mosaik-cell load c <<<$'zero\n'
	run -65 mosaik-cell load c <<<$'one\ntwo\n'
	[[ $output = *"line 2 is a second value"* ]]
	[ "$(mosaik-cell get c)" = zero ]
	run -65 mosaik-once load o -w "$(scaled 20)" <<<$'one\ntwo'
	[[ $output = *"line 2 is a second value"* ]]
	mosaik-once load o <<<$'three\n'
	[ "$(mosaik-once get o)" = three ]
}

@test "txn commits no line that it may have misread without a message" {
	replicas map m a
	run -65 mosaik-map txn m <<<$'absent "a"\nput a 1'
	[[ $output = *"line 1"*"in quotes"* ]]
	run -65 mosaik-map txn m < <(printf 'put a 1\nput b 2\n' | iconv -t UTF-16 | head -c -3)
	[[ $output = *"line 2"*"ends inside a character"* ]]
	[ "$(mosaik-map len m)" = 0 ]
	warns txn 'put a D:\\\x74mp' 'read as an escape' $'a\tD:\\tmp'
	run -65 mosaik-map txn m <<<'del --prefix a'
	[[ $output = *"'--prefix' looks like an option"* ]]
	mosaik-map del m a
	printf 'absent\ta\t\r\nput\ta\t"x, ""y"""\r\n' | mosaik-map txn m
	[ "$(mosaik-map get m a)" = 'x, "y"' ]
}

@test "txn skips lines of blanks" {
	replicas map m a
	printf ' \nput a 1\n\t\nput b 2\n \t ' | mosaik-map txn m
	[ "$(mosaik-map len m)" = 2 ]
}

@test "load skips a row of whitespace, unless ls could have printed it" {
	replicas map m a
	run -0 mosaik-map load m <<<$'key,value\n,\n , '
	[[ $output == *'line 3 has only whitespace and is skipped' ]]
	refuses 'a\t1\n\t\n \t \n' 'only whitespace (remove it, or use --format ls to load it): line 3'
	printf 'a\t1\n \t \n' | mosaik-map load m --format ls
	[ "$(mosaik-map get m ' ')" = ' ' ]
}

@test "the first row and its line end decide whether quotes are a spreadsheet's" {
	replicas map m a
	for header in 'key\tvalue\r' 'Name\tText\r' '"Name"\t"Text"'; do
		loads "$header"'\na\t"Hi"\nb\t"5"" nail"\r\n' $'a\tHi\nb\t5" nail' --header
	done
	loads 'Name\tText\r\na\t"Hi"\r\n' $'a\t"Hi"' --header --format ls
	for rows in 'a\t"Hi"\n' 'a\t1\nb\t2\r\nc\t"Hi"\r\n' 'a\t"x\nb\ty"\n' '"a"b\t"\nc"d\t\n'; do
		refuses "$rows" 'it has a text in quotes (use --format ls' -q
	done
	loads 'a\t"Hi"\n' $'a\tHi' --format csv --separator tab
	loads 'a\t1\nb\t"x\ty"\n' $'a\t1\nb\tx\\ty'
	loads 'a\t"Hi" and bye\n' $'a\t"Hi" and bye'
	replicas map n b -- -T str:u64
	mosaik-map load n <<<$'a\t1\nb\t"2"\nc\\\\d\t3'
	[ "$(mosaik-map ls n)" = $'a\t1\nb\t2\nc\\\\d\t3' ]
}

@test "the name of a file changes nothing, and JSON may be indented" {
	replicas map m a
	printf 'body\tmoons\nearth\t1\n' >sheet.tsv
	run -0 mosaik-map load m <sheet.tsv
	[ "$output$(mosaik-map len m)" = 2 ]
	loads '{6F96},2\n' $'{6F96}\t2' -q
	loads '{6F96} x\t2\n' $'{6F96} x\t2'
	loads '  {"key": "a",\n "value": "1"} {"key": "b", "value": "2"}\n' $'a\t1\nb\t2'
	refuses '{"key":"a",\t"value":"1"}\n' 'two ways'
	refuses "{'key':'a','value':'1'}\n" 'line 1'
	replicas vec v b
	mosaik-vec load v <<<'{6F96}'
	run -0 mosaik-vec load v < <(mosaik-vec dump v | jq .)
	[[ $output == *'line 1 begins a dump'* && $(mosaik-vec ls v) == $'{6F96}\n{6F96}' ]]
}

@test "load reads a table whose first cell has a line break" {
	replicas map m a
	for separator in ',' ';' $'\t'; do
		for end in $'\n' $'\r\n'; do
			printf '"Long\nname"%sText%sa%s1%s' "$separator" "$end" "$separator" "$end" >sheet
			mosaik-map clear m
			run -0 mosaik-map load m --header <sheet
			[ "$output$(mosaik-map ls m)" = $'a\t1' ]
		done
	done
}

@test "load warns of the byte-order mark of an appended file" {
	replicas vec v a
	run -0 mosaik-vec load v <<<$'red\n\xef\xbb\xbfblue'
	[[ $output == *'line 2 has control characters'* ]]
}

@test "load reads an export of PowerShell" {
	replicas map m a
	run -0 mosaik-map load m <<<$'#TYPE Host\r\n"Key","Value"\r\n"a","1"\r'
	[ "$output$(mosaik-map ls m)" = $'a\t1' ]
	mosaik-map load m <<<$'#TYPE x,3\r'
	[ "$(mosaik-map get m '#TYPE x')" = 3 ]
}

@test "a first line like that of PowerShell is kept wherever it can be an entry" {
	replicas set s a
	replicas vec v b
	replicas map m c
	for command in 'set add s -' 'set load s' 'vec load v'; do
		read -ra words <<<"$command"
		run -0 mosaik "${words[@]}" <<<$'#TYPE up gauge\r\nb\r'
		[ "$(mosaik "${words[0]}" ls "${words[2]}")" = $'#TYPE up gauge\nb' ]
		mosaik "${words[0]}" clear "${words[2]}"
	done
	mosaik-map load m --separator '|' <<<$'#TYPE x|3\r'
	[ "$(mosaik-map get m '#TYPE x')" = 3 ]
}

@test "pqueue add warns that it keeps the quotes and the encoding of a line" {
	replicas pqueue q a
	run -0 mosaik-pqueue add q 1 - <<<$'a\r\n"b,c"\r'
	[[ $output == *'line 2 has a field in quotes'* ]]
	run -0 mosaik-pqueue add q 1 - <<<$'caf\xe9\r'
	[[ $output == *'line 1 is not valid UTF-8'* ]]
}

@test "verbs that take whole lines warn of a spreadsheet's first row, and of a cell with a line break" {
	replicas pqueue q a
	replicas set s b
	for command in 'pqueue add q 1 -' 'set add s -'; do
		read -ra words <<<"$command"
		run -0 mosaik "${words[@]}" <<<$'a\n"one\ntwo"'
		[[ $output == *'line 2 has a quote that is not closed'* ]]
		run -0 mosaik "${words[@]}" <<<$'a\r\nb\r'
		[[ $output == *'line 1 is used like the others'* && $output != *warning*warning* ]]
		run -0 mosaik "${words[@]}" <<<$'a\nb'
		[[ $output != *warning* ]]
	done
}

@test "load warns if it splits a row with semicolons at a comma" {
	replicas map m a
	run -0 mosaik-map load m --format csv <<<$'apple;1,5;kg\r'
	[[ $output == *'line 1 has a TAB or semicolon that is read as text'* ]]
}

@test "a space after a comma gets a warning" {
	replicas map m a
	run -0 mosaik-map load m <<<$'key,value\na, "x"'
	[[ $output == *'line 2 has a space after its separator'* ]]
	run -0 mosaik-map load m <<<$'key,value\nb," x"'
	[ "$output" = '' ]
}

@test "a comment after the keys of a transaction is refused, and a TAB after a key gets a warning" {
	replicas map m a
	for comment in '#remove old' '// old' '; old'; do
		run -65 mosaik-map txn m <<<"del a $comment"
		[[ $output == *'looks like an option or a comment'* ]]
	done
	run -65 mosaik-map txn m <<<$'# note\nput a 1'
	[[ $output == *"'#' is not a step"* ]]
	mosaik-map txn m <<<$'put\t#general\t1'
	[ "$(mosaik-map get m '#general')" = 1 ]
	run -0 mosaik-map txn m <<<'put colour #fff'
	[[ $output != *warning* ]]
	run mosaik-map del m - <<<'ann '
	[[ $output == *'ends with whitespace'* ]]
}
