/*
 * stream_wire.h - encodes and decodes the messages of /mosaik/streams/1.0 (drawn in streams.h).
 */
#ifndef STREAMS_STREAM_WIRE_H
#define STREAMS_STREAM_WIRE_H

#include "core/base/blob.h"
#include "core/base/id.h"
#include "streams/protocol/member_lease.h"
#include "streams/records/field_survey.h"
#include "mesh/tickets/peer_rule.h"
#include "core/wire/stamp.h"

enum stream_message_kind {
	STREAM_SUBSCRIBE = 1,
	STREAM_STARTED = 2,
	STREAM_BATCH = 3,
	STREAM_END = 4,
	STREAM_END_ACK = 5,
	STREAM_QUEUED = 6,
	STREAM_PICKED = 7,
	STREAM_NEXT = 8,
	STREAM_REFUSED = 9,
	STREAM_LEFT = 10,
	STREAM_ATTACH = 11,
	STREAM_PLACED = 12,
	STREAM_TAKEN = 13,
	STREAM_PARTED = 14,
	STREAM_JOIN = 15,
	STREAM_GIVEN = 16,
	STREAM_DONE = 17,
	STREAM_ASK = 18,
	STREAM_ANSWER = 19,
	STREAM_SINCE = 20,
	STREAM_STATUS = 21,
	STREAM_INTRO = 22,
	STREAM_SESSION = 23,
	STREAM_STAMP = 24,
	STREAM_OVERSIZED = 25,
	STREAM_EXPOSED = 26,
	STREAM_PEEK = 27,
	STREAM_OTHERS = 28,
	STREAM_DAMAGED = 29,
	STREAM_MODE = 30,
	STREAM_RENEW = 31,
	STREAM_LEASE = 32,
	STREAM_DESCRIBE = 33,
	STREAM_ABOUT = 34,
	STREAM_SPARE = 35,
	STREAM_COMPRESSED = 36,
	STREAM_GROW = 37,
	STREAM_FIELDS = 38,
	STREAM_DATE = 39,
	STREAM_WORK = 40,
	STREAM_POLICY = 41,
	STREAM_FAILED = 42,
	STREAM_CARRIES = 43,
	STREAM_HOLD = 44,
	STREAM_IDLE = 45,
	STREAM_POSTPONE = 46,
	STREAM_STORED = 47
};

#define STREAM_TRIES_ALONE (UINT64_C(1) << 32)   /* a flag in `tries` of GIVEN: run nothing beside this record */
#define STREAM_TRIES_MARKED (UINT64_C(1) << 33)  /* another, only after POLICY: a redelivery without a failed attempt */
#define STREAM_TRIES_SHARED_AT 40                /* with SKILL_V0_9, the byte at this bit has the shared runs (attempt_rule.h) */

/* How a consumer that remembers introduces itself. */
struct reader_claim {
	uint64_t key;              /* drawn by the consumer: tells it from others of its peer */
	uint64_t run;              /* of the producer, as it said in PLACED; 0: this is the first time */
	uint64_t next;             /* the first record of that run that the consumer has not received */
};

/* INTRO: the consumer's limits, and what it has read from this producer before. */
struct stream_intro {
	msec uptime;               /* since the consumer started */
	uint64_t record_max;       /* bytes; the producer sends no larger record. Not 0 */
	bool wants_stamps;
	bool runs_commands;        /* a record can kill this group member, so a crash counts as an attempt */
	struct bytes label;        /* the group's name (card_is_name), or empty; borrowed */
	struct stream_limit to;
	uint64_t run;              /* of the last PLACED; 0: first connection, and the next three are 0 */
	uint64_t first;            /* plain consumer: offset at which it began to read this history */
	uint64_t acknowledged;     /* plain consumer: first offset that it has not acknowledged; first <= acknowledged <= next */
	uint64_t next;             /* one above the highest offset that it has received */
};

/* SESSION: the producer's answer to INTRO. */
struct stream_session {
	uint64_t epoch;            /* of the group; changes when finished records are to be processed again. 0: plain consumer */
	uint64_t limit;            /* the subscription ends before this offset; UINT64_MAX: it has no limit */
	bool is_restored;          /* the producer's data is older than what the consumer has read */
};

/* WORK: how a group member runs records. It also shows that the member understands POLICY. */
struct stream_work {
	struct backoff_range backoff;   /* that it wants for its group; may be unset */
	uint64_t batch;                 /* as in struct consumer_options */
	bool rejects;
};

/* An item of RENEW: key [8], offset [8], has_succeeded [1]. The numbers are big-endian. */
#define STREAM_CARRIED_SIZE 17
struct carried_record {
	uint64_t key;              /* group_mode_key */
	uint64_t offset;
	bool has_succeeded;        /* false: its command may still run */
};

struct lease_grant {
	msec from;                 /* the time in RENEW, on the member's clock; 0: this is no answer */
	msec duration;             /* up to MEMBER_LEASE_VALID; 0: the consumer is not in an ordered group */
	struct group_standing standing;
};

/* What END says about a subscription, and both sides count while it runs. */
struct stream_sum {
	uint64_t count;            /* records */
	uint64_t bytes;            /* of records parts */
	struct id hash;
};

struct stream_message {
	enum stream_message_kind kind;
	struct id stream;          /* SUBSCRIBE, ATTACH, JOIN */
	struct bytes criteria;     /* SUBSCRIBE, ATTACH, JOIN; borrowed */
	struct reader_claim reader;   /* ATTACH; JOIN: only the key */
	struct id name;            /* JOIN: of the crew */
	uint64_t room;             /* JOIN: how many records the worker holds at a time; not 0. GROW: the maximum */
	bool answers;              /* JOIN: it has an answer to each */
	/* STARTED, PLACED, NEXT: of the next record; BATCH, PICKED: of the first; LEFT, TAKEN, PARTED: of the first not taken */
	uint64_t sequence;         /* GIVEN: of the first; DONE: of the record */
	uint64_t tries;            /* GIVEN: how often these were given to others, and not done */
	enum task_outcome outcome; /* DONE */
	uint64_t status;           /* STATUS: the exit status of a command that failed at `sequence`; up to 255 */
	uint64_t offset;           /* ANSWER: of this part in the whole */
	uint64_t run;              /* PLACED; not 0 */
	uint64_t again;            /* PLACED: records before this one may have been seen by another reader */
	uint64_t count;            /* BATCH, PICKED, DAMAGED: records, at least 1 */
	uint64_t span;             /* BATCH, PICKED: how many sequence numbers it covers; sequence + span does not overflow */
	uint64_t skipped;          /* PICKED, NEXT: records before `sequence` that were not asked for; at most `sequence` */
	struct bytes picked;       /* PICKED: bit i of `span`, the lowest first: record sequence + i is included; borrowed */
	struct bytes records;      /* BATCH, PICKED, GIVEN; ANSWER: a part of it; borrowed, not checked */
	struct stream_sum sum;     /* END */
	bool verified;             /* END_ACK */
	bool content;              /* LEFT, PARTED */
	bool stopped;              /* PARTED */
	struct peer_lack lack;     /* REFUSED; its names are borrowed */
	struct origin from;        /* SINCE */
	msec date;                 /* DATE */
	struct stream_intro intro;       /* INTRO */
	struct stream_session session;   /* SESSION */
	msec produced, stored;     /* STAMP and STORED: as in struct stamp */
	struct bytes origin;       /* STAMP: stamp_origin_is_valid; borrowed */
	bool is_marked;            /* STAMP: `again` of struct stamp */
	uint64_t size;             /* OVERSIZED: bytes of the record at `sequence` */
	struct bytes others;       /* OTHERS, which also has `stream`: whole items of roll_call_list; borrowed */
	uint64_t position;         /* EXPOSED: an offset, or from a group member a count as in TAKEN */
	struct stream_about about; /* ABOUT */
	struct field_survey survey; /* FIELDS */
	struct group_mode mode;    /* MODE */
	struct lease_grant grant;  /* LEASE; RENEW: only `from` */
	struct bytes carried;      /* RENEW; borrowed */
	union {
		struct stream_work work;         /* WORK */
		struct retry_policy policy;      /* POLICY: without unset parts */
		bool is_on_hold;                 /* HOLD */
		struct member_failure failed;    /* FAILED and POSTPONE, which also have `sequence` */
		enum idle_reason reason;         /* IDLE */
	};
};

/* Each returns a new blob. */
struct blob *stream_wire_join(const struct stream_message *message);     /* its stream, criteria, name, reader.key, room and answers */
struct blob *stream_wire_given(uint64_t sequence, uint64_t count, uint64_t tries, struct bytes records);
struct blob *stream_wire_compressed(uint64_t sequence, uint64_t count, struct bytes records); /* its fields are those of BATCH */
struct blob *stream_wire_done(uint64_t sequence, enum task_outcome outcome);
struct blob *stream_wire_status(uint64_t sequence, uint64_t status);
struct blob *stream_wire_work(const struct stream_work *work);
struct blob *stream_wire_policy(const struct retry_policy *policy);
struct blob *stream_wire_failed(uint64_t sequence, const struct member_failure *failed);
struct blob *stream_wire_postpone(uint64_t sequence, msec delay);
struct blob *stream_wire_idle(enum idle_reason reason);
struct blob *stream_wire_ask(void);
struct blob *stream_wire_grow(uint64_t room_max);
struct blob *stream_wire_answer(uint64_t sequence, uint64_t offset, struct bytes part);
struct blob *stream_wire_since(struct origin from);
struct blob *stream_wire_date(msec date);
struct blob *stream_wire_intro(const struct stream_intro *intro);
struct blob *stream_wire_session(const struct stream_session *session);
/* STORED if the stamp has that time, otherwise STAMP. The source: see wire/stamp.h. */
struct blob *stream_wire_stamp(const struct stamp *stamp, bool with_source);
struct blob *stream_wire_oversized(uint64_t sequence, uint64_t size);
struct blob *stream_wire_exposed(uint64_t position);
struct blob *stream_wire_damaged(uint64_t sequence, uint64_t count);
struct blob *stream_wire_peek(void);
struct blob *stream_wire_describe(void);
struct blob *stream_wire_spare(void);
struct blob *stream_wire_about(const struct stream_about *about);
struct blob *stream_wire_fields(struct field_survey survey);
struct blob *stream_wire_mode(const struct group_mode *mode);
struct blob *stream_wire_carries(uint64_t links); /* decoded into `sequence` */
struct blob *stream_wire_hold(bool is_on_hold);
struct blob *stream_wire_renew(msec time, struct bytes carried);
struct blob *stream_wire_lease(const struct lease_grant *grant);
struct blob *stream_wire_others(const struct id *stream, struct bytes list);
struct blob *stream_wire_subscribe(const struct id *stream, struct bytes criteria);
struct blob *stream_wire_attach(const struct id *stream, struct bytes criteria, const struct reader_claim *reader);
struct blob *stream_wire_started(uint64_t sequence);
struct blob *stream_wire_placed(uint64_t sequence, uint64_t run, uint64_t again);
struct blob *stream_wire_taken(uint64_t sequence);
struct blob *stream_wire_end(const struct stream_sum *sum);
struct blob *stream_wire_end_ack(bool verified);
struct blob *stream_wire_left(uint64_t sequence, bool content);
struct blob *stream_wire_parted(uint64_t sequence, bool content, bool stopped);
struct blob *stream_wire_queued(void);
struct blob *stream_wire_refused(const struct peer_lack *lack);
struct blob *stream_wire_next(uint64_t sequence, uint64_t skipped);
/* Encodes the sequence, span, skipped, picked and records of a message. */
struct blob *stream_wire_picked(const struct stream_message *message);

void stream_wire_put_carried(struct buffer *out, const struct carried_record *record);
bool stream_wire_next_carried(struct bytes *rest, struct carried_record *out);   /* false: there is none left */

/* Makes a BATCH of a records part, in place: the blob's start moves down into the headroom, by at most this many bytes. */
#define STREAM_BATCH_HEAD_MAX 29
void stream_wire_batch(struct blob *records, uint64_t sequence, uint64_t count);

/* ERROR_MALFORMED. What *out borrows lies inside body. */
MUST_CHECK enum error stream_wire_decode(struct bytes body, struct stream_message *out);

#endif
