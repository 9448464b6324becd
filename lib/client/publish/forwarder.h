/*
 * forwarder.h - publishes an input to a replicated stream, directly or through a spool, and decides the outcome.
 *
 * A spooled record belongs to the publisher of the run that spooled it, and its number is its offset in the journal. Every
 * later start therefore sends it under the same identity. In place of consumer offsets, the journal stores the CBOR array
 *
 *      ["replicated", 1, spool, confirmed, sent_end, run, offset]
 *
 * which is synced before the first record is sent; see struct forwarder_state.
 */
#ifndef PUBLISHER_FORWARDER_H
#define PUBLISHER_FORWARDER_H

#include "client/publish/appender.h"
#include "client/publish/input_gate.h"

#define FORWARDER_STALL_AFTER 5000 /* msec without progress; longer than an election */

struct forwarder_state {
	struct id spool; /* random, because the run numbers of two spools can be equal */
	uint64_t confirmed; /* the records before this offset of the journal are in the stream */
	uint64_t sent_end; /* none from this offset on was sent; UINT64_MAX while the spool is sending */
	struct stream_position sent_after; /* for the records between the two */
};

struct forwarder_options { /* the pointers are borrowed until forwarder_close */
	struct id random;
	struct bytes origin; /* see wire/stamp.h */
	struct spool *spool; /* it has a journal and no producer; NULL: none */
	struct past past; /* of that journal. `offsets` is empty, or can be decoded or adopted */
	uint64_t first_run; /* of the appender that last used the spool; 0: unknown */
	enum record_form form; /* of the input */
	struct rate rate;
	struct stream_mark mark; /* of a named publisher, which has no spool; the stream's number must not be lower */
	struct bytes number_field; /* of a named publisher */
	struct bytes id_field; /* has the id of each record; empty: none. It excludes a spool and a mark */
	bool resends; /* also send the records that the stream may have and cannot recognise */
	bool skips_long; /* drop spooled records over STREAM_RECORD_MAX, instead of stopping there */
};

enum forwarder_fault {
	FORWARDER_OK,
	FORWARDER_NEEDS_RESEND, /* the identity of the next record is lost, here or in the stream */
	FORWARDER_TOO_LONG, /* the next record */
	FORWARDER_REJECTED,
	FORWARDER_STORAGE,
	FORWARDER_BAD_NUMBER, /* of the next record; see `numbering` */
	FORWARDER_BAD_ID, /* of the next record; see `id_reader` */
	FORWARDER_MARK_FELL, /* these three are phases of the appender */
	FORWARDER_MARKS_FULL,
	FORWARDER_UNSUPPORTED
};

/* The input to which the last queued record belongs. */
struct forwarded_input {
	struct id publisher;
	enum record_form form; /* raw or whole, which is declared to the stream; otherwise unknown */
	uint64_t end; /* the number after that record */
	bool is_complete; /* RECORD_FORM_END was declared */
};

/* The owner may read the fields. It connects the appender to a group client. The struct must not be moved. */
struct forwarder {
	struct forwarder_options options;
	struct input_gate input; /* the owner sets is_urgent */
	struct appender appender;
	struct numbering numbering;
	struct record_id_reader id_reader;
	struct forwarder_state inherited; /* from the last start */
	struct forwarded_input last_input;
	uint64_t input_end; /* without a spool: the number of records, once the input is complete */
	enum forwarder_fault fault; /* of reading the journal, the numbers or the ids */
	uint64_t queued; /* the number of the next record for the appender */
	uint64_t synced; /* the offset of the next batch that the journal reports */
	uint64_t sending_version; /* of the offsets that allow sending; 0: they were not put */
	uint64_t skipped; /* records that were too long */
	uint64_t damaged; /* unconfirmed records that the journal could not read */
	bool is_reading;
};

bool forwarder_state_decode(struct bytes stored, struct forwarder_state *out);
/* Whether this is a producer's ledger that has no group and no finished record, so that replacing it loses nothing. */
bool forwarder_can_adopt(struct bytes stored);

/* With a spool, sync the journal before the first record is written. */
void forwarder_init(struct forwarder *forwarder, msec now, const struct forwarder_options *options);
uint64_t forwarder_admits(struct forwarder *forwarder, msec now); /* the most records that the next batch may have */
/* Takes the records. */
void forwarder_write(struct forwarder *forwarder, msec now, struct spool_batch batch);
void forwarder_complete_input(struct forwarder *forwarder); /* the whole input was written; a raw copy can then be verified */
void forwarder_turn(struct forwarder *forwarder, msec now);
msec forwarder_deadline(const struct forwarder *forwarder, msec now);
bool forwarder_is_done(const struct forwarder *forwarder); /* every record that was written or enqueued is confirmed */
bool forwarder_has_empty_spool(const struct forwarder *forwarder); /* the same, even if the stream was never reached */
enum forwarder_fault forwarder_fault(const struct forwarder *forwarder); /* any fault is final */
/* Why the records of the spool do not move. is_listed: some node serves the stream. */
enum backlog_stall forwarder_stall(const struct forwarder *forwarder, msec now, bool is_listed);
uint64_t forwarder_first_unconfirmed(const struct forwarder *forwarder); /* an offset of the spool's journal */
void forwarder_check(const struct forwarder *forwarder); /* asserts the invariants, also of the appender */

/* The first that applies. */
enum forwarder_verdict {
	FORWARDED_UNSTORED, /* the spool has failed, or records did not fit */
	FORWARDED_MALFORMED, /* or unsupported */
	FORWARDED_BAD_DATA, /* spooled records are damaged or too long, a number or id is invalid, or no mark fits */
	FORWARDED_UNKNOWN, /* running the command again may repeat records, or confirmed records may be lost */
	FORWARDED_SPOOLED, /* the spool has the rest of the input */
	FORWARDED_NONE, /* running the command again repeats no record */
	FORWARDED_ALL
};

struct forwarder_outcome {
	enum forwarder_verdict verdict;
	uint64_t confirmed;
	uint64_t unknown; /* the records after those that may be in the stream */
	uint64_t spooled; /* unconfirmed records that the next start sends */
	uint64_t synced; /* the offset after the last record of the spool */
	uint64_t lost; /* records that were read and could not be spooled */
	int error; /* errno of the journal; 0: none */
};

/* Closes the journal and frees the appender. is_complete: the whole input was written. */
struct forwarder_outcome forwarder_close(struct forwarder *forwarder, msec now, bool is_complete);

#endif
