/*
 * member_lease.h - the leases under which the members of an ordered consumer group run their commands.
 *
 * A member sends RENEW with the time on its clock, and LEASE grants a duration from that time on. The member stops a command
 * whose lease ends. The producer therefore knows when the commands of an unreachable member are gone.
 *
 * A command outlives the link that delivered its record. RENEW lists these *carried* records, so that the producer, or the next
 * leader, holds back their keys and no others. The producer's side is consumer_group_leases.c.
 */
#ifndef STREAMS_MEMBER_LEASE_H
#define STREAMS_MEMBER_LEASE_H

#include "core/work/idle_reason.h"
#include "streams/protocol/consumer.h"

/* All in msec. */
#define MEMBER_LEASE_RENEW_EVERY 1000
#define MEMBER_LEASE_VALID 7500 /* the longest grant */
#define MEMBER_LEASE_GRACE 2000 /* after its end, until the command must be dead */
#define MEMBER_LEASE_EXPIRY 10000 /* from a grant until the producer releases the keys; includes a margin for clock drift */

/* Why a member gets no records. LEASE carries these numbers. */
enum group_progress {
	PROGRESS_DRAINED, /* no record is known to wait */
	PROGRESS_PENDING, /* records are running, or wait for a retry or a lease */
	PROGRESS_BLOCKED, /* only blocked keys are left */
	PROGRESS_PAUSED, /* the group has lost records */
	PROGRESS_WITHHELD /* only in the answer to a probe: records wait for a retry, or for more consumers */
};

struct group_standing {
	enum group_progress progress;
	uint64_t blocked; /* keys */
};

/* When the command for a delivered record must be stopped. The time only grows, and never once it has passed. */
msec member_lease_until(const struct streams *streams, link_id link, uint64_t offset);
/* Combines the last reports of the connected producers. PROGRESS_PENDING takes precedence. */
struct group_standing member_lease_standing(const struct consumer *consumer);
/* Why a group member gets no records: the highest reason in the last answers to RENEW of the connected producers. */
enum idle_reason member_lease_reason(const struct consumer *consumer);

/* Any consumer may send RENEW as a probe. The answer follows the records that the producer has already sent. */
void member_lease_probe(struct consumer *consumer, msec now, struct outbox *out);
/* Whether every known producer has ended, has refused the consumer, or has answered a probe of that time or later. */
bool member_lease_is_answered(const struct consumer *consumer, msec probed_at);
/*
 * Finds a producer of the catalog whose end marker has not arrived, also a suspected one. Replicas do not count, nor do
 * producers that no longer have the stream or that access control excludes. Returns false if there is none.
 */
bool member_lease_find_unread(const struct consumer *consumer, msec now, struct id *peer);

/* Converts the end of a lease from the loop's clock, which stops during a suspension, to the boot clock. Starts zeroed. */
struct lease_clock {
	msec offset; /* the boot clock minus the loop's clock */
	msec void_until; /* leases up to this time may be from before the last suspension */
};
void lease_clock_update(struct lease_clock *clock, msec now, msec since_boot);
msec lease_clock_convert(const struct lease_clock *clock, msec until); /* a void lease ends in the past */

#endif
