#!/usr/bin/env bats
# The consumer group and the mark of a stage, as mosaik-stream shows and changes them.
# shellcheck disable=SC2154  # bats sets stderr
load helper

serve() { # STREAM RETENTION
	[ -e "$1.key" ] || mosaik-key gen "$1.key" >/dev/null
	background mosaik-stream serve "$1" --keep "$2" --lan -i "$1.key" --data "$1" --expect 1 2>>"$1.err"
}

prints() { [ "$("${@:2}" | xargs)" = "$1" ]; } # WORDS COMMAND...
publish() { printf '%s\n' "$@" | mosaik-produce --replicated -w "$(scaled 60)" in; }
stream() { mosaik-stream "$@" -w "$(scaled 60)" -W "$(scaled 60)"; }
group_has() { prints "$2" stream groups in g -o "$1"; } # COLUMNS VALUES
target_has() { prints "$1" mosaik-consume --from begin --to end -w "$(scaled 60)" out; }
copy() { mosaik-consume --as g --into out -c "$1" -w "$(scaled 60)" -W "$(scaled 60)" in; } # COUNT

@test "a stage's group refuses other members, another target and a backward rewind" {
	serve in all
	publish a b c
	stream create-group in g --into out --from 1
	stream create-group in g --into out
	group_has offset,backlog,order,into '1 2 total out'
	run -65 stream create-group in g --into other
	run -65 stream create-group in g --ordered
	run -64 --separate-stderr mosaik-consume --as g --ordered -w "$(scaled 60)" in -- cat
	[[ $stderr == *'for a stage'* ]]
	run -65 --separate-stderr stream rewind in g begin
	[[ $stderr == *'reset-mark out g@in 0'* ]]
	stream rewind in g 2
	group_has offset,backlog '2 1'
}

@test "a work queue keeps the records until the stage has stored their output" {
	serve in unfinished
	serve out all
	stream create-group in g --into out --prefix a
	publish b1 a1 b2 a2
	prints '0 4' stream info in -o first,next
	background mosaik-consume --as g --into out -w "$(scaled 60)" in
	eventually prints 4 stream info in -o first
	target_has 'a1 a2'
	prints 'g@in 4' stream marks out
}

@test "reset-mark moves a stage backward" {
	serve in all
	serve out all
	publish a b c
	copy 3
	stream reset-mark out g@in 1
	copy 2
	target_has 'a b c b c'
}

continues_sample() {
	eventually group_has into,backlog,failed,blocked 'out 1 1 1'
	prints '1 3' stream failed in g -o offset,status
	stream dismiss in g 1
	copy 1
	target_has 'a c'
}

restores_sample() {
	use_sample_network stored
	serve in all
	serve out all
	stream info in
	stream info out
	mosaik-backup restore stage.mosaik --all -w "$(scaled 60)"
	continues_sample
}

@test "the stored sample opens, and its stage continues" {
	tar -xzf "$BATS_TEST_DIRNAME/../stores/stage-1.tar.gz"
	use_sample_network stored
	serve in all
	serve out all
	continues_sample
}

@test "a stage continues from a stored mark with a checksum" {
	tar -xzf "$BATS_TEST_DIRNAME/../stores/stage-2.tar.gz"
	use_sample_network stored
	serve in all
	serve out all
	continues_sample
}

@test "a stage continues from a stored mark whose checksum covers the time of storage" {
	tar -xzf "$BATS_TEST_DIRNAME/../stores/stage-3.tar.gz"
	use_sample_network stored
	serve in all
	serve out all
	continues_sample
}

@test "a stage continues from a stored mark that it has copied from another name" {
	tar -xzf "$BATS_TEST_DIRNAME/../stores/stage-4.tar.gz"
	use_sample_network stored
	serve in all
	serve out all
	continues_sample
}

@test "a restore of both streams keeps a mark with the source's first run" {
	tar -xzf "$BATS_TEST_DIRNAME/../stores/stage-4.tar.gz" stage.mosaik
	restores_sample
}

@test "a restore of both streams keeps the time of storage that the mark covers" {
	tar -xzf "$BATS_TEST_DIRNAME/../stores/stage-3.tar.gz" stage.mosaik
	restores_sample
}

@test "a stage continues after a restore of both streams" {
	tar -xzf "$BATS_TEST_DIRNAME/../stores/stage-1.tar.gz" stage.mosaik
	restores_sample
}
