/* stream_member.h - what a replica of a stream adds to its participant: the journal, and the delivery to consumers. */
#ifndef CMD_REPLICATED_STREAM_MEMBER_H
#define CMD_REPLICATED_STREAM_MEMBER_H

#include "program/host/participant.h"
#include "streams/replica/stream_state.h"

struct stream_member;

struct stream_member_options {
	struct stream_retention retention; /* --keep */
	struct retry_policy retry; /* --attempts and --backoff */
};

/* Returns the name that replicas list; the caller frees it. An invalid name exits with status 64. */
char *stream_member_listed(const char *name);

extern const struct annex_files_ops stream_member_files; /* for participant_options.annex */

/* For participant_options.attach. The participant is borrowed. Sets *out only with EXIT_YES. */
int stream_member_open(struct participant *participant, struct group *group, void *files,
	const struct stream_member_options *options, struct stream_member **out);
void stream_member_close(struct stream_member *member); /* for participant_options.detach; accepts NULL */

/* The rest accepts NULL. Call each function directly before the participant's function of the same name. */

/* Returns whether it has consumed the fact. It consumes no fact of the group. */
bool stream_member_fact(struct stream_member *member, msec now, const struct node_fact *fact);
void stream_member_set_hold(struct stream_member *member, bool holds); /* see stream_replica_set_hold */
void stream_member_turn(struct stream_member *member, msec now);
msec stream_member_deadline(const struct stream_member *member);
/* Whether it needs no turn until its deadline, its next fact or an input of its group. True for NULL. */
bool stream_member_is_idle(const struct stream_member *member);

bool stream_member_is_ready(const struct stream_member *member); /* it has caught up once */

#endif
