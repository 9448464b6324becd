/*
 * staging.h - restores a backup: uploads content into a hidden second collection, then swaps the two in one command.
 *
 *      BEGIN  [45, id]                   creates the staging area, and discards that of any other restore
 *      PART   [46, id, number, bytes]    the next byte range of the saved items (state_ops.items); numbered from 0
 *      COMMIT [47, id, digest]           replaces the content. Watchers get a reset (STATE_CHANGE_RESET)
 *      FILL   [128, id, digest]          the same, but only if the content is empty. It needs SKILL_V0_9
 *      END    [48, id]                   discards the staging area. The leader sends it after STAGING_TIMEOUT without progress
 *
 * COMMIT drops the entries that were saved under a lease, queues the jobs that were running, and restarts the remaining TTLs.
 *
 * Every command may be repeated, so a client resends it after a failover. To answer a repeated COMMIT, the empty staging area
 * stays until END. It is replicated state: snapshots and the hash include it.
 */
#ifndef COLLECTIONS_STAGING_H
#define COLLECTIONS_STAGING_H

#include "core/base/id.h"
#include "stores/collections/collection.h"
#include "stores/collections/result.h"
#include "core/wire/skill.h"

#define STAGING_PART_MAX (512u << 10) /* bytes */
#define STAGING_TIMEOUT 60000         /* msec */

/* The client's side of one restore. Set `id` to a random value and the rest to zero. */
struct staging_upload {
	struct id id;
	uint64_t parts;   /* built so far */
	bool has_records; /* set it if an item has a job record (outcomes/job_table.h); BEGIN then needs SKILL_V0_9 */
	bool only_fills;  /* staging_commit builds FILL */
	struct id digest; /* of those parts */
};

/* Each appends one command. To repeat a PART, resend its bytes; staging_part advances the upload. */
void staging_begin(struct buffer *out, const struct staging_upload *upload);
void staging_part(struct buffer *out, struct staging_upload *upload, struct bytes part);
void staging_commit(struct buffer *out, const struct staging_upload *upload);
void staging_end(struct buffer *out, const struct staging_upload *upload);

/* The meaning of a result. Except for ACCEPTED and UNKNOWN, this restore has not changed the content. */
enum staging_verdict {
	STAGING_ACCEPTED,
	STAGING_DISCARDED,    /* another restore has begun, or this one has timed out */
	STAGING_UNKNOWN,      /* the same, but an earlier copy of the COMMIT may have succeeded */
	STAGING_JOBS_RUNNING, /* result.count: how many */
	STAGING_NOT_EMPTY,    /* FILL; result.count: the entries */
	STAGING_ONCE_SET,     /* to another value */
	STAGING_OVER_CAPACITY, /* result.count: the queue's capacity */
	STAGING_KEEPS_NO_DONE, /* the queue would delete the saved done jobs; result.count: how many */
	STAGING_INVALID       /* the parts are incomplete, or are not items of this collection */
};

enum staging_verdict staging_judge(enum collection_kind kind, const struct result *result, bool is_repeated_commit);

#endif
