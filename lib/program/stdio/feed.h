/*
 * feed.h - stdin, one record at a time.
 */
#ifndef CMD_FEED_H
#define CMD_FEED_H

#include "program/formats/framing.h"

struct uv_loop_s;
struct feed;

struct feed *feed_open(struct uv_loop_s *loop, enum framing framing, size_t record_max);
/* For FRAMING_NULL, but a last record without its NUL is bad, because it may be a list of lines. */
struct feed *feed_open_null(struct uv_loop_s *loop, size_t record_max);
void feed_close(struct feed *feed);      /* the loop must run once more; NULL is fine */

enum feed_status {
	FEED_RECORD,                     /* *record: borrowed until the next call */
	FEED_WAIT,                       /* nothing now; a turn follows when there may be something */
	FEED_END,
	FEED_BAD,                        /* a bad record; the user was told */
	FEED_FAILED                      /* stdin cannot be read; the user was told */
};

enum feed_status feed_next(struct feed *feed, struct bytes *record);

#endif
