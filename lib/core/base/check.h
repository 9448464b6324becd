/*
 * check.h - the two ways in which a process ends itself: it found a bug, or the system refuses what it cannot do without.
 *
 * ASSERT states what this program promises itself, and stays in every build. A failed assertion is a bug in this program,
 * never the fault of a peer, a file, a user or a machine. It ends the process with a line on stderr and SIGABRT.
 */
#ifndef BASE_CHECK_H
#define BASE_CHECK_H

/* Prints "file:line: assertion failed: text" to stderr and aborts. */
_Noreturn void check_failed(const char *file, int line, const char *text);

#define ASSERT(x) ((x) ? (void)0 : check_failed(__FILE__, __LINE__, #x))

/*
 * Memory, descriptors, threads: no protocol could go on without them, so their absence is not handed through. Prints
 * "PROGRAM: error[system]: cannot WHAT: REASON" to stderr and ends the process with CHECK_REFUSED. reason: an errno.
 */
_Noreturn void check_refused(const char *what, int reason);

#define CHECK_REFUSED 71   /* EX_OSERR of <sysexits.h> */

#endif
