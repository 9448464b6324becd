/* store_host.h - one replica of any kind in a running program: its participant, and what its kind adds to that. */
#ifndef CMD_STORE_HOST_H
#define CMD_STORE_HOST_H

#include "program/host/options_file.h"
#include "program/kinds/store_line.h"

/* The owner sets `line`, and opens `participant` with store_host_options. The struct must not be moved. */
struct store_host {
	struct store_line line; /* first: see store_line_options */
	struct participant participant;
	struct stream_member *stream; /* NULL: it is closed, or is no stream */
	struct options_file options;
	msec sample_at; /* a queue: when the ages of its jobs are stored next; 0: they are not restored yet */
};

/* `self` is the host, so the owner's callbacks may take it for a struct that starts with the host. */
struct participant_options store_host_options(struct store_host *host);

/* Only while the participant is open. They replace its functions of the same names. */
bool store_host_fact(struct store_host *host, msec now, const struct node_fact *fact, struct group_fact *out);
void store_host_turn(struct store_host *host, msec now);
msec store_host_deadline(const struct store_host *host);

/* Only while the participant has a group. */
bool store_host_is_empty(const struct store_host *host); /* it has no state that another replica would need */
bool store_host_is_unused(const struct store_host *host); /* its last replica may leave: it is cleared, or has no records */
bool store_host_may_be_destroyed(const struct store_host *host); /* it is unused, and has no consumer group or mark */

#endif
