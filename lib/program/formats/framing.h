/*
 * framing.h - records in a byte stream: reads and writes the seven KINDs of -F.
 *
 *   lines  bytes up to LF; a last line without LF is a record; empty input is none
 *   null   bytes up to NUL; writing a record that contains NUL fails
 *   u32    4-byte big-endian length, then the bytes
 *   raw    chunks as read, up to 248 KiB
 *   whole  all of the input is one record, also when it is empty
 *   json   one object a line {"stream","from","host","seq","ts","data"}; bytes that are not UTF-8 in "data_b64"
 *   cbor   a sequence of byte strings (RFC 8742)
 *
 * The reader turns what read(2) returned into the batches that producer_write takes: a CBOR sequence of byte strings
 * in a blob with BATCH_HEADROOM. On the hot path each record is copied once, and memory is allocated once per batch.
 */
#ifndef CMD_FRAMING_H
#define CMD_FRAMING_H

#include "core/base/blob.h"
#include "core/base/error.h"
#include "core/base/id.h"
#include "core/base/time.h"
#include "streams/records/record_form.h"

struct output;   /* os/stdio.h */

#define RECORD_SIZE_MAX (16u * 1024 * 1024)       /* of one record, unless --max-record says otherwise */
#define RECORD_SIZE_LIMIT (1024u * 1024 * 1024)   /* most that --max-record accepts: as FRAME_MAX of wire/limits.h */

enum framing { FRAMING_LINES, FRAMING_NULL, FRAMING_U32, FRAMING_RAW, FRAMING_WHOLE, FRAMING_JSON, FRAMING_CBOR };

/* "lines", "null", ...; ERROR_BAD_TEXT. */
enum error framing_from_name(const char *name, enum framing *out);
const char *framing_name(enum framing framing);
enum record_form framing_form(enum framing framing);

/* What becomes of a record over record_max. */
enum long_action {
	LONG_FAIL,         /* it is an error, and the last thing that is read */
	LONG_SKIP,         /* it is left out */
	LONG_CUT           /* its first record_max bytes are the record; up to 3 less, so that no character of UTF-8 is cut */
};

struct record_reader;

struct record_reader *record_reader_new(enum framing framing, size_t record_max);
void record_reader_free(struct record_reader *reader);
void record_reader_on_long(struct record_reader *reader, enum long_action action);   /* LONG_FAIL unless it is called */

/*
 * Returns where the next read(2) should put its bytes; *room is at least 1. The place is valid until the next call on
 * the reader. Call this only after record_reader_batch returned NULL: then memory stays within a few times
 * record_max.
 */
uint8_t *record_reader_space(struct record_reader *reader, size_t *room);
void record_reader_filled(struct record_reader *reader, size_t size);
/* From now on a batch has at most this many records, but at least one. */
void record_reader_limit(struct record_reader *reader, uint64_t most);
/* From now on, or no longer, a batch takes all the input that is there, because larger batches compress better. */
void record_reader_widen(struct record_reader *reader, bool is_wide);
void record_reader_end(struct record_reader *reader);   /* end of input */
bool record_reader_is_empty(const struct record_reader *reader);   /* everything that was filled in has been returned */
bool record_reader_is_at_boundary(const struct record_reader *reader);   /* it is empty, and not dropping a long record */

/*
 * Returns in *batch the next batch of whole records from the input so far: about 64 KiB of them, or one larger
 * record. The caller owns it. NULL: more input is needed or, after the end of the input, there are no more records.
 *
 * ERROR_MALFORMED: a truncated u32 or cbor record at the end, bad JSON, or not a CBOR byte string.
 * ERROR_FRAME_TOO_LARGE: a record over record_max. Good records before a bad one are returned first. After an error
 * record_reader_where() says "record 17, byte 4711: what", where records count from 1 and bytes from 0, and every
 * further call returns the same error.
 */
MUST_CHECK enum error record_reader_batch(struct record_reader *reader, struct blob **batch, uint64_t *count);
const char *record_reader_where(const struct record_reader *reader);

/* Records over record_max so far that did not end the reading; record_reader_where() tells of the last one. */
struct long_records {
	uint64_t skipped;
	uint64_t cut;
	bool last_is_cut;
};

struct long_records record_reader_long(const struct record_reader *reader);

/* What json says about a record; other framings ignore it. */
struct record_origin {
	const char *stream;          /* name as the user typed it */
	struct id from;
	const char *host;            /* what its host is called; NULL: not known */
	uint64_t sequence;           /* of the first record */
	struct bytes picked;         /* bit i, lowest first: record sequence + i is in the batch; empty: all are */
	msec wall;                   /* when it arrived, msec since 1970 */
	uint64_t again;              /* records before this number may have been seen before, elsewhere */
	const unsigned *status;      /* the record is what a command answered that ended with this; NULL: it is none */
	const struct id *origin;     /* the producer that first read the record; NULL: not printed */
	const char *origin_host;     /* its host name; NULL: unknown */
	const char *certified_host;  /* the name in the certificate of `from`; NULL: none */
	const char *certified_source;   /* see wire/stamp.h; NULL: none */
	uint64_t run;                /* of a replicated stream; 0: not printed */
	bool has_cursor;             /* print the member "cursor"; see records/resume_cursor.h */
	msec produced;               /* when it was first read, msec since 1970; 0: unknown */
};

/* The part of a batch that is to be written. */
struct record_batch {
	struct blob *message;        /* borrowed */
	struct bytes records;        /* the records part, inside message */
	uint64_t most;               /* at most this many of them */
};

/*
 * Writes the records of a batch to the output. Large pieces are not copied: the output keeps the message. json
 * numbers the records from origin->sequence on and skips the numbers of those that were not picked. ERROR_BAD_TEXT: a
 * record that the framing cannot hold, with a NUL inside (null) or of 4 GiB (u32); the records before it were
 * written.
 */
MUST_CHECK enum error record_write(enum framing framing, struct output *output, const struct record_batch *batch,
	const struct record_origin *origin);

/* Writes a single record. */
MUST_CHECK enum error record_write_one(enum framing framing, struct output *output, struct bytes record,
	const struct record_origin *origin);

/* Appends the same to a buffer: for those who read one record each, not a stream. */
MUST_CHECK enum error record_frame(enum framing framing, struct bytes record, const struct record_origin *origin,
	struct buffer *out);

/* Returns the number of bytes that the framing writes for a record. */
size_t record_framed_size(enum framing framing, struct bytes record, const struct record_origin *origin);

/*
 * Makes the member "stream" of JSON records mandatory. Its text and a NUL are appended to `names` for each record, no later than
 * the record is returned. The buffer is borrowed, and the caller removes the names that it has used.
 */
void record_reader_collect_streams(struct record_reader *reader, struct buffer *names);

#endif
