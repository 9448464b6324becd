/*
 * ledger.h - consumer offsets and acknowledgements of a stream. A producer derives its exit status, the deletion of segments,
 * dead letters, stored offsets and the backlog from the ledger.
 *
 * Each consumer group and each plain consumer has an account:
 *
 *      first                                      cursor
 *        | done | done | open | done | open | done |  not delivered yet ...  | next
 *
 * A plain consumer acknowledges in order, so it has no open records and its cursor is its first unacknowledged record. A
 * group's cursor is the next record to deliver for the first time. A record before the cursor stays open until a member
 * acknowledges it, or until it is dead-lettered or counted as lost.
 *
 * A failed record that waits for an operator stays open too. In an ordered group it is unfinished, because its key cannot
 * continue. In any other group it is *kept*: the group is done with it, but a spool must not delete it.
 *
 * When an account is closed, the ledger keeps what it finished in sets of offsets. A record is
 *
 *      acknowledged   if a reader without a filter is done with it; this makes it safe to drop for an absent group
 *      finished       if any reader is done with it or filtered it out; it does not delay the exit
 *      unclaimed      if only readers with a filter have passed it; a spool holds it for a new group while there is room
 *
 * The ledger is only data: it has no links, no timers and no records except the copies in open records.
 */
#ifndef LEDGER_LEDGER_H
#define LEDGER_LEDGER_H

#include "core/base/heap.h"
#include "core/base/list.h"
#include "streams/records/criteria.h"
#include "streams/ledger/absent_readers.h"
#include "streams/ledger/checkpoint_patch.h"
#include "streams/ledger/group_delay.h"
#include "streams/ledger/group_mode.h"
#include "streams/ledger/key_queues.h"
#include "streams/ledger/ranges.h"
#include "streams/ledger/succession.h"
#include "core/wire/stamp.h"

#define LEDGER_OPEN_MAX 65536 /* open records per group; at this limit, its cursor stops advancing */
#define LEDGER_INLINE_MAX 128 /* bytes; a copy of at most this size is part of its open record, and cannot be dropped */

/* The state of an open record that has used up its attempts. */
enum record_block {
	BLOCK_NONE,
	BLOCK_ACTIVE, /* it blocks its key, or is kept */
	BLOCK_DISMISSED /* by an operator: it is dead-lettered next */
};

struct open_record {
	struct list place;      /* in account.open */
	uint64_t offset;
	uint64_t holder;        /* key of the member that had it when its link ended, and may still have it; 0: none */
	uint32_t attempts;      /* failed runs */
	uint8_t status;         /* exit status of the last attempt; 0: unknown */
	bool is_marked;         /* a member may have seen it, so it is marked as redelivered */
	bool is_suspect;        /* it may have crashed its last member, so it is retried alone. Implies is_marked */
	uint8_t block;          /* enum record_block; see account_set_block */
	/* The rest is not stored, except for `due_date` in a checkpoint. */
	bool is_held;
	bool is_leased;         /* it is held, and `member` is a holder of stream_lease.h; a checkpoint stores that */
	bool is_parked;         /* see key_queues.h */
	uint8_t shared;         /* of `attempts`, as in work/attempt_rule.h; only a checkpoint stores it */
	uint8_t head_size;      /* after account_drop_copy: the part of `size` that precedes the content */
	uint32_t size;          /* of `encoded`, also after account_drop_copy; 0: the record is not loaded */
	uint32_t change;        /* its place in account.changes, from 1; 0: none */
	struct key_queue *key_queue; /* NULL: the group has no order, or the record is not loaded */
	struct list key_place;
	uint64_t member;        /* held: the key of its member */
	struct list queue;      /* in one of the lists of its group or member */
	uint64_t turn;          /* held: its position on the member's link. Dead-lettered: its ticket */
	msec assigned_at;       /* to its last member */
	struct heap_node wait;  /* in account.waiting; see account_delay */
	msec due_date;          /* of the next attempt while it waits, since 1970 */
	msec written_at;        /* on the monotonic clock, if it was opened from memory */
	struct stamp stamp;
	struct bytes encoded;   /* as in a batch; empty: it has to be read from the disk */
	void *loaded;           /* holds `encoded` if it is large, or after account_load */
	uint8_t own[];          /* holds `encoded` otherwise */
};

struct record_change {
	uint64_t offset;
	struct open_record *record; /* NULL: it is finished */
};

/* The records that may have changed since account_forget_changes. Until its first call, that is all of them. */
struct record_changes {
	uint64_t from; /* all from this offset on, */
	struct record_change *change; /* and these, in no order */
	size_t count, capacity;
};

enum presence {
	PRESENCE_CONNECTED,
	PRESENCE_AWAITED, /* not connected, but expected back */
	PRESENCE_ABSENT   /* groups only */
};

struct account {
	struct list place;           /* in ledger.accounts */
	enum presence presence;
	struct criteria *criteria;   /* NULL: no filter */
	uint64_t first;
	uint64_t cursor;
	bool has_gaps; /* a plain consumer was not sent some of its records, so its cursor does not prove that it has them */
	bool has_successors; /* a plain consumer that counts in ledger.succession */
	uint64_t key; /* of a plain consumer that is stored (absent_readers.h); 0: it is not stored */
	/* Groups only. */
	bool is_group;
	struct id name;
	char *label; /* the name as text; NULL: unknown */
	uint64_t epoch; /* see struct stream_session */
	struct group_mode mode;
	bool is_on_hold; /* an operator has paused it, so no record is delivered; only in a replicated stream */
	struct heap waiting; /* struct open_record, by the time of the next attempt */
	struct buffer lessees; /* as in group_mode.h */
	struct key_queues keys;
	struct group_delay_timer delay;
	size_t blocked; /* open records with BLOCK_ACTIVE */
	struct list open; /* struct open_record, by offset */
	struct checkpoint_image taken; /* in a replicated stream: the last checkpoint, which may still be in flight */
	struct record_changes changes; /* since then */
	size_t open_count;
	size_t open_bytes; /* the sum of their sizes */
	size_t inline_bytes, loaded_bytes; /* of these: the copies in `own`, and in `loaded` */
	uint64_t exposed; /* records before this offset are marked when they are delivered */
	uint64_t criteria_from; /* records before this offset may have been left out by a filter that 0.7 replaced */
	uint64_t failed; /* records that reached the retry limit, until an operator dismisses the count */
	uint64_t missed; /* records dropped before delivery and not yet reported to a member */
	uint64_t lost; /* records dropped before the group finished them, until an operator dismisses the count */
};

static inline struct account *account_of(struct list *node)
{
	return LIST_OF(node, struct account, place);
}

static inline struct open_record *open_record_of(struct list *node)
{
	return LIST_OF(node, struct open_record, place);
}

static inline uint64_t account_kept(const struct account *account)
{
	return account->mode.order == ORDER_NONE ? account->blocked : 0;
}

static inline bool account_keeps(const struct account *account, const struct open_record *record)
{
	return account->mode.order == ORDER_NONE && record->block == BLOCK_ACTIVE;
}

static inline bool open_record_waits(const struct open_record *record)
{
	return record->wait.place != 0;
}

struct ledger {
	uint64_t first; /* the oldest retained record */
	uint64_t next;
	struct list accounts;
	/* Of closed accounts. */
	struct ranges acknowledged;
	struct ranges finished;
	struct ranges filtered; /* a subset: finished by readers with a filter */
	uint64_t exposed; /* a consumer that is gone may have seen unacknowledged records before this offset */
	uint64_t consumed; /* plain consumers acknowledged no record from this offset on */
	uint64_t excused; /* a plain consumer chose to leave the records before this offset */
	struct succession succession; /* only with retention */
	struct absent_readers absent; /* only with a journal */
	uint64_t interrupted; /* the lowest offset of the backlogs that the last stop interrupted; UINT64_MAX: none */
	/* Records that closed plain accounts left unacknowledged, and that other readers may acknowledge (dead_letter.c). Not
	 * stored. */
	struct ranges owed;
	struct ranges owed_excused; /* a subset: left by choice */
	struct ranges stranded; /* with a journal: owed records that other readers only filtered out */
	uint64_t expired; /* records that retention dropped before any reader finished them */
	uint64_t unnumbered; /* records that were damaged before they got an offset */
	uint64_t unnumbered_reported; /* of these: a consumer has acknowledged an END that reported them. The rest is stored */
};

void ledger_init(struct ledger *ledger, uint64_t first, uint64_t next);
void ledger_fini(struct ledger *ledger);
void ledger_check(const struct ledger *ledger);

/* ---- accounts ---- */

/* Opens an account at `first`. criteria: copied; NULL: no filter. */
struct account *ledger_open_account(struct ledger *ledger, uint64_t first, const struct criteria *criteria);
/* Enters what the account has finished in the sets of closed accounts. */
void ledger_add_done(struct ledger *ledger, const struct account *account);
/* Calls ledger_add_done, then frees the account and its open records. */
void ledger_close_account(struct ledger *ledger, struct account *account);
struct account *ledger_find_group(const struct ledger *ledger, const struct id *name); /* NULL: unknown */
/* Moves a group to `offset` and frees its open records. Records that it skips count as finished. */
void ledger_rewind(struct ledger *ledger, struct account *account, uint64_t offset);

void account_set_criteria(struct account *account, const struct criteria *criteria); /* copied */
void account_set_label(struct account *account, struct bytes label); /* copied; empty: unchanged */
void account_lose(struct account *account, uint64_t count); /* adds to `missed` and `lost` */
uint64_t account_offset(const struct account *account); /* its first unfinished record */
uint64_t account_first_needed(const struct account *account); /* the same, or an earlier kept record */
uint64_t account_backlog(const struct account *account, uint64_t next); /* its unfinished records */

/* Opens a record above all open ones. encoded: copied; it may be empty. */
struct open_record *account_open(struct account *account, uint64_t offset, struct bytes encoded);
/* Opens a record without a copy before `next`, which is the node of a higher one, or account->open. */
struct open_record *account_open_before(struct account *account, struct list *next, uint64_t offset);
void account_load(struct account *account, struct open_record *record, struct bytes encoded); /* copied; record was empty */
/* Frees `loaded`. The record keeps its size, its key and its queue, and needs account_load before it is delivered. */
void account_drop_copy(struct account *account, struct open_record *record);
size_t open_record_content_size(const struct open_record *record); /* also after that */
size_t account_index_memory(const struct account *account); /* bytes that the open records take without `loaded` */
void account_set_block(struct account *account, struct open_record *record, enum record_block block);
void account_finish(struct account *account, struct open_record *record); /* removes it from its queue and frees it */

/* Makes the record wait for its next attempt. due: on the monotonic clock. */
void account_delay(struct account *account, struct open_record *record, msec due);
void account_end_delay(struct account *account, struct open_record *record); /* it need not be waiting */
/* Returns the waiting record that is due first, and its time. Without any: NULL and MSEC_NEVER. */
struct open_record *account_next_due(const struct account *account, msec *due);

/* Call it with each change of what a checkpoint stores of a record. The functions above do that themselves. */
void account_note_change(struct account *account, struct open_record *record);
void account_note_changes_from(struct account *account, uint64_t offset); /* any record from there on may have changed */
void account_forget_changes(struct account *account);

/* Adds the records that the account is done with, including those that its filter left out. */
void account_add_done(const struct account *account, struct ranges *set);
bool account_has_all(const struct account *account); /* true without a filter and without gaps */

/* ---- derived sets ---- */

/* Records before `first` are no longer retained. The caller moves the groups that had not reached it. */
void ledger_expire(struct ledger *ledger, uint64_t first);
/* Sets *out, which must be empty, to the retained records that no reader has finished. */
void ledger_unfinished(const struct ledger *ledger, struct ranges *out);
uint64_t ledger_first_unfinished(const struct ledger *ledger); /* `next` if there is none */
/* Sets *out, which must be empty, to the retained backlogs of the groups whose presence is `presence` or worse, without
 * the records that a reader with no filter, or with the group's filter, has acknowledged. */
void ledger_only_copies(const struct ledger *ledger, enum presence presence, struct ranges *out);
/* The first unclaimed record that is not left to another reader with these criteria; `next` if there is none. */
uint64_t ledger_first_unclaimed(const struct ledger *ledger, const struct criteria *criteria);
/* The first record that absent readers with these criteria left and no connected reader gets; `next` if there is none. */
uint64_t ledger_first_unserved(const struct ledger *ledger, const struct criteria *criteria);
void ledger_serve_absent(struct ledger *ledger); /* applies the progress of all accounts to the absent readers */
/* The lowest offset of the accounts whose presence is `presence` or better; UINT64_MAX if there is none. */
uint64_t ledger_lowest(const struct ledger *ledger, enum presence presence);

/* ---- stored form: ledger_stored.c ---- */

/* Appends what the next start needs. Accounts of plain consumers are stored as closed, and as awaited readers. */
void ledger_encode(const struct ledger *ledger, struct buffer *out);
/* Whether that output fits into `limit` bytes with one more group, and with a reserve for the progress of all groups. */
bool ledger_fits_new_group(const struct ledger *ledger, const char *label, const struct criteria *criteria,
	const struct group_mode *mode, size_t limit);
/* Reads any stored format into a newly initialised ledger; empty input is a new ledger. Offsets above `next` are clamped.
 * Groups are PRESENCE_AWAITED. Returns false if the input is malformed; the ledger then holds the part before the error. */
bool ledger_decode(struct ledger *ledger, struct bytes stored);
/* After a crash: every unfinished record may have been delivered, and any member may hold a lease. */
void ledger_mark_all(struct ledger *ledger);

#endif
