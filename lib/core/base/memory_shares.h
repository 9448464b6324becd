/*
 * memory_shares.h - how a process divides its memory limit. Each constant is a divisor: 4 means a quarter.
 *
 *      limit     what the process may use: its cgroup, a resource limit, the host, or --memory-limit
 *      budget    the part of the limit that the states of stores may fill (memory_budget.h)
 *      kept      what states, open stores and connections take now
 *      pool      for all buffers: half of what the program and the kept memory leave (memory_account.h)
 *      room      the part of the pool that is free now
 *
 * An example in MiB, for a limit of 1024, a full budget, and 8 for open stores and connections:
 *
 *      budget          (1024 - 64) * 2 / 3      640
 *      pool            (1024 - 8 - 648) / 2     184
 *      logs            184 / 3                   61
 *      answers         184 / 4                   46
 *      transfers       640 / 5                  128, or 64 for each of two peers
 *      QUIC windows    1024 / 32                 32
 *
 * The shares of the pool add up to more than the pool. Each only stops one kind of user from taking all of it, and the room
 * bounds their sum. Their modules add lower bounds, so that a small pool still makes progress.
 */
#ifndef BASE_MEMORY_SHARES_H
#define BASE_MEMORY_SHARES_H

/* Of what the program and the kept memory leave. The rest is for the reserve, short-lived copies and gaps of the heap. */
#define MEMORY_POOL_SHARE 2

/* Of the pool. */
#define MEMORY_LOGS_SHARE 3 /* the logs and histories of all groups */
#define MEMORY_COMMANDS_SHARE 3 /* the unanswered commands of clients */
#define MEMORY_REQUESTS_SHARE 4 /* large messages from clients, from their first byte to their answer */
#define MEMORY_ANSWERS_SHARE 4 /* answers on their way to clients */
#define MEMORY_CLIENTS_SHARE 10 /* the windows of all clients; each byte has several copies */
#define MEMORY_VIEWS_SHARE 4 /* the snapshots of readers get the unused budget, or at least this */
#define MEMORY_READS_SHARE 4 /* pages that are read from journals */
#define MEMORY_CONSUMERS_SHARE 4 /* the windows of all consumers */
#define MEMORY_PERMITS_SHARE 4 /* records that exceed a consumer's window */

/* Of the budget of a group's smallest member: the data in transit to or from all peers. */
#define MEMORY_TRANSFERS_SHARE 5

/* Of the limit: the growth of all QUIC windows. */
#define MEMORY_WINDOWS_SHARE 32

#endif
