/* replies.c - see replies.h. */
#include "cmd/mosaik-produce/replies.h"

#include "core/base/memory.h"

#define IN_FLIGHT_MAX 1024      /* requests whose reply is not printed yet */
#define BYTES_MAX (64u << 20)   /* of replies that wait for an earlier one */

struct reply {
	struct buffer text;
	bool is_whole;
	unsigned status;       /* of the command */
};

static void drop(struct reply *reply)
{
	buffer_fini(&reply->text);
	memory_free(reply);
}

void replies_free(struct replies *replies)
{
	for (size_t i = 0; i < replies->buffered.count; i++)
		drop(replies->buffered.slot[i].value);
	number_table_fini(&replies->buffered);
}

uint64_t replies_allow(const struct replies *replies, uint64_t sent)
{
	uint64_t open = sent - replies->next;

	return open >= IN_FLIGHT_MAX || (open > 0 && replies->bytes >= BYTES_MAX) ? 0 : IN_FLIGHT_MAX - open;
}

/* Returns NULL if the request already has a complete reply. A second consumer group may reply to it again. */
static struct reply *reply_to(struct replies *replies, uint64_t request)
{
	struct reply *reply = number_table_get(&replies->buffered, request);

	if (request < replies->next || (reply && reply->is_whole))
		return NULL;
	if (!reply) {
		reply = memory_new(sizeof *reply);
		number_table_put(&replies->buffered, request, reply);
	}
	return reply;
}

/* A consumer may crash in the middle of a reply. The next attempt starts at offset 0 and replaces the partial text. */
void replies_append(struct replies *replies, const struct streams_fact *answer)
{
	struct reply *reply = reply_to(replies, answer->sequence);

	if (!reply)
		return;
	replies->bytes -= reply->text.size;
	if (answer->answer_offset == 0)
		buffer_clear(&reply->text);
	buffer_append(&reply->text, answer->answer);
	replies->bytes += reply->text.size;
}

void replies_close(struct replies *replies, uint64_t request)
{
	struct reply *reply = reply_to(replies, request);

	if (reply)
		reply->is_whole = true;
}

void replies_fail(struct replies *replies, uint64_t request, uint64_t status)
{
	struct reply *reply = reply_to(replies, request);

	if (!reply)
		return;
	replies->bytes -= reply->text.size;
	buffer_clear(&reply->text);
	reply->is_whole = true;
	reply->status = (unsigned)status;
}

void replies_fail_gaps(struct replies *replies, uint64_t status)
{
	uint64_t end = replies->next;

	for (size_t i = 0; i < replies->buffered.count; i++)
		if (((const struct reply *)replies->buffered.slot[i].value)->is_whole)
			end = replies->buffered.slot[i].key;
	for (uint64_t request = replies->next; request < end; request++)
		replies_fail(replies, request, status);
}

/* Commands end their output with a separator, and the framing adds its own. */
static struct bytes strip_separator(enum framing framing, struct bytes text)
{
	bool has_end = text.size > 0 &&
		(text.data[text.size - 1] == '\n' || (framing == FRAMING_NULL && text.data[text.size - 1] == '\0'));

	return has_end && framing != FRAMING_RAW ? bytes_of(text.data, text.size - 1) : text;
}

enum error replies_write(struct replies *replies, enum framing framing, struct output *output,
	const struct record_origin *origin)
{
	struct record_origin from = *origin;
	enum error error = OK;

	while (replies->buffered.count > 0 && replies->buffered.slot[0].key == replies->next) {
		struct reply *reply = replies->buffered.slot[0].value;
		struct bytes text = buffer_bytes(&reply->text);

		if (!reply->is_whole)
			break;
		from.sequence = replies->next++;
		from.status = &reply->status;
		if (record_write_one(framing, output, strip_separator(framing, text), &from) != OK) {
			enum error placeholder = record_write_one(framing, output, bytes_of_text(""), &from);

			error = placeholder != OK ? placeholder : ERROR_BAD_TEXT;
			replies->unwritable++;
		}
		replies->bytes -= text.size;
		number_table_remove(&replies->buffered, from.sequence);
		drop(reply);
	}
	return error;
}
