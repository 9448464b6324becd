/*
 * machine.c - the outbox: the effects that a machine asks for, in order.
 */
#include "core/base/machine.h"

#include "core/base/check.h"
#include "core/base/memory.h"

static struct effect *put(struct outbox *out, enum effect_kind kind, link_id link)
{
	struct effect *effect = queue_put(&out->effects, sizeof(*effect));

	ASSERT(link != 0);
	*effect = (struct effect){.kind = kind, .protocol = out->protocol, .link = link};
	return effect;
}

void outbox_fini(struct outbox *out)
{
	struct effect effect;

	while (outbox_next(out, &effect))
		effect_drop(&effect);
	queue_fini(&out->effects);
	*out = (struct outbox){0};
}

link_id outbox_connect(struct outbox *out, const struct dial *dial)
{
	link_id link;

	ASSERT(dial->count <= DIAL_ADDRESSES_MAX);
	/* A dial needs a peer or an address. */
	ASSERT(dial->count > 0 || !id_is_zero(&dial->peer));
	if (out->next_link == 0)
		out->next_link = 2;
	link = out->next_link;
	ASSERT(link % 2 == 0);
	out->next_link += 2;
	put(out, EFFECT_CONNECT, link)->dial = memory_copy(dial, sizeof(*dial));
	return link;
}

void outbox_send(struct outbox *out, link_id link, struct blob *payload)
{
	ASSERT(blob_size(payload) > 0);   /* the frame reader at the other end refuses empty messages */
	put(out, EFFECT_SEND, link)->payload = payload;
}

void outbox_consumed(struct outbox *out, link_id link, size_t bytes)
{
	struct effect *effect = out->effects.item;
	struct effect *last = queue_is_empty(&out->effects) ? NULL : &effect[out->effects.count - 1];

	if (bytes == 0)
		return;
	/* Readers report record by record; the driver needs only the sum. */
	if (last != NULL && last->kind == EFFECT_CONSUMED && last->link == link && last->protocol == out->protocol) {
		ASSERT(bytes <= SIZE_MAX - last->bytes);
		last->bytes += bytes;
		return;
	}
	put(out, EFFECT_CONSUMED, link)->bytes = bytes;
}

void outbox_close(struct outbox *out, link_id link, enum error reason)
{
	put(out, EFFECT_CLOSE, link)->reason = reason;
}

bool outbox_next(struct outbox *out, struct effect *effect)
{
	return queue_take(&out->effects, effect, sizeof(*effect));
}

void effect_drop(struct effect *effect)
{
	switch (effect->kind) {
	case EFFECT_CONNECT:
		memory_free(effect->dial);
		effect->dial = NULL;
		break;
	case EFFECT_SEND:
		blob_drop(effect->payload);
		effect->payload = NULL;
		break;
	case EFFECT_CONSUMED:
	case EFFECT_CLOSE:
		break;
	}
}
