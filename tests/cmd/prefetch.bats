#!/usr/bin/env bats
# mosaik-consume --prefetch. Most groups here allow one attempt, so a record that lost one would never finish.
# tests/run: sanitized
# shellcheck disable=SC2154,SC2016  # helper.bash sets pid and exit_status; workers expand their own scripts
load helper

has_lines() { [ -e "$2" ] && [ "$(wc -l <"$2")" -eq "$1" ]; } # COUNT FILE

# Serves the records 1 to COUNT, and sets `member` to the start of a command that joins their group.
offer() { # COUNT
	seq "$1" >input
	ready mosaik-produce --keep 1M --linger inf jobs <input
	member=(mosaik-consume jobs --as g --attempts 1 -W "$(scaled 60)")
}

# Each job waits for the lock on descriptor 8.
gated=(--arg -- sh -c 'echo $1 >>started; exec flock gate true' sh)
pipelined=(--persistent -- sh -c 'while read -r _ id _ n; do echo $n >>started; flock gate true; echo ok $id; done')
# Answers at once until it finds a further line waiting. It then writes its record to `held`, and waits for the lock.
fast=(--persistent -- bash -c 'while read -r _ id _ n; do
	echo $n >>started
	if [ ! -e held ] && read -t 0; then echo $n >held; flock gate true; fi
	echo ok $id
done')
printing=(--persistent -- sh -c 'while read -r _ id again n; do echo $n $again >>finished; echo ok $id; done')

# Starts a member that runs record 1, and has prefetched 2 to 5.
hold_five() { # OPTION...
	exec 8>gate && flock 8
	background "${member[@]}" --prefetch 4 "$@" "${gated[@]}" 2>err 8>&-
	eventually has_lines 1 started
}

# Starts a member whose command runs record `held`, and has got at least the next one.
hold_pipeline() { # OPTION...
	exec 8>gate && flock 8
	background "${member[@]}" --prefetch 50 "$@" "${fast[@]}" 2>err 8>&-
	eventually has_lines 1 held
	held=$(cat held)
}

@test "a member holds its prefetched records, and runs them in order" {
	offer 6
	hold_five -c 5
	[ "$("${member[@]}" -c 1)" = 6 ]
	flock -u 8
	status_of "$pid"
	[ "$exit_status" -eq 0 ]
	seq 5 | cmp - started
}

@test "-c runs exactly that many records, and returns the prefetched ones unmarked" {
	offer 300
	"${member[@]}" --prefetch 50 -P 3 -c 100 "${printing[@]}"
	has_lines 100 finished
	"${member[@]}" --prefetch 4096 -P 3 -e -c 200 "${printing[@]}"
	sort -n finished | cmp - <(seq -f '%g 0' 300)
}

@test "--drain returns the prefetched records while the running command finishes" {
	offer 5
	hold_five --drain 1h
	kill "$pid"
	"${member[@]}" -c 4 "${printing[@]}"
	seq -f '%g 0' 2 5 | cmp - finished
	flock -u 8
	status_of "$pid"
	[ "$exit_status" -eq 143 ]
	has_lines 1 started
}

@test "--drain starts no further job of a slow persistent command" {
	offer 40
	gated=("${pipelined[@]}")
	hold_five --prefetch 39 --drain 1h
	kill "$pid"
	"${member[@]}" -c 39 "${printing[@]}"
	flock -u 8
	status_of "$pid"
	[ "$exit_status" -eq 143 ]
	has_lines 1 started
	seq -f '%g 0' 2 40 | cmp - finished
}

@test "--for starts no further job of a slow persistent command" {
	offer 20
	gated=("${pipelined[@]}")
	hold_five --prefetch 19 --for "$(scaled 3)"
	"${member[@]}" -c 19 "${printing[@]}"
	flock -u 8
	status_of "$pid"
	[ "$exit_status" -eq 0 ]
	has_lines 1 started
	seq -f '%g 0' 2 20 | cmp - finished
}

@test "--drain finishes the records that a fast persistent command has, and returns the others" {
	offer 1000
	hold_pipeline --drain 1h
	kill "$pid"
	eventually grep -q 'stopping after' err
	flock -u 8
	status_of "$pid"
	last=$(tail -n 1 started)
	((last > held && last < held + 32))
	seq "$last" | cmp - started
	"${member[@]}" -c $((1000 - last)) "${printing[@]}"
	sort -n finished | cmp - <(seq -f '%g 0' $((last + 1)) 1000)
}

@test "a stop marks the records that a persistent command has, and uses no attempt" {
	offer 1000
	hold_pipeline
	kill "$pid"
	status_of "$pid"
	[ "$exit_status" -eq 143 ]
	has_lines "$held" started
	"${member[@]}" -c $((1001 - held)) "${printing[@]}"
	marked=$(grep -c ' 1$' finished)
	((marked >= 2 && marked <= 32))
	sort -n finished | cmp - <(seq -f '%g 1' "$held" $((held + marked - 1)) && seq -f '%g 0' $((held + marked)) 1000)
}

@test "a persistent command that reads ahead and exits between two records fails none, and repeats none" {
	offer 100
	"${member[@]}" --prefetch 50 -c 100 --persistent -- \
		mawk -W interactive '{ print $4 >>"finished"; print "ok", $2 } NR == 7 { exit }' 2>err
	cmp input finished
	run ! grep failed err
}

@test "a persistent command that cannot start uses no attempt" {
	offer 5
	run -127 "${member[@]}" --prefetch 4 --persistent -- ./missing
	"${member[@]}" -c 5 "${printing[@]}"
	cut -d' ' -f1 finished | cmp - input
}

@test "a stop marks only the running record, and uses no attempt" {
	offer 5
	hold_five
	kill "$pid"
	status_of "$pid"
	"${member[@]}" -c 5 "${printing[@]}"
	sort -n finished | cmp - <(echo 1 1 && seq -f '%g 0' 2 5)
}

@test "a crash of the consumer uses no attempt" {
	offer 5
	gated=("${pipelined[@]}")
	hold_five
	kill -KILL "$pid"
	"${member[@]}" --prefetch 4 -c 5 "${printing[@]}"
	sort -n finished | cmp - <(seq -f '%g 1' 5)
}

@test "a crash, a timeout or an error of the command fails only its own record" {
	offer 8
	run -0 "${member[@]}" --prefetch 10 -c 8 --job-timeout "$(scaled 2)" --persistent -- sh -c '
		while read -r _ id _ n; do
			case $n in 2) kill -KILL $$ ;; 4) exec tail -f /dev/null ;; 6) echo err $id && continue ;; esac
			echo $n >>finished; echo ok $id
		done'
	printf '%s\n' 1 3 5 7 8 | cmp - finished
	[ "$(grep -o 'record . has failed' <<<"$output" | cut -d' ' -f2 | xargs)" = '1 3 5' ]
}

@test "--strict returns the records after the failed one" {
	offer 5
	run -65 "${member[@]}" --prefetch 10 --strict --arg -- test 2 -ne
	"${member[@]}" -c 3 "${printing[@]}"
	seq -f '%g 0' 3 5 | cmp - finished
}

@test "a member prefetches from several producers, and -e waits for every record" {
	background mosaik-consume jobs --as g --prefetch 7 -P 2 -e --min-producers 2 -W "$(scaled 60)" "${printing[@]}"
	consumer=$pid
	background mosaik-produce jobs --min-consumers 1 < <(seq 200)
	seq 201 400 | mosaik-produce jobs --min-consumers 1
	status_of "$consumer"
	[ "$exit_status" -eq 0 ]
	sort -n finished | cmp - <(seq -f '%g 0' 400)
}

@test "--prefetch needs a group without order, and a command" {
	for options in '1 -- cat' '1 --as g' '1 --as g --ordered -- cat' '1 --as g --order-by k -- cat' '4097 --as g -- cat'; do
		read -ra words <<<"$options"
		run -64 mosaik-consume jobs --prefetch "${words[@]}"
		[[ $output == *--prefetch* ]]
	done
}
