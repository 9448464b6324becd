/*
 * groups.h - the machine behind /mosaik/groups/1: the groups of a node, their bonds with other members, and the clients
 * that they serve.
 *
 * A bond ties two members of one group. It has three links, one for each lane (control, appends, bulk). One side opens
 * all three, and draws the number that joins them. Each link begins with
 *
 *     opener    [version, group, role, lane, number, proof, null]
 *     acceptor  [version, group, role, lane, number, proof, hello]     the opener's proof is right, so it may see our hello
 *     opener    [128, hello]                                           both proofs are right: now the lane is open
 *
 *     proof = BLAKE3-keyed(key = derive(group key, "bond"),
 *                          binding || side || role || lane || number || peer id of the prover || group)
 *
 * where `binding` is that of the link (base/machine.h), and side is 0 for the opener and 1 for the acceptor. So a
 * recorded, relayed or reflected proof is worthless. After that, a lane carries messages of group.h. The control lane
 * also carries [128, hello] again, [129] ping, [130] pong and the messages of beat_wire.h. A client's bond is one link, with
 * another role and never a hello: see client.h.
 *
 * If both sides open a bond at once, that of the smaller id stands. A second bond of a peer is refused. If it came in
 * another session, the peer may have begun a new life, so the first bond is pinged to see whether it still lives.
 *
 * Refusals close the link: 406 NoPermission (permit.h), 30400 InvalidHandshake, 30403 NotAllowed, 30404 GroupNotFound,
 * 30405 InvalidProof, 30408 Timeout, 30409 Conflict (for clients), 30429 AlreadyBonded.
 * An error after the handshake closes the connection with 400.
 */
#ifndef SERVICE_GROUPS_H
#define SERVICE_GROUPS_H

#include "mesh/access/permission.h"
#include "core/base/machine.h"
#include "consensus/member/group.h"
#include "mesh/tickets/policy.h"

#define BOND_VERSION 1
#define BOND_HANDSHAKE_MAX 5000              /* msec */
#define BOND_RETRY 1000                      /* msec before a failed bond is tried again, doubled up to BOND_RETRY_MAX */
#define BOND_RETRY_MAX 30000
#define BOND_PONG_MAX 1000                   /* msec; a bond that has not answered a ping by then is over */

struct groups_options {
	struct id self;
	const struct log *log;               /* borrowed; NULL: silent */
	uint64_t seed;
};

struct groups *groups_new(const struct groups_options *options);
void groups_free(struct groups *groups);     /* frees every group in it too. NULL is fine */
extern const struct machine_ops groups_ops;

/*
 * The group is taken: `groups` drives and frees it. ERROR_STALE: this node is in that group already; the new one is
 * freed. The owner's tickets for the group must be below GROUPS_TICKET. Those above belong to clients. The owner sees
 * them only in GROUP_QUESTION, GROUP_APPLIED and GROUP_REPEATED, and answers them with group_answer like its own.
 */
#define GROUPS_TICKET (1ull << 63)
MUST_CHECK enum error groups_add(struct groups *groups, msec now, struct group *group, const struct id *key);
/* Closes the bonds with 204, and the links of clients after everything that they were told. The group is freed. */
void groups_remove(struct groups *groups, msec now, const struct id *group, struct outbox *out);
void groups_peer_relay(struct groups *groups, const struct id *peer, const struct address *relay);   /* group_peer_relay, for all */
void groups_peer_host(struct groups *groups, const struct id *group, const struct id *peer, const char *host);   /* group_peer_host */
const struct group *groups_find(const struct groups *groups, const struct id *group);   /* NULL: we are not in it */
const struct id *groups_at(const struct groups *groups, size_t n);   /* the n-th by id; NULL: there are not so many */

/*
 * The catalog lists this peer in that group, or no longer does. Members bond with every member that they hear of. skills: what
 * it understands, skill.h.
 */
void groups_peer_found(struct groups *groups, msec now, const struct id *group, const struct id *peer, uint64_t skills);
bool groups_listed(const struct groups *groups, const struct id *group, size_t n, struct id *peer);   /* the n-th found */
void groups_peer_gone(struct groups *groups, msec now, const struct id *group, const struct id *peer);

/* From now on, members with another name bond only within one history: see bond_names.c. */
void groups_require_name(struct groups *groups, const struct id *group, const char *name);
/* After groups_peer_found: the name under which the peer lists the group. NULL: it lists none. */
void groups_peer_named(struct groups *groups, const struct id *group, const struct id *peer, const char *name);

/* ---- tickets: see admit.c ---- */

/* Call it right after groups_add. policy: not empty; borrowed until the group is removed. */
void groups_require_tickets(struct groups *groups, msec now, const struct id *group, const struct ticket_policy *policy);
/* The decision on our own tickets. NULL: the group has no rules, or we are not in it. */
const struct admission *groups_own_admission(const struct groups *groups, const struct id *group);
/* Takes the tickets of a peer's newest entry. Returns false if the peer is refused; it must then not count as found. */
bool groups_peer_presents(struct groups *groups, msec now, const struct id *group, const struct card *card);
void groups_set_tickets(struct groups *groups, const struct card *own);
void groups_set_wall(struct groups *groups, msec now, msec wall);
void groups_rules_changed(struct groups *groups);   /* see node_rules_changed */
/* Whether a decision on a member may have changed since the last call. The owner then presents all entries again. */
bool groups_take_admissions_changed(struct groups *groups);

/* Sends out what follows from requests of group.h to this group. To be called after any such request from outside. */
void groups_turn(struct groups *groups, msec now, const struct id *group, struct outbox *out);
/* Returns, once each, the groups that have had a new input or a timeout since their last groups_turn. */
bool groups_next_stirred(struct groups *groups, struct id *out);

/*
 * For a node that is about to stop: new commands and questions of clients are answered with ERROR_NOT_LEADER, so that they certainly have
 * no effect and another member can be asked. groups_is_idle: everything that came before is answered, and only followers are still
 * there, who lose nothing: a command on its way to us would have an unknown outcome.
 */
void groups_refuse_clients(struct groups *groups);
bool groups_is_idle(const struct groups *groups);

/* What members of our groups sent each other through us, since the start. */
struct groups_counters {
	uint64_t messages_sent, messages_received;
	uint64_t bytes_sent, bytes_received;
	uint64_t failed_requests;            /* of clients */
	uint64_t commits, commit_time;       /* commands of clients, and their msec from the request to the result */
	uint64_t syncs, sync_time;           /* a sample of the writes to stores, and their msec until they were durable */
};
struct groups_counters groups_count(const struct groups *groups);

struct groups_fact {
	enum { GROUPS_FACT, GROUPS_PERSIST } kind;
	struct id group;
	struct group_fact fact;              /* FACT: of the group; tickets of clients never show here */
	struct persist *persist;             /* PERSIST: taken; answered by groups_persisted */
};
bool groups_next_fact(struct groups *groups, struct groups_fact *out);
bool groups_has_fact(const struct groups *groups);
struct groups_done {
	struct id group;
	uint64_t token;
	enum error status;
};
void groups_persisted(struct groups *groups, msec now, const struct groups_done *done, struct outbox *out);

void groups_set_network_level(struct groups *groups, unsigned level); /* group_gate_set_network_level */

#endif
