/*
 * text_feed.c - see text_feed.h.
 */
#include "program/stdio/text_feed.h"

#include <inttypes.h>

#include "core/base/memory.h"
#include "program/options/options.h"

struct text_feed {
	struct feed *feed;
	struct text_in *text;
};

typedef enum text_status text_next(struct text_in *text, struct bytes *out);

struct text_feed *text_feed_open(struct uv_loop_s *loop, enum text_form form, size_t record_max)
{
	struct text_feed *feed = memory_new(sizeof *feed);

	feed->feed = feed_open(loop, FRAMING_RAW, record_max);
	feed->text = text_in_new(form, record_max);
	return feed;
}

void text_feed_close(struct text_feed *feed)
{
	if (!feed)
		return;
	feed_close(feed->feed);
	text_in_free(feed->text);
	memory_free(feed);
}

static enum feed_status next(struct text_feed *feed, text_next *look, struct bytes *out)
{
	struct bytes chunk;

	for (;;) {
		enum text_status status = look(feed->text, out);
		enum feed_status fed;

		if (status == TEXT_RECORD || status == TEXT_END)
			return status == TEXT_RECORD ? FEED_RECORD : FEED_END;
		if (status == TEXT_BAD) {
			report("text", NULL, "line %" PRIu64 ": %s", text_in_line(feed->text),
				text_in_problem(feed->text));
			return FEED_BAD;
		}
		fed = feed_next(feed->feed, &chunk);
		if (fed == FEED_RECORD)
			text_in_put(feed->text, chunk);
		else if (fed != FEED_END)
			return fed;
		else
			text_in_end(feed->text);
	}
}

enum feed_status text_feed_next(struct text_feed *feed, struct bytes *record)
{
	return next(feed, text_in_next, record);
}

enum feed_status text_feed_peek(struct text_feed *feed, struct bytes *rest)
{
	return next(feed, text_in_peek, rest);
}

enum feed_status text_feed_discard(struct text_feed *feed)
{
	struct bytes chunk;

	return feed_next(feed->feed, &chunk);
}

struct text_in *text_feed_text(struct text_feed *feed)
{
	return feed->text;
}
