/*
 * text_feed.h - the text on stdin, one record at a time: feed.h with text_in.h behind it.
 */
#ifndef CMD_TEXT_FEED_H
#define CMD_TEXT_FEED_H

#include "program/formats/text_in.h"
#include "program/stdio/feed.h"

struct text_feed;

struct text_feed *text_feed_open(struct uv_loop_s *loop, enum text_form form, size_t record_max);
void text_feed_close(struct text_feed *feed); /* the loop must run once more; NULL is fine */

/* As feed_next. FEED_BAD: the user was told what is wrong, and in which line. */
enum feed_status text_feed_next(struct text_feed *feed, struct bytes *record);
enum feed_status text_feed_peek(struct text_feed *feed, struct bytes *rest); /* see text_in_peek */

/* After FEED_BAD: reads a piece of the input and drops it, so that its writer does not block. FEED_RECORD: there may be more. */
enum feed_status text_feed_discard(struct text_feed *feed);

struct text_in *text_feed_text(struct text_feed *feed); /* for text_in_line, text_in_again, text_in_join */

#endif
