# Writes the assembly that lazy_load.h describes, from the names of functions, one a line. library: the file that has them.
BEGIN {
	print "\t.text"
}
{
	printf "\t.globl %s\n\t.hidden %s\n\t.type %s, @function\n%s:\tendbr64\n\tjmp *late_place+%d(%%rip)\n", $1, $1, $1, $1, 8 * n
	name[n++] = $1
}
END {
	print "first:\t# keeps what the caller passes, and is where the caller wanted to go"
	split("rdi rsi rdx rcx r8 r9 r11", register, " ")
	for (i = 1; i <= 7; i++) print "\tpush %" register[i]
	print "\tcall late_open"
	for (i = 7; i > 0; i--) print "\tpop %" register[i]
	print "\tjmp *(%r11)"
	for (i = 0; i < n; i++) printf "first.%d:\tlea late_place+%d(%%rip), %%r11\n\tjmp first\n", i, 8 * i
	print "\t.section .late, \"aw\"\n\t.balign 4096\n\t.globl late_place\n\t.hidden late_place\nlate_place:"
	for (i = 0; i < n; i++) printf "\t.quad first.%d\n", i
	print "\t.balign 4096\n\t.section .rodata\n\t.globl late_names\n\t.hidden late_names\nlate_names:"
	for (i = 0; i < n; i++) printf "\t.string \"%s\"\n", name[i]
	printf "\t.byte 0\n\t.globl late_library\n\t.hidden late_library\nlate_library:\t.string \"%s\"\n", library
	print "\t.section .note.GNU-stack, \"\", @progbits"
}
