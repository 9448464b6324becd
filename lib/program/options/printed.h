/*
 * printed.h - finishes what a program prints with stdio: the last moment to notice that something could not be
 * written.
 */
#ifndef CMD_PRINTED_H
#define CMD_PRINTED_H

#include <stdio.h>

#include "core/base/bytes.h"
#include "io/os/stdio.h"

/* Writes data with stdio. On a terminal, this function and the direct writes below escape control characters (ESCAPE_LINES). */
void printed_put(FILE *file, struct bytes data);
/*
 * Flushes stdout. Returns `status` if everything was written; EXIT_IO after telling the user why not; or, silently,
 * 128 + SIGPIPE if the reader went away. session_leave and printed_end turn that last status into death by SIGPIPE.
 */
int printed(int status);
/*
 * For what is only of use as a whole, when all of it was written: the same, when a file has it on its disk. A disk or server
 * without room may say so only now.
 */
int printed_whole(int status);
/* The same when it is already known that writing failed. reason: its errno. */
int printed_not(int reason);
/*
 * The same for an output of the loop: writes what the reader takes now. If that is not all, it is no failure, and EXIT_YES;
 * the output calls when there is room again.
 */
int printed_output(struct output *output);
/*
 * Writes data directly, not through stdio, and waits until the reader takes it. While it waits, INT, TERM and HUP end
 * the process, because the loop cannot react to them. Returns false if writing failed; errno says why.
 */
bool printed_at_once(struct bytes data);
/* The same, but calls on_pause before it waits, and every second during a wait. If that returns false, fails with ECANCELED. */
bool printed_with_pauses(struct bytes data, bool (*on_pause)(void *self), void *self);
/* For the end of main: returns `status`, or dies of SIGPIPE if it is 128 + SIGPIPE. */
int printed_end(int status);
/* The callback for output_open in a program that flushes on every turn: the event only has to wake the loop. */
void printed_wake(void *self);

#endif
