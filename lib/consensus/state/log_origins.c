/*
 * log_origins.c - see log_origins.h.
 */
#include "consensus/state/log_origins.h"

#include "core/base/memory.h"
#include "core/base/search.h"
#include "consensus/state/session.h"
#include "core/wire/cbor.h"

#include <string.h>

#define NONCE_HEAD 0x48 /* CBOR: a byte string of 8 bytes */
#define NONCE_SIZE 9

struct log_origin_note {
	uint64_t key;
	uint64_t nonce; /* of a session, with LOG_NONCE_FOR_CLIENTS set */
	struct log_origin origin;
};

/* Returns the number of notes whose key is at most `key`. */
static size_t count_up_to(const struct log_origin_list *list, uint64_t key)
{
	size_t low = 0, high = list->count;

	SEARCH_FIRST(low, high, middle, list->note[middle].key <= key);
	return low;
}

static struct log_origin find(const struct log_origin_list *list, uint64_t key)
{
	size_t count = count_up_to(list, key);

	return count > 0 ? list->note[count - 1].origin : (struct log_origin){0};
}

static void append(struct log_origin_list *list, uint64_t key, const struct log_origin *origin)
{
	list->note = memory_grow(list->note, &list->capacity, list->count + 1, sizeof *list->note);
	list->note[list->count++] = (struct log_origin_note){.key = key, .origin = *origin};
}

static void drop_first(struct log_origin_list *list, size_t count)
{
	list->count -= count;
	memmove(list->note, list->note + count, list->count * sizeof *list->note);
}

uint64_t log_origins_nonce(const struct id *peer, uint64_t random)
{
	uint64_t random_bits = UINT64_MAX >> 8 * LOG_PROPOSER_SIZE;

	return (bytes_get_be64(peer->byte) & ~random_bits) | (random & random_bits);
}

void log_origins_encode_nonce(uint64_t nonce, struct buffer *out)
{
	uint8_t *encoded = buffer_extend(out, NONCE_SIZE);

	encoded[0] = NONCE_HEAD;
	bytes_put_be64(encoded + 1, nonce);
}

void log_origins_fini(struct log_origins *origins)
{
	memory_free(origins->sessions.note);
	memory_free(origins->runs.note);
	*origins = (struct log_origins){0};
}

void log_origins_note_session(struct log_origins *origins, uint64_t session, struct bytes payload)
{
	struct log_origin origin = {.session = session, .has_proposer = true};
	struct log_origin_list *list = &origins->sessions;
	size_t same = list->count;
	uint64_t nonce;

	if (payload.size != NONCE_SIZE || payload.data[0] != NONCE_HEAD)
		return;
	memcpy(origin.proposer, payload.data + 1, LOG_PROPOSER_SIZE);
	nonce = bytes_get_be64(payload.data + 1) | LOG_NONCE_FOR_CLIENTS;
	while (same > 0 && list->note[same - 1].nonce != nonce)
		same--;
	if (same > 0)
		origin = list->note[same - 1].origin;
	if (list->count == (size_t)2 * SESSIONS_MAX)
		drop_first(list, SESSIONS_MAX);
	append(list, session, &origin);
	list->note[list->count - 1].nonce = nonce;
}

void log_origins_note_commands(struct log_origins *origins, uint64_t position, uint64_t session)
{
	const struct log_origin_list *runs = &origins->runs;
	size_t count = count_up_to(&origins->sessions, session);
	struct log_origin origin = {.session = session};

	if (count > 0 && origins->sessions.note[count - 1].key == session)
		origin = origins->sessions.note[count - 1].origin;
	if (runs->count == 0 || runs->note[runs->count - 1].origin.session != origin.session)
		append(&origins->runs, position, &origin);
}

void log_origins_drop(struct log_origins *origins, uint64_t position)
{
	size_t count = count_up_to(&origins->runs, position + 1);

	if (count > 1)   /* the last of them contains the next command */
		drop_first(&origins->runs, count - 1);
}

size_t log_origins_size(const struct log_origins *origins)
{
	return (origins->sessions.capacity + origins->runs.capacity) * sizeof(struct log_origin_note);
}

struct log_origin log_origins_find(const struct log_origins *origins, uint64_t position)
{
	return find(&origins->runs, position);
}

void log_origin_encode(const struct log_origin *origin, struct bytes command, struct buffer *out)
{
	cbor_put_array(out, 3);
	cbor_put_uint(out, origin->session);
	cbor_put_bytes(out, bytes_of(origin->proposer, origin->has_proposer ? LOG_PROPOSER_SIZE : 0));
	cbor_put_bytes(out, command);
}

enum error log_origin_decode(struct bytes encoded, struct log_origin *origin, struct bytes *command)
{
	struct bytes proposer, data;
	uint64_t session;
	struct cbor in;

	cbor_init_array(&in, encoded, 3);
	session = cbor_uint(&in);
	proposer = cbor_bytes(&in);
	data = cbor_bytes(&in);
	if (cbor_end(&in) != OK || (proposer.size != 0 && proposer.size != LOG_PROPOSER_SIZE))
		return ERROR_MALFORMED;
	*origin = (struct log_origin){.session = session, .has_proposer = proposer.size > 0};
	if (origin->has_proposer)
		memcpy(origin->proposer, proposer.data, LOG_PROPOSER_SIZE);
	*command = data;
	return OK;
}
