/*
 * framing_internal.h - shared by framing*.c only: the reader, and the heads of CBOR byte strings.
 *
 *      data   [ taken | records being scanned ... | room for read(2) ]
 *                     ^ start                     ^ end               ^ capacity
 */
#ifndef CMD_FRAMING_INTERNAL_H
#define CMD_FRAMING_INTERNAL_H

#include "program/formats/framing.h"
#include "program/formats/text_in.h"

#define FRAMING_HEAD_MAX 9

#define REST_OPEN UINT64_MAX   /* of struct found */

/* What a scanner found at reader->start. */
struct found {
	bool is_whole;         /* false: more input is needed, or there is none */
	struct bytes record;   /* borrowed from the reader */
	size_t size;           /* bytes of input that it takes up, separators included */
	/* Only of a record over record_max that is no error, see framing_long: */
	enum long_action fate; /* LONG_SKIP or LONG_CUT */
	uint64_t rest;         /* bytes behind `size` that belong to it; REST_OPEN: those up to the separator, or to the end */
};

/*
 * Looks for one record without taking it: if called again without more input, it finds the same, also after an error
 * (framing_fail).
 */
typedef enum error framing_scan(struct record_reader *reader, struct found *found);

struct record_reader {
	enum framing framing;
	framing_scan *scan;            /* NULL: raw, which needs no scanning */
	size_t record_max;
	enum long_action on_long;
	struct long_records long_records;
	uint64_t rest;                 /* of a long record: input to be dropped, see struct found */
	uint8_t *data;
	size_t start;
	size_t end;
	size_t capacity;
	size_t searched;               /* bytes after start that are known to hold no separator */
	uint64_t most;                 /* records per batch */
	size_t batch_bytes;            /* of input per batch, unless one record is larger */
	bool ended;                    /* no more input */
	bool whole_done;               /* whole: the one record was returned */
	struct blob *chunk;            /* raw: input is read straight into it */
	struct text_in *text;          /* json: the input that was scanned */
	size_t text_left;              /* about how many bytes of it are here and not yet looked at */
	bool text_ended;               /* it knows that no more comes */
	struct buffer decoded;         /* the record that was found in it, */
	bool is_decoded;               /* unless it was taken */
	struct buffer *streams;        /* json: see record_reader_collect_streams; NULL: the member is ignored */
	enum error failed;             /* a mistake in it, for every further call */
	uint64_t records;              /* returned so far */
	uint64_t offset;               /* position of `start` in the whole input */
	char where[256];
};

framing_scan framing_scan_lines, framing_scan_null, framing_scan_whole, framing_scan_u32, framing_scan_cbor,
	framing_scan_json;

/* How many bytes the JSON text of a record may have. */
size_t framing_json_line_max(size_t record_max);
/*
 * Scanners call this for a record of `size` bytes, which is over record_max. found->record: its beginning, more than
 * record_max bytes of it if the action is LONG_CUT; found->size and found->rest say where it ends. Returns an error if
 * the action is LONG_FAIL; else found is complete.
 */
enum error framing_long(struct record_reader *reader, uint64_t size, struct found *found);
/* Counts a long record that was taken or skipped. */
void framing_pass_long(struct record_reader *reader, const struct found *found);
/* Drops what has come of reader->rest. Afterwards it is 0 if that was all. */
enum error framing_drop_rest(struct record_reader *reader);

/* Skips input: a record, or something between records. */
void framing_skip(struct record_reader *reader, size_t size);

__attribute__((format(printf, 3, 4)))
enum error framing_fail(struct record_reader *reader, enum error error, const char *format, ...);   /* returns error */

static inline struct bytes framing_here(const struct record_reader *reader)
{
	return (struct bytes){reader->data + reader->start, reader->end - reader->start};
}

/* ---- heads of CBOR byte strings (RFC 8949 section 3, major type 2, shortest form) ---- */

static inline size_t framing_head_size(size_t length)
{
	return length < 24 ? 1 : length <= UINT8_MAX ? 2 : length <= UINT16_MAX ? 3 : length <= UINT32_MAX ? 5 : 9;
}

/* Writes framing_head_size(length) bytes and returns what follows them. */
static inline uint8_t *framing_put_head(uint8_t *at, size_t length)
{
	static const uint8_t first[] = {[2] = 0x58, [3] = 0x59, [5] = 0x5A, [9] = 0x5B};
	size_t size = framing_head_size(length);

	*at++ = size == 1 ? (uint8_t)(0x40 + length) : first[size];
	for (size_t shift = (size - 1) * 8; shift > 0; shift -= 8)
		*at++ = (uint8_t)(length >> (shift - 8));
	return at;
}

/* ---- writing ---- */

/* Collects small pieces side by side in room that the output lends. It borrows rarely, because a record can be 10 bytes. */
struct pen {
	struct output *output;
	uint8_t *at;           /* next byte; NULL: no room borrowed */
	uint8_t *from;         /* where the borrowed room starts */
	uint8_t *end;
};

#define PEN_ROOM 16384

uint8_t *framing_pen_room(struct pen *pen, size_t size);   /* size <= PEN_ROOM; the caller moves pen->at */
void framing_pen_lift(struct pen *pen);   /* hands what was written to the output; needed before output_put_blob */

enum error framing_write_json(
	struct output *output, struct bytes records, const struct record_origin *origin, uint64_t most);
/* Appends the line of a single record. */
void framing_put_json(struct buffer *out, struct bytes record, const struct record_origin *origin);

#endif
