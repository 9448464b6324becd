/*
 * beat.c - sends the periodic messages of all idle groups that two nodes share as one message, the BEAT.
 *
 * This is only a compression. Each group still runs its own timers, and the other member receives exactly the bytes that it
 * sent. So a beat vouches for a group only if that group has just repeated its term, its leader or its condition.
 *
 * When a group sends the same message on a topic twice, its bond asks the peer to REMEMBER it under a new alias. Further
 * repeats become that alias in the next beat, with a patch if they contain a time. Any one of the bonds carries the beat.
 *
 * A repeat can therefore be lost, or be overtaken by later messages of its bond. But it never arrives after a later message
 * on its topic, or after a later hello: both end its alias, and beats are numbered. It overtakes no earlier message, because
 * a lane with unacknowledged data sends in full. The heartbeat for a read has a new round, so it is never a repeat.
 */
#include "consensus/service/beat_wire.h"
#include "consensus/service/groups_internal.h"
#include "core/base/memory.h"
#include "core/wire/skill.h"

#define TIMES_SIZE_MAX 16 /* bytes in which a message with times may differ from the remembered one */

/* The bonds on one connection. */
struct beat_channel {
	struct id key; /* derived from the peer and the binding of its links */
	struct list bonds;
	uint64_t last_alias, last_number;
	struct beat_writer next;
	struct list due_place; /* in groups->due_beats while `next` is not empty */
	struct number_table remembered; /* struct beat_slot, by the peer's alias */
};

/* ---- channels ---- */

void beat_join(struct bond *bond)
{
	struct groups *groups = bond->hosted->groups;
	const struct link *link = &bond->lane[LANE_CONTROL].link->link;
	const struct id key = id_keyed(&link->binding, bytes_of(link->peer.byte, ID_SIZE));
	struct beat_channel *channel = id_table_get(&groups->channels, &key);

	if (!channel) {
		channel = memory_new(sizeof *channel);
		channel->key = key;
		list_init(&channel->bonds);
		list_init(&channel->due_place);
		id_table_put(&groups->channels, &key, channel);
	}
	bond->beat.channel = channel;
	list_append(&channel->bonds, &bond->beat.place);
}

static void clear(struct beat_slot *slot)
{
	blob_drop(slot->message);
	*slot = (struct beat_slot){0};
}

static void forget(struct beat_channel *channel, struct beat_slot *slot)
{
	if (slot->alias != 0)
		(void)number_table_remove(&channel->remembered, slot->alias);
	clear(slot);
}

void beat_forget_sent(struct bond *bond)
{
	for (size_t topic = 0; topic < GROUP_TOPICS; topic++)
		clear(&bond->beat.sent[topic]);
}

void beat_forget_received(struct bond *bond)
{
	for (size_t topic = 0; topic < GROUP_TOPICS; topic++)
		forget(bond->beat.channel, &bond->beat.received[topic]);
}

void beat_leave(struct bond *bond)
{
	struct beat_channel *channel = bond->beat.channel;

	if (!channel)
		return;
	beat_forget_sent(bond);
	beat_forget_received(bond);
	list_remove(&bond->beat.place);
	bond->beat.channel = NULL;
	if (!list_is_empty(&channel->bonds))
		return;
	(void)id_table_remove(&bond->hosted->groups->channels, &channel->key);
	list_remove(&channel->due_place);
	buffer_fini(&channel->next.repeats);
	number_table_fini(&channel->remembered);
	memory_free(channel);
}

/* ---- sending ---- */

/* Prefers a bond on which the beat waits behind nothing. */
static struct bond *choose_carrier(const struct beat_channel *channel)
{
	LIST_EACH_OF (struct bond, bond, beat.place, &channel->bonds)
		if (bond->lane[LANE_CONTROL].link->outstanding == 0)
			return bond;
	return LIST_OF(channel->bonds.next, struct bond, beat.place);
}

static void flush(struct beat_channel *channel, struct outbox *out)
{
	list_remove(&channel->due_place);
	bond_send(choose_carrier(channel), LANE_CONTROL, beat_wire_finish(&channel->next, ++channel->last_number), out);
}

void beat_flush(struct groups *groups, struct outbox *out)
{
	while (!list_is_empty(&groups->due_beats))
		flush(LIST_OF(groups->due_beats.next, struct beat_channel, due_place), out);
}

static bool is_repeat(const struct beat_slot *slot, enum group_topic topic, struct bytes message, struct beat_repeat *out)
{
	if (!slot->message || blob_size(slot->message) != message.size || message.size > BEAT_MESSAGE_MAX)
		return false;
	struct bytes before = blob_bytes(slot->message);
	size_t first = 0, end = message.size;

	*out = (struct beat_repeat){.alias = slot->alias};
	if (bytes_equal(before, message))
		return true;
	while (before.data[first] == message.data[first])
		first++;
	while (before.data[end - 1] == message.data[end - 1])
		end--;
	out->offset = first;
	out->patch = bytes_of(message.data + first, end - first);
	return (topic == TOPIC_CLOCK || topic == TOPIC_ANNEX) && out->patch.size <= TIMES_SIZE_MAX;
}

static void add_repeat(struct bond *bond, const struct beat_repeat *repeat, struct outbox *out)
{
	struct beat_channel *channel = bond->beat.channel;

	if (channel->next.count == 0)
		list_append(&bond->hosted->groups->due_beats, &channel->due_place);
	beat_wire_add(&channel->next, repeat);
	if (channel->next.count == BEAT_REPEATS_MAX)
		flush(channel, out);
}

void beat_send(struct bond *bond, enum group_topic topic, struct blob *message, struct outbox *out)
{
	struct beat_slot *slot = &bond->beat.sent[topic];
	struct beat_repeat repeat;

	if (!bond->beat.channel) {
		bond_send(bond, LANE_CONTROL, message, out);
		return;
	}
	bool repeats = is_repeat(slot, topic, blob_bytes(message), &repeat);

	if (repeats && slot->alias != 0 && bond->lane[LANE_CONTROL].link->outstanding == 0) {
		add_repeat(bond, &repeat, out);
		blob_drop(message);
		return;
	}
	const struct beat_remember remember = {topic, repeats ? bond->beat.channel->last_alias + 1 : 0, blob_bytes(message)};

	/* A congested lane drops the message. The slot must then stay as the peer knows it. */
	if (!bond_send(bond, LANE_CONTROL, repeats || slot->alias != 0 ? beat_wire_remember(&remember) : blob_keep(message),
		    out)) {
		blob_drop(message);
		return;
	}
	bond->beat.channel->last_alias += repeats;
	clear(slot);
	*slot = (struct beat_slot){.message = message, .alias = remember.alias};
}

/* ---- receiving ---- */

static enum error deliver(struct bond *bond, msec now, struct bytes message)
{
	groups_touch_quietly(bond->hosted);
	return group_receive(bond->hosted->group, now, &bond->peer, LANE_CONTROL, message);
}

enum error beat_receive_remember(struct bond *bond, msec now, struct bytes encoded)
{
	struct beat_channel *channel = bond->beat.channel;
	struct beat_remember remember;

	if (beat_wire_decode_remember(encoded, &remember) != OK || number_table_get(&channel->remembered, remember.alias))
		return ERROR_MALFORMED;
	struct beat_slot *slot = &bond->beat.received[remember.topic];

	forget(channel, slot);
	if (remember.alias != 0) {
		*slot = (struct beat_slot){.bond = bond, .message = blob_copy(remember.message), .alias = remember.alias};
		number_table_put(&channel->remembered, slot->alias, slot);
	}
	return deliver(bond, now, remember.message);
}

static enum error deliver_repeat(const struct beat_slot *slot, msec now, const struct beat_repeat *repeat)
{
	struct bytes remembered = blob_bytes(slot->message);
	uint8_t patched[BEAT_MESSAGE_MAX];

	if (repeat->patch.size == 0)
		return deliver(slot->bond, now, remembered);
	if (repeat->offset + repeat->patch.size > remembered.size)
		return ERROR_MALFORMED;
	groups_touch(slot->bond->hosted);
	memcpy(patched, remembered.data, remembered.size);
	memcpy(patched + repeat->offset, repeat->patch.data, repeat->patch.size);
	return deliver(slot->bond, now, bytes_of(patched, remembered.size));
}

enum error beat_receive(struct bond *carrier, msec now, struct bytes encoded)
{
	struct beat_reader reader;
	enum error error = OK;

	beat_wire_open(&reader, encoded);
	for (struct beat_repeat repeat; error == OK && beat_wire_next(&reader, &repeat);) {
		struct beat_slot *slot = number_table_get(&carrier->beat.channel->remembered, repeat.alias);

		if (!slot || reader.number < slot->number)
			continue;
		slot->number = reader.number;
		error = deliver_repeat(slot, now, &repeat);
	}
	return error != OK ? error : cbor_end(&reader.in);
}
