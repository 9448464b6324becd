/* verbs.h - the subcommands about a stream's records, consumer groups and marks. */
#ifndef STREAM_VERBS_H
#define STREAM_VERBS_H

#include "client/group/consumer_admin.h"
#include "program/options/stream_offset.h"
#include "program/client/remote.h"
#include "program/stdio/listing.h"
#include "cmd/mosaik-stream/settings.h"

/* Each returns the exit status. */
int verbs_info(const struct stream_invocation *invocation);
int verbs_edit(const struct stream_invocation *invocation);
int verbs_keep(const struct stream_invocation *invocation);
int verbs_trim(const struct stream_invocation *invocation);
int verbs_release(const struct stream_invocation *invocation);
int verbs_groups(const struct stream_invocation *invocation);
int verbs_failed(const struct stream_invocation *invocation);
int verbs_rewind(const struct stream_invocation *invocation);
int verbs_retry(const struct stream_invocation *invocation);
int verbs_dismiss(const struct stream_invocation *invocation);
int verbs_create_group(const struct stream_invocation *invocation);
int verbs_pause(const struct stream_invocation *invocation);
int verbs_resume(const struct stream_invocation *invocation);
int verbs_edit_group(const struct stream_invocation *invocation); /* edit --as */
int verbs_delete_group(const struct stream_invocation *invocation);
int verbs_mark(const struct stream_invocation *invocation);
int verbs_marks(const struct stream_invocation *invocation);
int verbs_reset_mark(const struct stream_invocation *invocation);

/* The functions that return false have printed an error and set `status`. They also fail after an earlier error. */
struct stream_client {
	const struct stream_invocation *invocation;
	struct remote *remote;
	struct stream_info info; /* as of verbs_connect */
	struct consumer_admin admin; /* the last one that was started */
	int status;
};

void verbs_open(struct stream_client *client, const struct stream_invocation *invocation, enum access_verb permission);
/* The same, and waits until the stream has started. */
bool verbs_connect(struct stream_client *client, const struct stream_invocation *invocation, enum access_verb permission);
bool verbs_query(struct stream_client *client, struct stream_query query,
	struct bytes *answer); /* borrowed until the next call */
bool verbs_propose(struct stream_client *client, const struct stream_command *proposal, struct stream_result *out);
bool verbs_check(struct stream_client *client, enum error decoded); /* of an answer */
bool verbs_warn_unfinished(struct stream_client *client, uint64_t end); /* of each group with such records before `end` */
void verbs_report_rejected(struct stream_client *client);
int verbs_close(struct stream_client *client, struct listing *listing); /* prints and frees the listing, which may be NULL */

#define NO_POSITION ((struct given_position){.origin.kind = ORIGIN_USUAL})

struct admin_order verbs_admin_order(enum admin_action action, const char *group); /* an invalid name exits with status 64 */
void verbs_admin_start(struct stream_client *client, struct admin_order order, struct given_position position);
bool verbs_admin_next(struct stream_client *client); /* runs until the next group of a list; false: it has ended */
bool verbs_admin_run(struct stream_client *client, struct admin_order order, struct given_position position); /* no list */

#endif
