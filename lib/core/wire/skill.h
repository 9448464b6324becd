/*
 * skill.h - capabilities: the optional protocol features that a node advertises in its card (discovery/card.h).
 *
 * A peer is never sent a message that it does not support. A group accepts a command only if all its members support it,
 * because a replica that ignored it would diverge. Every capability belongs to the feature level of one release (level.h).
 */
#ifndef WIRE_SKILL_H
#define WIRE_SKILL_H

#include <stdbool.h>
#include <stdint.h>

/* A set of capabilities is a uint64_t. They are macros because the constants of an enum must fit an int. */
#define SKILL_BIT(n) (UINT64_C(1) << (n))

#define SKILL_RESUMING SKILL_BIT(0) /* protocol/streams.h: the messages from ATTACH on */
#define SKILL_SHARING SKILL_BIT(1) /* the messages from JOIN on */
#define SKILL_KEEPING SKILL_BIT(2) /* SINCE and STATUS */
#define SKILL_ACCOUNTING SKILL_BIT(3) /* the messages from INTRO on */
#define SKILL_PEEKING SKILL_BIT(4) /* PEEK */
#define SKILL_ROLL_CALL SKILL_BIT(5) /* OTHERS */
#define SKILL_DAMAGE_COUNT SKILL_BIT(6) /* the count in END may include damaged records */
#define SKILL_CERTIFIED_NAMES SKILL_BIT(7) /* wire/stamp.h and locks/lock_list.h: names from host certificates */
#define SKILL_REPORTING SKILL_BIT(8) /* node/report.h: the whole protocol */
#define SKILL_TRANSACTIONS SKILL_BIT(9) /* collections/map_wire.h: map_transaction */
#define SKILL_HOLDING SKILL_BIT(10) /* collections/lease.h */
#define SKILL_RELAYING SKILL_BIT(11) /* quic/relay.h: the node relays packets for other nodes */
#define SKILL_ONE_CONNECTION SKILL_BIT(12) /* links/links.h: one connection carries all protocols */
#define SKILL_HISTORIES SKILL_BIT(13) /* lineage/lineage.h: conflicts between histories, and their resolution */
#define SKILL_JOBS SKILL_BIT(14) /* collections: commands that keep lifetimes, share leases and change running jobs */
#define SKILL_LOCK_SERVERS SKILL_BIT(15) /* locks/lock_state.h: lock servers that leave, and histories that pause */
#define SKILL_RESTORE SKILL_BIT(16) /* collections: commands that restore a backup, delay a job and load a job's state */
#define SKILL_SNAPSHOT_READS SKILL_BIT(17) /* service/client.h: queries that read a snapshot; collections/export.h */
#define SKILL_LOCK_LIST SKILL_BIT(18) /* locks/lock_list.h: the query that lists the held locks */
#define SKILL_HEALTH SKILL_BIT(19) /* member/group_health.c: the HEALTH message and request */
#define SKILL_TICKETS SKILL_BIT(20) /* service/client.h: the TICKETS message */
#define SKILL_CALM SKILL_BIT(21) /* discovery/announce_wire.h: the messages REFRESH and RELAX */
#define SKILL_CHAINS SKILL_BIT(22) /* service/client.h: chained commands */
#define SKILL_SESSIONS SKILL_BIT(23) /* service/client.h: sessions that clients own */
#define SKILL_JOB_STAMPS SKILL_BIT(24) /* collections/pqueue_stamp.h, pqueue_intake.h, and the failures of lease.h */
#define SKILL_GATE SKILL_BIT(25) /* member/group_gate.h, and the log commands that 0.5 added */
#define SKILL_POSTS SKILL_BIT(26) /* node/report.h: the messages POST and DISMISS */
#define SKILL_ORDER SKILL_BIT(27) /* protocol/streams.h: the messages MODE, RENEW and LEASE */
#define SKILL_REPLICATED SKILL_BIT(28) /* protocol/leader.h: replicated streams */
#define SKILL_ABOUT SKILL_BIT(29) /* protocol/streams.h: the messages DESCRIBE and ABOUT, and ORIGIN_LAST */
#define SKILL_V0_6 SKILL_BIT(30) /* the node runs 0.6 or later: the messages and log commands that 0.6 added */
#define SKILL_V0_7 SKILL_BIT(31) /* the same for 0.7 */
#define SKILL_V0_8 SKILL_BIT(32) /* the same for 0.8 */

/* What every node of 0.7 or later announces: bits 0 to 31, except those that depend on its options. */
#define SKILLS_OF_0_7 ((SKILL_V0_8 - 1) & ~(SKILL_RELAYING | SKILL_ONE_CONNECTION | SKILL_TICKETS))

/* Whether a card belongs to a node of 0.6 or earlier. Bit 8 tells a node from a third-party client that presents a card. */
static inline bool skills_are_obsolete(uint64_t skills)
{
	return (skills & (SKILL_BIT(8) | SKILL_V0_7)) == SKILL_BIT(8);
}

/* Not a capability: the node has a data directory. level.c uses bit 62, and those from 60 downwards. */
#define SKILL_DURABLE SKILL_BIT(61)

/* Capabilities for groups that every version with host certificates has. Never add to this list. */
#define SKILLS_OF_CERTIFIED \
	(SKILL_TRANSACTIONS | SKILL_HOLDING | SKILL_HISTORIES | SKILL_JOBS | SKILL_LOCK_SERVERS | SKILL_RESTORE | \
		SKILL_SNAPSHOT_READS | SKILL_LOCK_LIST | SKILL_HEALTH)

#endif
