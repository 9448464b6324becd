/*
 * terminal.h - the terminal that a command shares with us, and what Ctrl-Z does to both.
 *
 * A command has its own process group, so the terminal's signals reach the command and not us. The shell waits for
 * our job and never hears that the command was stopped. So we have to stop as well, together with the rest of our
 * job: that gives the terminal back to the shell. When `fg` or `bg` continues us, we continue the command, in the
 * foreground if we are there.
 */
#ifndef RUNTIME_TERMINAL_H
#define RUNTIME_TERMINAL_H

#include <stdbool.h>
#include <sys/types.h>

bool terminal_is_ours(void);                        /* true if stdin is a terminal and our group is in its foreground */
void terminal_give(pid_t group);
void terminal_return(pid_t from, pid_t to);         /* unless another group has it by now, and still exists */

/*
 * To be called when this signal has stopped the command `group`, whose stdin is ours. Stops our job, and returns when
 * the job is continued. true: the caller continues the command, too (SIGCONT). false: nobody can continue us, and the
 * command waits for whoever stopped it.
 */
bool terminal_command_stopped(pid_t group, int signal_number);

#endif
