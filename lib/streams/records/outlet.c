/* outlet.c - see outlet.h. */
#include "streams/records/outlet.h"

#include "streams/records/compression.h"

struct saving {
	uint64_t end; /* of the message: in the bytes of the link, or as an offset */
	size_t bytes;
};

static void add(struct savings *savings, struct saving saving)
{
	*(struct saving *)queue_put(&savings->messages, sizeof saving) = saving;
	savings->bytes += saving.bytes;
}

/* Removes the messages up to `end`, and returns their bytes. */
static size_t release(struct savings *savings, uint64_t end)
{
	struct saving *first, saving = {};
	size_t before = savings->bytes;

	while ((first = queue_first(&savings->messages, sizeof *first)) != NULL && first->end <= end) {
		(void)queue_take(&savings->messages, &saving, sizeof saving);
		savings->bytes -= saving.bytes;
	}
	return before - savings->bytes;
}

void outlet_fini(struct outlet *outlet)
{
	struct batch_message held;

	while (queue_take(&outlet->held, &held, sizeof held))
		blob_drop(held.message);
	queue_fini(&outlet->held);
	queue_fini(&outlet->in_flight.messages);
	queue_fini(&outlet->unread.messages);
}

void outlet_put(struct outlet *outlet, struct batch_message message)
{
	if (!compression_accepts_size(message.records.size))
		message.count = 0;
	*(struct batch_message *)queue_put(&outlet->held, sizeof message) = message;
}

/* Returns the message that leaves in place of the first one. result: NULL if there is none. */
static struct blob *take_first(struct outlet *outlet, const struct compression_result *result)
{
	struct batch_message plain = {};

	ASSERT(queue_take(&outlet->held, &plain, sizeof plain));
	size_t size = blob_size(plain.message);

	if (result == NULL || result->message == NULL) {
		link_gauge_send(&outlet->gauge, size, result == NULL ? LINK_PLAIN : LINK_INCOMPRESSIBLE);
		return plain.message;
	}
	blob_drop(plain.message);
	ASSERT(blob_size(result->message) < size);
	link_gauge_send(&outlet->gauge, blob_size(result->message), LINK_COMPRESSED);
	add(&outlet->in_flight, (struct saving){outlet->gauge.sent, size - blob_size(result->message)});
	add(&outlet->unread, (struct saving){plain.first + plain.count, size - blob_size(result->message)});
	return blob_keep(result->message);
}

struct blob *outlet_next(struct outlet *outlet, struct compressor *compressor)
{
	const struct batch_message *first = queue_first(&outlet->held, sizeof *first);

	if (first == NULL) {
		link_gauge_note_empty(&outlet->gauge);
		return NULL;
	}
	if (compressor == NULL || first->count == 0 || outlet->unread.bytes >= OUTLET_UNREAD_MAX)
		return take_first(outlet, NULL);
	const struct compression_result *result = compressor_find(compressor, first);

	if (result != NULL || !link_gauge_awaits_compression(&outlet->gauge))
		return take_first(outlet, result);
	compressor_request(compressor, first);
	return NULL;
}

size_t outlet_acknowledge(struct outlet *outlet, size_t bytes)
{
	outlet->acknowledged += bytes;
	return bytes + release(&outlet->in_flight, outlet->acknowledged);
}

void outlet_note_read(struct outlet *outlet, uint64_t offset)
{
	(void)release(&outlet->unread, offset);
}
