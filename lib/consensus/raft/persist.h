/*
 * persist.h - what a group asks of its storage, and what it gets back at start.
 *
 * A request is carried out as a whole or not at all, and the requests of one group in order. Several may be under way;
 * each is answered with its token. Before the answer OK, nothing that a request makes durable is promised to anybody.
 * Any other answer is final: the group stops, and the next start takes a new incarnation.
 */
#ifndef RAFT_PERSIST_H
#define RAFT_PERSIST_H

#include "core/base/blob.h"
#include "consensus/raft/member.h"

struct cbor;

enum entry_kind {
	ENTRY_GENESIS,           /* index 1, term 1: the first configuration */
	ENTRY_NOOP,              /* first of a term */
	ENTRY_CONFIGURATION,
	ENTRY_COMMANDS,          /* see session.h; the only kind that users see */
	ENTRY_SESSION_OPEN,
	ENTRY_SESSION_EXPIRE,
	ENTRY_SNAPSHOT_MARK,     /* every member freezes its state here */
	ENTRY_STATE_HASH,        /* the hash that a majority of the voters reported, at a mark or checkpoint */
	ENTRY_FREEZE,            /* lineages that meet: see lineage.h */
	ENTRY_THAW,
	ENTRY_DISSOLVE,
	ENTRY_FOLD,              /* part of what the commands of an external group came to: see log_base.h */
	ENTRY_SETTINGS,          /* of a placed store: see logged_settings.h */
	ENTRY_KINDS
};

/* BLAKE3 of the previous chain and this entry, cut to 16 bytes. Equal chains mean equal histories. */
struct chain {
	uint8_t byte[16];
};

bool chain_equal(const struct chain *a, const struct chain *b);

struct entry_head {
	uint64_t index;          /* 1 for the first */
	uint64_t term;
	enum entry_kind kind;
	uint32_t commands;       /* users' commands inside */
	uint64_t position;       /* users' commands before it */
	struct chain chain;
};

struct log_entry {
	struct entry_head head;
	struct blob *payload;    /* kept; never NULL */
};

/* The chain at an entry whose head is complete but for its chain. previous: the chain at the entry before it; zero: none. */
struct chain chain_extend(const struct chain *previous, const struct entry_head *head, struct bytes payload);

/* Hard state: Figure 2 of the Raft paper, and our own identity. */
struct hard_state {
	struct id lineage;       /* zero: none yet */
	uint64_t incarnation;
	uint64_t term;
	struct member vote;      /* none: all zero */
	bool had_three;          /* the group once had three voters: it does not shrink below that by itself */
};

/* A snapshot: everything up to and including `index`. */
struct snapshot_meta {
	uint64_t index;          /* 0: none */
	uint64_t term;
	uint64_t position;       /* users' commands up to here */
	struct chain chain;
	struct configuration configuration;   /* in force at index; simple or joint */
	uint64_t configuration_index;
	uint32_t chunks;
	struct id root;          /* BLAKE3 over the BLAKE3 of the chunks, in order */
};

/* Each as one CBOR item, in messages and in the store. Reading checks the content: if anything is wrong, `in` fails. */
void chain_put(struct buffer *out, const struct chain *chain);
struct chain chain_get(struct cbor *in);
void snapshot_meta_put(struct buffer *out, const struct snapshot_meta *meta);
void snapshot_meta_get(struct cbor *in, struct snapshot_meta *out);

struct persist {
	uint64_t token;          /* ascending */
	bool has_hard;
	struct hard_state hard;
	uint64_t truncate_from;  /* first drop the entries from this index on; 0: none */
	/*
	 * Entries to append, with contiguous indexes. While hard.lineage is zero there is no log, and entry 1 (of term
	 * 0) is the beginning to which the member is bound: see genesis.h.
	 */
	struct log_entry *entry;
	size_t count;
	size_t capacity;
	/*
	 * Snapshots are written in chunks, which count only when their meta is written. Then older snapshots are
	 * dropped, and so are entries below log_first.
	 */
	uint64_t chunk_of;       /* index of the snapshot that `chunk` belongs to; 0: none */
	uint32_t chunk_number;
	struct blob *chunk;
	bool has_meta;
	struct snapshot_meta meta;               /* index 0: no snapshot any more; a life begins anew, with truncate_from 1 */
	/*
	 * Where the log begins from now on; 0: unchanged. For an installed snapshot this is meta.index + 1, with
	 * truncate_from if no entries stay. Entries appended with it follow those that stay.
	 */
	uint64_t log_first;
	/* The capabilities (wire/skill.h) that a program needs to read the store once this request is written. */
	uint64_t needs;
};

struct persist *persist_new(uint64_t token);
void persist_append(struct persist *persist, const struct log_entry *entry);   /* keeps the payload */
void persist_free(struct persist *persist);      /* NULL is fine */

/* What a store held when it was opened. */
struct image {
	struct hard_state hard;
	struct snapshot_meta meta;               /* index 0: no snapshot */
	struct blob **chunk;                     /* [meta.chunks]; NULL if read_chunk is set */
	struct blob *(*read_chunk)(void *source, uint32_t number);   /* see image_chunk */
	void *source;
	struct log_entry *entry;                 /* contiguous; the first has index <= meta.index + 1 */
	size_t count;
	struct chain committed;                  /* at an entry that was committed; ignored if no entry has it */
};

/* Returns a chunk of the snapshot, which the caller must drop. It may block. NULL: the store failed to read it. */
struct blob *image_chunk(const struct image *image, uint32_t number);
void image_fini(struct image *image);

#endif
