/*
 * foreground.h - may we draw on the terminal, or would that run into what others print there?
 */
#ifndef CMD_FOREGROUND_H
#define CMD_FOREGROUND_H

#include <stdbool.h>

/*
 * Returns whether stderr is a terminal on which we run in the foreground, and no other program has its stdout there, such
 * as the end of our pipe or a job in the background. Shells that wait for us do not count. Looks at every process of the
 * host: call it once in a while.
 */
bool foreground_is_ours(void);

#endif
