/*
 * skill.h - capabilities: the bits that a node announces in its card (discovery/card.h).
 *
 * A node talks only to its own release and the previous one. So one marker decides what a peer supports, and a peer whose card
 * has not arrived counts as one of the previous release. Each marker names a feature level (level.h).
 */
#ifndef WIRE_SKILL_H
#define WIRE_SKILL_H

#include <stdint.h>

/* A set of capabilities is a uint64_t. They are macros because the constants of an enum must fit an int. */
#define SKILL_BIT(n) (UINT64_C(1) << (n))

/* The marker of this release: the messages and log commands that 0.9 added. */
#define SKILL_V0_9 SKILL_BIT(33)

/* Earlier markers. Every node has them, but stores record them, and so the log commands of those releases return them. */
#define SKILL_GATE SKILL_BIT(25) /* of 0.5 */
#define SKILL_V0_6 SKILL_BIT(30)
#define SKILL_V0_7 SKILL_BIT(31)
#define SKILL_V0_8 SKILL_BIT(32)

/* Properties of a node. level.c uses bit 62, and those from 60 downwards. */
#define SKILL_REPORTING SKILL_BIT(8) /* it is a node, not a third-party client that presents a card */
#define SKILL_RELAYING SKILL_BIT(11) /* quic/relay.h: it relays packets for other nodes */
#define SKILL_ONE_CONNECTION SKILL_BIT(12) /* links/links.h: one connection carries all protocols */
#define SKILL_TICKETS SKILL_BIT(20) /* service/client.h: it presents or requires tickets */
#define SKILL_DURABLE SKILL_BIT(61) /* it has a data directory */

/* What every node announces, because 0.8 tests these bits: 0 to 32, except those that depend on options. */
#define SKILLS_OF_0_8 ((SKILL_V0_9 - 1) & ~(SKILL_RELAYING | SKILL_ONE_CONNECTION | SKILL_TICKETS))

/* Whether a card belongs to a node of 0.7 or earlier. */
static inline bool skills_are_obsolete(uint64_t skills)
{
	return (skills & (SKILL_REPORTING | SKILL_V0_8)) == SKILL_REPORTING;
}

#endif
