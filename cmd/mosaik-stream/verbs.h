/* verbs.h - the subcommands about a stream's records, consumer groups and marks. */
#ifndef STREAM_VERBS_H
#define STREAM_VERBS_H

#include "cmd/shared/options/stream_offset.h"
#include "cmd/shared/client/remote.h"
#include "cmd/shared/stdio/listing.h"
#include "cmd/mosaik-stream/settings.h"
#include "streams/ledger/checkpoint.h"
#include "streams/replica/stream_query.h"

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
	struct stream_info info; /* as of verbs_connect or verbs_read_info */
	const char *group; /* the name that verbs_connect_group got, */
	struct id group_id; /* and its hash */
	int status;
};

struct read_group {
	struct stream_checkpoint stored;
	struct group_checkpoint checkpoint; /* the caller frees its records */
};

bool verbs_connect(struct stream_client *client, const struct stream_invocation *invocation, enum access_verb permission);
bool verbs_read_info(struct stream_client *client);
bool verbs_read_settings(struct stream_client *client, struct store_settings *out);
/* The same for a verb about one consumer group; NULL: all. An invalid name exits with status 64. */
bool verbs_connect_group(struct stream_client *client, const struct stream_invocation *invocation, const char *group,
	enum access_verb permission);
bool verbs_read_group(struct stream_client *client, struct read_group *out); /* that one; *out borrows as from a query */
bool verbs_query(struct stream_client *client, struct stream_query query,
	struct bytes *answer); /* borrowed until the next call */
bool verbs_propose(struct stream_client *client, const struct stream_command *proposal, struct stream_result *out);
bool verbs_check(struct stream_client *client, enum error decoded); /* of an answer */
/* Finds a retained offset, or the next one. */
bool verbs_find_offset(struct stream_client *client, struct given_position position, uint64_t *out);
bool verbs_warn_unfinished(struct stream_client *client, uint64_t end); /* of each group with such records before `end` */
void verbs_report_rejected(struct stream_client *client);
int verbs_close(struct stream_client *client, struct listing *listing); /* prints and frees the listing, which may be NULL */

#endif
