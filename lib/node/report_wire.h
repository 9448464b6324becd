/*
 * report_wire.h - encodes and decodes the messages of report.h and their items.
 *
 * An item is an array that starts with its kind. Later versions may add kinds and append fields; the decoder skips both.
 *
 *      NODE        [1, uptime, neighbours, peers, sent, received, messages, news, refused, version]
 *      GROUP       [2, group, status, members, members up, entries or null, health, disk used, disk free, jobs ready,
 *                  jobs running, jobs failed, locks held]                    see client_wire.h; a figure may be null
 *                  A queue appends: true, jobs lost, age of the oldest ready job, jobs that wait for a retry
 *                  After those, if they have content: is on hold, jobs finished; then jobs delayed, failed schedules
 *      PRODUCER    [3, stream, records, subscribers, waiting]
 *      SUBSCRIBER  [4, stream, peer, records, bytes, queued, dropped, age]   of the preceding PRODUCER
 *      CONSUMER    [5, stream]
 *      CHANNEL     [6, stream, peer, state, records, bytes, missed, age]     of the preceding CONSUMER; state: see consumer.h
 *      TROUBLE     [7, text, code, kind or null, name or null]               a current fault, and the store that it concerns
 *      COUNTS      [8, number...]                                            since the node started; see enum report_count
 *      LINK        [9, peer, way, rtt us]                                    a connected peer; way: see base/address.h
 *      BACKLOG     [10, stream, group, label or null, members, offset, records, bytes, in flight, failed, age of the oldest]
 *                  Uptime and ages are in msec. BACKLOG describes one consumer group; see struct group_backlog.
 *                  Further fields, if they have content: is archive, lost, blocked, stall
 *                  A delayed group appends: kind, offset, amount             see ledger/group_delay.h; not in a HOLDER
 *                  After those, if they have content: kept, awaited consumer; then is on hold, finished; then delayed;
 *                  then, as `detail`, the hosts that its hold waits for
 *      MEMBER      [11, group, peer, is voter, is leader, condition, host or null] of the preceding GROUP, in this node's view
 *      SEED        [12, address or null, is missed, error word or null]      a peer of -p, and why its last dial failed
 *      KEYS        [13, group, number of keys, digest]                       the issuer keys that the preceding GROUP accepts
 *      ACCESS      [14, CERTIFICATE, policy, stored version]                 one for each CA in the node's host file
 *      CERTIFIED   [15, CERTIFICATE, peer, IP address, is client, age]       a peer that was seen; see sightings.h
 *      UNCERTIFIED [16, IP address, is client, age]                          the same, without a certificate
 *      REFUSALS    [17, sent, received]                                      connections; only with a host file, or if not 0
 *      KNOWN_STORE [18, group, listed name, age]                             see known_stores.h; age 0: a node lists it
 *      EXPECT      [19, group, count]                                        the --expect of the preceding GROUP, if above 1
 *      GATE        [20, group, state, level, open level]                     of the preceding GROUP
 *      STORING     [21, group]                                               its disk lacks entries that it has applied
 *      HOLDER      [22, the fields of BACKLOG, kind, fate, age, name or null, detail or null, version, epoch, dismissed lost,
 *                  dismissed failed, is copy, lost, failed and blocked of its groups]                 see holders.h
 *                  Further fields, if they have content: damaged files, sync time; then kept
 *      ABSENT      [23, id, kind, name, host or null, peer, fate, is durable, seen, age]                 see known_stores.h
 *                  Further fields, if they have content: cause; then is placed
 *      RECEIPT     [24, refused backlogs, refused absences, retried, is stored]   of the DISMISS messages on this link
 *      REPLICA     [25, group, run, phase, history, sole since, first, reached]   only in a POST; see own_replicas.h
 *      MEMORY      [26, limit, budget, used]                                 bytes; see service/memory_budget.h
 *      SIZE        [27, group, bytes, quota]                                 the memory of the preceding GROUP
 *      ACCOUNT     [28, pool, each enum memory_part]                         bytes; see base/memory_account.h
 *      CLIENT      [29, role, peer, host or null, version, age, store, group or null, token or null, address or null]
 *
 * CERTIFICATE is five fields: CA, host key, serial, name, and the permissions as lines of one text.
 */
#ifndef NODE_REPORT_WIRE_H
#define NODE_REPORT_WIRE_H

#include "consensus/member/group.h"
#include "core/base/memory_account.h"
#include "streams/protocol/consumer.h"
#include "streams/protocol/producer.h"
#include "core/wire/cbor.h"

#define REPORT_SPAN_MAX ((msec)1 << 53)      /* a longer time is malformed */

#define REPORT_UNKNOWN UINT64_MAX            /* a figure of a backlog */

/* The numbers of these enums are sent. A reader treats an unknown one like the first that means "other". */

enum fault_code {
	FAULT_UNCODED, /* read as FAULT_OTHER */
	FAULT_OTHER,
	FAULT_NOT_SERVED,
	FAULT_NO_TICKET, /* the store is not served, because this node's ticket fails */
	FAULT_TICKET_FILE, /* it is unusable, and the previous ticket stays in force */
	FAULT_OTHER_SECRET, /* the node needs a rekey */
	FAULT_DUPLICATE,
	FAULT_DISK, /* a write waits for space, or does not finish */
	FAULT_DISK_STALLED, /* a write that belongs to no store or spool does not finish */
	FAULT_NO_EXPECT, /* require-expect keeps the replica from bootstrapping, and it has not joined a history */
	FAULT_ARCHIVE, /* it lasts until the operator removes the archive */
	FAULT_DISK_FULL, /* the data directory has no free space, whether or not a write waits */
};

enum backlog_kind { BACKLOG_GROUP, BACKLOG_SPOOL, BACKLOG_FILE, BACKLOG_QUEUE, BACKLOG_INBOX, BACKLOG_NODE, BACKLOG_KINDS };

/* Why the records of a backlog do not move. */
enum backlog_stall {
	STALL_NONE,
	STALL_OTHER,
	STALL_NO_STREAM, /* no node lists it */
	STALL_NO_LEADER,
	STALL_REPLACED, /* the spool waits for a restore */
	STALL_STREAM_FULL,
	STALL_SPOOL_FULL,
	STALL_NO_FILE, /* a pattern matches nothing */
	STALL_UNREADABLE,
	STALL_ENDED, /* a program that should keep running has ended with an error */
	STALL_LONG_LINE, /* a follower has stopped at a line above the record limit */
	STALL_PAUSED, /* see group_backlog.is_paused */
	STALL_DELETED, /* files of the spool are missing */
	STALL_ROLLED_BACK, /* see holders.h */
	STALL_DAMAGED, /* see group_backlog.damaged */
	STALL_NOT_IMPORTED, /* the records are in the inbox of a producer whose input has ended */
	STALL_NO_SOURCE, /* no producer of the collected stream has connected */
	STALL_NO_OFFSETS, /* see holders.h */
	STALL_DISK, /* a write to the spool does not finish */
	STALL_KINDS
};

/* What has become of a node, a store or a holder. Of two equally recent reports, the later value here counts. */
enum report_fate {
	FATE_PRESENT,
	FATE_VANISHED,
	FATE_REPLACED, /* a store or a spool is listed again, but without the data that it had on disk */
	FATE_LEFT,
	FATE_DISMISSED
};

enum absence_cause {
	ABSENCE_UNEXPLAINED,
	ABSENCE_FAILURE, /* with FATE_VANISHED: the last replica has ended with an error */
	ABSENCE_ROLLBACK /* with FATE_REPLACED: the history is the same, but lacks committed entries */
};

enum replica_phase { REPLICA_RUNS, REPLICA_HAS_STOPPED, REPLICA_HAS_FAILED };

enum known_kind { KNOWN_STORE, KNOWN_DAEMON, KNOWN_PRODUCER, KNOWN_KINDS };

enum client_role {
	CLIENT_ROLE_OTHER,
	CLIENT_ROLE_GATEWAY,
	CLIENT_ROLE_WORKER,
	CLIENT_ROLE_MEMBER,
	CLIENT_ROLE_WATCHER,
	CLIENT_ROLES
};

enum report_kind {
	REPORT_NODE = 1,
	REPORT_GROUP,
	REPORT_PRODUCER,
	REPORT_SUBSCRIBER,
	REPORT_CONSUMER,
	REPORT_CHANNEL,
	REPORT_TROUBLE,
	REPORT_COUNTS,
	REPORT_LINK,
	REPORT_BACKLOG,
	REPORT_MEMBER,
	REPORT_SEED,
	REPORT_KEYS,
	REPORT_ACCESS,
	REPORT_CERTIFIED,
	REPORT_UNCERTIFIED,
	REPORT_REFUSALS,
	REPORT_KNOWN_STORE,
	REPORT_EXPECT,
	REPORT_GATE,
	REPORT_STORING,
	REPORT_HOLDER,
	REPORT_ABSENT,
	REPORT_RECEIPT,
	REPORT_REPLICA,
	REPORT_MEMORY,
	REPORT_SIZE,
	REPORT_ACCOUNT,
	REPORT_CLIENT,
	REPORT_KINDS
};

enum report_count {
	COUNT_CONNECTIONS,               /* opened, by either side */
	COUNT_DISCOVERED,                /* peers added to the catalog */
	COUNT_UPDATED,                   /* changes to their entries */
	COUNT_DEPARTED,                  /* peers that left or were lost */
	COUNT_COMPARISONS,               /* anti-entropy rounds in which the catalogs differed */
	COUNT_MEMBER_MESSAGES_SENT,      /* between members of groups */
	COUNT_MEMBER_MESSAGES_RECEIVED,
	COUNT_MEMBER_BYTES_SENT,
	COUNT_MEMBER_BYTES_RECEIVED,
	COUNT_FAILED_REQUESTS,           /* from here on, see struct groups_counters */
	COUNT_COMMITS,
	COUNT_COMMIT_TIME,
	COUNT_SYNCS,
	COUNT_SYNC_TIME,
	COUNTS
};

/* In all items, texts and bytes are borrowed, and texts are safe on a terminal (card_is_name). */

struct report_node {
	msec uptime;
	uint64_t neighbours;
	uint64_t peers;          /* in its catalog, including itself */
	uint64_t sent, received; /* bytes, all protocols */
	uint64_t messages;       /* discovery messages sent */
	uint64_t news;           /* announcements received */
	uint64_t refused;        /* invalid catalog entries */
	struct bytes version;
};

struct report_group {
	struct id id;
	struct group_status status;
	uint64_t members, members_up;
	uint64_t entries; /* items in the store; UINT64_MAX: unknown */
	/* In the next six, UINT64_MAX: unknown, or the figure does not apply. */
	uint64_t disk_used, disk_free; /* bytes; see struct group_disk */
	uint64_t jobs_ready, jobs_running, jobs_failed;
	uint64_t locks_held;
	bool has_job_history; /* false: the next three are unknown */
	uint64_t jobs_lost, jobs_age, jobs_retrying; /* see struct state_figures */
	bool is_on_hold;
	uint64_t jobs_finished, jobs_delayed, schedules_failed; /* 0: none, or unknown */
};

struct report_producer {
	struct id stream;
	uint64_t records;              /* see producer_own_records */
	uint64_t subscribers, waiting; /* consumers that have a slot, and that wait for one */
};

struct report_subscriber {
	struct id stream, peer;
	uint64_t records, bytes;  /* sent */
	uint64_t queued, dropped; /* records */
	msec age;
};

struct report_channel {
	struct id stream, peer;
	enum channel_state state;
	uint64_t records, bytes; /* received */
	uint64_t missed;         /* records */
	msec age;                /* 0: not running */
};

struct report_connection {
	struct id peer;
	enum way way;
	uint64_t rtt_us;
};

struct holder_counts {
	uint64_t lost, failed;
};

struct group_totals {
	uint64_t lost, failed, blocked;
	uint64_t kept; /* travels as report_backlog.kept */
};

struct report_backlog {
	struct id stream, group;
	struct bytes label; /* may be empty */
	uint64_t members, offset, records, bytes, in_flight, failed;
	msec oldest_age;
	bool is_archive;
	uint64_t lost; /* records; of a follower: gaps */
	uint64_t blocked; /* keys */
	uint64_t stall; /* enum backlog_stall */
	struct group_delay delay; /* only for a BACKLOG */
	struct id awaited; /* likewise; the consumer of DELAY_SLOW_CONSUMER */
	uint64_t kept; /* failed records that a journal keeps; a HOLDER counts those of `groups` too */
	bool is_on_hold; /* only for a BACKLOG */
	uint64_t finished; /* likewise; see struct group_backlog */
	uint64_t delayed; /* likewise; records that wait for their next attempt */
	/* The rest, except `detail`, is only for a HOLDER, whose `group` identifies it, and whose `label` is HOST:DIRECTORY. */
	uint64_t kind, fate; /* enum backlog_kind, enum report_fate */
	msec age; /* since the holder has sent these figures */
	struct bytes name; /* of the stream; may be empty */
	struct bytes detail; /* the file of the stall or of the last gap; may be empty */
	uint64_t version, epoch; /* see holders.h */
	struct holder_counts dismissed; /* `lost` and `failed` still include these */
	bool is_copy; /* another server exports its metrics */
	struct group_totals groups; /* of a running plain producer, whose groups also report them */
	uint64_t damaged_files; /* with counters; `lost` includes one for each, which is all that version 0.5 shows */
	msec sync_time; /* of a recent write to a spool; 0: there was none */
};

struct report_member {
	struct id group, peer;
	bool is_voter, is_leader;
	enum member_condition condition;
	struct bytes host; /* may be empty */
};

struct report_seed {
	struct bytes address; /* empty for an exec: command, and for a name that has no address */
	bool is_missed;       /* the node has not reached it */
	enum error failure;   /* OK: no dial has failed yet, or the word is unknown */
};

struct report_expect {
	struct id group;
	uint64_t count;
};

/* In these two, UINT64_MAX means none. */
struct report_memory {
	uint64_t limit, budget, used;
};

struct report_size {
	struct id group;
	uint64_t bytes, quota;
};

struct report_account {
	uint64_t pool, part[MEMORY_PARTS];
};

struct report_gate {
	struct id group;
	uint64_t state; /* enum gate_state, of level 1 */
	uint64_t level, open_level; /* see member/group_gate.h */
};

/* See ticket_policy_keys. */
struct report_keys {
	struct id group, digest;
	uint64_t count;
};

/* There is no signature. */
struct report_certificate {
	struct id ca, key;
	uint32_t serial;
	struct bytes name;
	struct bytes permissions; /* each ends with a newline */
};

struct report_access {
	struct report_certificate certificate; /* the node's own */
	struct bytes policy;                   /* encoded and well-formed, but the signature is not checked */
	uint64_t stored_version;               /* of the policy that the node would have after a restart */
};

struct report_sighting {
	struct report_certificate certificate; /* only CERTIFIED */
	struct id peer;   /* only CERTIFIED; zero: a client */
	struct address address;                /* without a port; zero: the Unix socket, a relay or a tunnel */
	bool is_client;
	msec age;
};

struct report_refusals {
	uint64_t sent, received;
};

struct report_known_store {
	struct id group;
	struct bytes listed;
	msec age;
};

struct report_absent {
	struct id id;
	uint64_t kind; /* enum known_kind */
	struct bytes name, host;
	struct id peer;
	uint64_t fate; /* enum report_fate */
	bool is_durable;
	uint64_t seen;
	msec age;
	uint64_t cause; /* enum absence_cause */
	bool is_placed;
};

/* A period in which one replica with a disk was the only voter. */
struct sole_period {
	struct id history;
	uint64_t since; /* msec since 1970; 0: there was none */
	uint64_t first, reached; /* log indexes: the last one at the start of the period, and the last committed one */
};

struct report_replica {
	struct id group;
	uint64_t run; /* version.start of its node's card */
	uint64_t phase; /* enum replica_phase */
	struct sole_period sole;
};

struct report_receipt {
	uint64_t refused_backlogs, refused_absences; /* messages for which the sender lacks the permission */
	uint64_t retried; /* records */
	bool is_stored; /* no crash can undo the others */
};

/* See presence.h. All texts except `version` may be empty. */
struct report_client {
	uint64_t role; /* enum client_role */
	struct id peer; /* set by the witness */
	struct bytes host, version;
	msec age;
	struct id store; /* its group; for a member, the stream; zero: none */
	struct bytes group; /* the consumer group of a member */
	struct bytes token; /* of a caller of the gateway that `peer` and `host` describe */
	struct bytes address; /* on which that gateway listens */
};

struct report_item {
	enum report_kind kind;
	union {
		struct report_node node;
		struct report_group group;
		struct report_producer producer;
		struct report_subscriber subscriber;
		struct id consumed_stream; /* CONSUMER */
		struct report_channel channel;
		struct {
			struct bytes trouble;
			uint64_t fault_code; /* enum fault_code */
			struct bytes fault_kind, fault_name;
		};
		uint64_t counted[COUNTS];
		struct report_connection link;
		struct report_backlog backlog; /* BACKLOG and HOLDER */
		struct report_absent absent;
		struct report_receipt receipt;
		struct report_replica replica;
		struct report_member member;
		struct report_seed seed;
		struct report_keys keys;
		struct report_expect expect;
		struct report_gate gate;
		struct report_memory memory;
		struct report_account account;
		struct report_client client;
		struct report_size size;
		struct id storing_group;
		struct report_access access;
		struct report_sighting sighting; /* CERTIFIED and UNCERTIFIED */
		struct report_refusals refusals;
		struct report_known_store known;
	};
};

void report_put_item(struct buffer *out, const struct report_item *item);

/* Clears what a report has shown. Later losses, and a later absence, stay. */
struct report_dismissal {
	struct id subject; /* the stream of a backlog, or the id of an ABSENT item */
	struct id group; /* of the backlog; zero for an ABSENT item */
	uint64_t lost, failed; /* of a group: are subtracted. Of a holder: the totals of this epoch */
	uint64_t seen; /* of the ABSENT item, or the version of a holder that has stopped; 0: it runs */
	uint64_t epoch; /* of a holder */
	bool retries; /* deliver the group's blocking records again, and clear nothing */
};

enum report_message_kind { REPORT_ASK = 1, REPORT_TELL, REPORT_POST, REPORT_DISMISS };
enum report_rest { REPORT_COMPLETE, REPORT_MORE, REPORT_TRUNCATED };

struct report_message {
	enum report_message_kind kind;
	uint64_t parts; /* ASK: bit mask of enum report_part; unknown bits are ignored */
	enum report_rest rest; /* TELL */
	size_t count; /* TELL and POST: items not read yet */
	struct cbor items; /* positioned at the next item; borrowed from the message */
	struct report_dismissal dismissal; /* DISMISS */
};

struct blob *report_encode_ask(uint64_t parts);
struct blob *report_encode_tell(enum report_rest rest, size_t count, struct bytes items); /* items: from report_put_item */
struct blob *report_encode_post(size_t count, struct bytes items);
struct blob *report_encode_dismiss(const struct report_dismissal *dismissal);
MUST_CHECK enum error report_decode(struct bytes message, struct report_message *out); /* ERROR_MALFORMED */

/* Reads the next item of a known kind. Returns false if there is none left. */
bool report_next_item(struct report_message *message, struct report_item *out);
/* Reads and removes the first of the valid items that report_put_item has appended. Returns false if there is none left. */
bool report_take_item(struct bytes *items, struct report_item *out);

#endif
