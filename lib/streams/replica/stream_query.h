/* stream_query.h - the queries of a replicated stream, and their answers. A query is the CBOR array [kind, id, number]. */
#ifndef REPLICATED_STREAM_QUERY_H
#define REPLICATED_STREAM_QUERY_H

#include "streams/replica/stream_command.h"
#include "streams/protocol/persisted_log.h"

#define STREAM_HOLD_EXPIRES 5000 /* msec after its last query in which a spool counts as holding back */

/* All kinds but INFO and MARKS need the permission `read`. */
enum stream_query_kind {
	/* number: 1 from a spool that holds back for a restore (publish/appender.h), else 0. Answer: struct stream_info */
	STREAM_QUERY_INFO = 1,
	STREAM_QUERY_GROUP, /* id. Answer: struct stream_checkpoint, or nothing */
	STREAM_QUERY_NEXT_GROUP, /* the same for the first group with a greater id */
	/*
	 * number: the index of an item. Answer: some items from there on, or nothing. Needs a snapshot read.
	 * With the id STREAM_QUERY_WITH_FORMS, the first answer starts with the stream's form_span, if it has one.
	 */
	STREAM_QUERY_ITEMS,
	/*
	 * number: an age in msec. id: starts with a date that replaces it, or is zero; version 0.6 ignores that.
	 * Answer, as a CBOR number: the first offset of that age, or an earlier one. With a date, the answer is ERROR_BUSY
	 * while records that decide it must still be copied or repaired.
	 */
	STREAM_QUERY_OFFSET_AT,
	/*
	 * number: an offset below the next one. Answer: a page that starts there (stream_batch.h). ERROR_STALE: the record was
	 * deleted. ERROR_STREAM_NOT_FOUND: no replica has it. The batches are plain, unless the id is STREAM_QUERY_AS_STORED.
	 */
	STREAM_QUERY_RECORDS,
	/* id: a stream_mark_key; zero: all. Answer: struct stream_marks. ERROR_BUSY during a restore. */
	STREAM_QUERY_MARKS
};

#define STREAM_QUERY_AS_STORED ((struct id){{1}}) /* version 0.5 ignores it, and stores only plain batches */
#define STREAM_QUERY_WITH_FORMS ((struct id){{1}}) /* version 0.8 ignores it */

struct stream_query {
	enum stream_query_kind kind;
	struct id id;
	uint64_t number;
};

/* How much of a page a reader needs. 0 selects the usual size, or any number of records. */
struct page_limit {
	uint32_t size; /* plain bytes; the first batch may exceed it */
	uint32_t records;
};

/* Whether a replica accepts records. */
enum stream_intake { STREAM_IS_STARTING, STREAM_IS_OPEN, STREAM_IS_FULL, STREAM_IS_RESTORING };

struct stream_info {
	uint64_t first, next;
	uint64_t bytes; /* that the retained batches take in a journal; an estimate after a trim */
	uint64_t publishers, groups;
	struct stream_retention retention; /* see stream_retention_limits */
	enum stream_intake intake; /* at the replica that answers */
	size_t runs; /* 0 until the first leader has started the stream */
	struct stream_run run[STREAM_RUNS_MAX];
};

/* The stored state of a consumer group. The bytes are borrowed, and opaque here. */
struct stream_checkpoint {
	struct id name;
	uint64_t version;
	struct bytes bytes;
};

/* The encoders append. */
struct stream_query stream_query_offset_at(msec age, msec date); /* date: since 1970; 0: none */
/* The same for a reader: the answer is a deleted offset if records of that age may be gone. Version 0.7 ignores that. */
struct stream_query stream_query_start_at(msec age, msec date);
bool stream_query_is_for_reader(const struct stream_query *query);
msec stream_query_date(const struct stream_query *query); /* of such a query */
struct stream_query stream_query_records(uint64_t offset, struct page_limit limit); /* version 0.7 ignores the limit */
struct page_limit stream_query_page_limit(const struct stream_query *query); /* of such a query */
void stream_query_encode(const struct stream_query *query, struct buffer *out);
MUST_CHECK enum error stream_query_decode(struct bytes encoded, struct stream_query *out);
bool stream_query_needs_read(struct bytes encoded);

void stream_info_encode(const struct stream_info *info, struct buffer *out);
MUST_CHECK enum error stream_info_decode(struct bytes encoded, struct stream_info *out); /* may change *out on failure */

void stream_checkpoint_encode(const struct stream_checkpoint *checkpoint, struct buffer *out);
MUST_CHECK enum error stream_checkpoint_decode(struct bytes encoded, struct stream_checkpoint *out);

#endif
