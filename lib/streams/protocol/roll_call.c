/* roll_call.c - see roll_call.h. A role is the first 63 bits of the group's id, or 0, followed by the bit ROLE_SELECTIVE. */
#include "streams/protocol/roll_call.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "core/base/check.h"
#include "core/base/memory.h"

#define ROLE_SELECTIVE UINT64_C(1)
#define PEERS_MAX 4096

static uint64_t group_role(const struct id *group)
{
	return bytes_get_be64(group->byte) & ~ROLE_SELECTIVE;
}

static uint64_t role_of(const struct consumer_options *options)
{
	return (options->room > 0 ? group_role(&options->crew) : 0) | (options->producers.count > 0 ? ROLE_SELECTIVE : 0);
}

/* Returns the next other peer that has the note, and sets *role; NULL at the end. at: as for catalog_next. */
static const struct id *next_consumer(const struct catalog *catalog, const struct id *note, size_t *at, uint64_t *role)
{
	const struct catalog_peer *peer;
	uint8_t number[8];

	while ((peer = catalog_next(catalog, at)) != NULL) {
		const struct card *card = &peer->entry->card;
		const char *text = card_name(card, note);

		if (text != NULL && strlen(text) == 2 * sizeof number && bytes_get_hex(bytes_of_text(text), number) &&
			!id_equal(&card->peer, &catalog->self)) {
			*role = bytes_get_be64(number);
			return &card->peer;
		}
	}
	return NULL;
}

/* ---- consumers ---- */

struct id roll_call_note_id(const struct id *stream)
{
	return id_derive(stream, bytes_of_text("consumer"));
}

void roll_call_note_text(const struct consumer_options *options, char out[ROLL_CALL_NOTE_SIZE])
{
	(void)snprintf(out, ROLL_CALL_NOTE_SIZE, "%016" PRIx64, role_of(options));
}

/* The list starts after our own id and wraps around, so the limited lists of many consumers cover all of them. */
void roll_call_list(const struct catalog *catalog, const struct consumer_options *options, struct buffer *out)
{
	struct id note = roll_call_note_id(&options->stream);
	uint64_t own_group = role_of(options) & ~ROLE_SELECTIVE, role;
	const struct id *peer;
	size_t count = 0;

	for (int lap = 0; lap < 2; lap++) {
		for (size_t at = 0; count < ROLL_CALL_LIST_MAX && (peer = next_consumer(catalog, &note, &at, &role)) != NULL;) {
			if ((id_compare(peer, &catalog->self) < 0) != lap ||
				(own_group != 0 && (role & ~ROLE_SELECTIVE) == own_group))
				continue;
			buffer_append(out, bytes_of(peer->byte, ID_SIZE));
			bytes_put_be64(buffer_extend(out, 8), role);
			count++;
		}
	}
}

/* ---- producers ---- */

static void expect(struct roll_call *call, const struct id *peer, uint64_t role)
{
	if (call->phase != ROLL_CALL_OVER && call->expected.count < PEERS_MAX && id_table_get(&call->expected, peer) == NULL)
		id_table_put(&call->expected, peer, memory_copy(&role, sizeof role));
}

static bool has_left(const struct catalog *catalog, const struct id *peer)
{
	struct version version;
	bool is_goodbye;

	return catalog_version(catalog, peer, &version, &is_goodbye) && is_goodbye;
}

void roll_call_fini(struct roll_call *call)
{
	id_table_free_all(&call->expected);
	id_table_fini(&call->seen);
	number_table_fini(&call->groups);
}

void roll_call_expect(struct roll_call *call, struct bytes list)
{
	struct id peer;

	ASSERT(list.size % ROLL_CALL_ITEM_SIZE == 0);
	for (size_t at = 0; at < list.size; at += ROLL_CALL_ITEM_SIZE) {
		memcpy(peer.byte, list.data + at, ID_SIZE);
		expect(call, &peer, bytes_get_be64(list.data + at + ID_SIZE));
	}
}

void roll_call_answer(struct roll_call *call, const struct id *peer, const struct id *group)
{
	uint64_t role = group != NULL ? group_role(group) : 0;

	if (!roll_call_has_seen(call, peer))
		id_table_put(&call->seen, peer, call);
	if (role != 0 && call->groups.count < PEERS_MAX && number_table_get(&call->groups, role) == NULL)
		number_table_put(&call->groups, role, call);
}

void roll_call_open(struct roll_call *call, msec now)
{
	if (call->phase != ROLL_CALL_UNANSWERED)
		return;
	call->phase = ROLL_CALL_OPEN;
	call->opened_at = now;
}

bool roll_call_has_seen(const struct roll_call *call, const struct id *peer)
{
	return call->seen.count == PEERS_MAX || id_table_get(&call->seen, peer) != NULL;
}

size_t roll_call_update(struct roll_call *call, msec now, const struct catalog *catalog, const struct id *stream, msec latest)
{
	const struct id *peer;
	size_t missing = 0;
	uint64_t role;
	msec wait = 0;

	if (call->phase != ROLL_CALL_OPEN)
		return 0;
	if (call->revision != catalog->revision) {
		struct id note = roll_call_note_id(stream);

		for (size_t at = 0; (peer = next_consumer(catalog, &note, &at, &role)) != NULL;)
			expect(call, peer, role);
		call->revision = catalog->revision;
	}
	for (size_t i = 0; i < call->expected.count; i++) {
		peer = &call->expected.slot[i].key;
		role = *(const uint64_t *)call->expected.slot[i].value;
		if (roll_call_has_seen(call, peer) || number_table_get(&call->groups, role & ~ROLE_SELECTIVE) != NULL ||
			has_left(catalog, peer))
			continue;
		missing += !(role & ROLE_SELECTIVE);
		wait = missing > 0 ? ROLL_CALL_WAIT : ROLL_CALL_WAIT_SELECTIVE;
	}
	call->until = msec_min(call->opened_at + wait, latest);
	if (wait > 0 && now < call->until)
		return 0;
	call->phase = ROLL_CALL_OVER;
	call->until = 0;
	return missing;
}
