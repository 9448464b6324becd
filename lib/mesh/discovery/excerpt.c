/*
 * excerpt.c - see excerpt.h.
 */
#include "mesh/discovery/excerpt.h"

#include <string.h>

#include "core/base/check.h"
#include "core/base/memory.h"
#include "core/wire/cbor.h"
#include "mesh/discovery/entry_wire.h"
#include "mesh/discovery/group_name.h"

#define QUERY_ITEMS 4

static const struct signature no_signature = {"mosaik excerpt"};

struct excerpt {
	char kind[ENTRY_NAME_MAX + 1], name[ENTRY_NAME_MAX + 1];
	char subject[EXCERPT_SUBJECTS_MAX][ENTRY_NAME_MAX + 1];
	size_t subject_count;
	struct id self;
	struct id stream;     /* zero: the store is no stream */
	struct id_set groups; /* that have the name; if it is full, there may be more */
	struct id last_other; /* further peers are listed up to this id; zero: none is */
};

/* ---- the query ---- */

static bool put_name(struct buffer *out, const char *text)
{
	if (!card_is_name(bytes_of_text(text)))
		return false;
	cbor_put_text(out, bytes_of_text(text));
	return true;
}

void excerpt_encode_query(const struct excerpt_query *query, struct buffer *out)
{
	size_t subjects = 0;

	while (subjects < EXCERPT_SUBJECTS_MAX && query->subject[subjects])
		subjects++;
	buffer_clear(out);
	cbor_put_array(out, QUERY_ITEMS);
	bool is_valid = put_name(out, query->kind) && put_name(out, query->name);
	cbor_put_uint(out, query->others);
	cbor_put_array(out, subjects);
	for (size_t i = 0; i < subjects; i++)
		is_valid = is_valid && put_name(out, query->subject[i]);
	if (!is_valid || out->size > EXCERPT_QUERY_MAX)
		buffer_clear(out);
}

/* out: zeroed. */
static void get_name(struct cbor *in, char out[ENTRY_NAME_MAX + 1])
{
	struct bytes text = cbor_text(in);

	if (card_is_name(text))
		memcpy(out, text.data, text.size);
	else
		cbor_fail(in);
}

static bool get_query(struct bytes query, struct excerpt *excerpt, uint64_t *others)
{
	struct cbor in;

	cbor_init_array(&in, query, QUERY_ITEMS);
	get_name(&in, excerpt->kind);
	get_name(&in, excerpt->name);
	*others = cbor_uint(&in);
	excerpt->subject_count = cbor_array(&in, EXCERPT_SUBJECTS_MAX);
	for (size_t i = 0; i < excerpt->subject_count; i++)
		get_name(&in, excerpt->subject[i]);
	return cbor_end(&in) == OK && query.size <= EXCERPT_QUERY_MAX;
}

/* ---- the selection ---- */

static void add_named_groups(struct excerpt *excerpt, const struct card *card)
{
	const char *types;

	for (size_t i = 0; i < card->name_count; i++) {
		const struct card_name *listed = &card->name[i];

		/* strstr rejects nearly all names, at a fraction of the cost. */
		if (strstr(listed->text, excerpt->name) &&
			group_name_matches(listed->text, excerpt->kind, excerpt->name, &types) &&
			id_set_has(&card->groups, &listed->id))
			(void)id_set_add(&excerpt->groups, &listed->id);
	}
}

static bool may_lack_groups(const struct excerpt *excerpt)
{
	return excerpt->groups.count == ENTRY_SET_MAX;
}

static bool has_stream(const struct excerpt *excerpt, const struct card *card)
{
	return !id_is_zero(&excerpt->stream) && id_set_has(&card->streams, &excerpt->stream);
}

static bool is_always_listed(const struct excerpt *excerpt, const struct card *card)
{
	if (id_equal(&card->peer, &excerpt->self) || (card->skills & SKILL_RELAYING) != 0 || card->tags.count > 0 ||
		has_stream(excerpt, card) || may_lack_groups(excerpt))
		return true;
	for (size_t i = 0; i < excerpt->groups.count; i++)
		if (id_set_has(&card->groups, &excerpt->groups.id[i]))
			return true;
	return false;
}

struct excerpt *excerpt_new(const struct catalog *catalog, struct bytes query)
{
	struct excerpt *excerpt = memory_new(sizeof *excerpt);
	const struct catalog_peer *other;
	uint64_t others;

	if (!get_query(query, excerpt, &others)) {
		excerpt_free(excerpt);
		return NULL;
	}
	excerpt->self = catalog->self;
	if (strcmp(excerpt->kind, "stream") != 0 || id_from_text(excerpt->name, &excerpt->stream) != OK)
		excerpt->stream = (struct id){{0}};
	CATALOG_EACH (peer, catalog)
		add_named_groups(excerpt, &peer->entry->card);
	for (size_t at = 0; others > 0 && (other = catalog_next(catalog, &at)) != NULL;) {
		others -= !is_always_listed(excerpt, &other->entry->card);
		excerpt->last_other = other->entry->card.peer;
	}
	return excerpt;
}

void excerpt_free(struct excerpt *excerpt)
{
	if (!excerpt)
		return;
	id_set_fini(&excerpt->groups);
	memory_free(excerpt);
}

bool excerpt_lists(const struct excerpt *excerpt, const struct card *card)
{
	return id_compare(&card->peer, &excerpt->last_other) <= 0 || is_always_listed(excerpt, card);
}

/* ---- one entry ---- */

static void copy_stores(const struct excerpt *excerpt, const struct card *card, struct card *part)
{
	for (size_t i = 0; i < excerpt->groups.count; i++) {
		const struct id *group = &excerpt->groups.id[i];

		if (!id_set_has(&card->groups, group))
			continue;
		(void)id_set_add(&part->groups, group);
		card_set_name(part, group, card_name(card, group));
		if (id_set_has(&card->machines, group))
			(void)id_set_add(&part->machines, group);
	}
	if (part->groups.count == 0 && card->groups.count > 0)
		(void)id_set_add(&part->groups, &card->groups.id[0]);
	if (has_stream(excerpt, card))
		(void)id_set_add(&part->streams, &excerpt->stream);
}

struct blob *excerpt_of(const struct excerpt *excerpt, const struct entry *entry)
{
	const struct card *card = &entry->card;
	struct card common = *card, part;
	struct buffer body = {0};

	ASSERT(!entry->is_goodbye);
	if (may_lack_groups(excerpt))
		return blob_keep(entry->signed_bytes);
	common.streams = common.groups = common.machines = (struct id_set){0};
	common.name_count = 0;
	card_copy(&part, &common);
	copy_stores(excerpt, card, &part);
	for (size_t i = 0; i < excerpt->subject_count; i++) {
		struct id note = id_derive(&card->peer, bytes_of_text(excerpt->subject[i]));

		card_set_name(&part, &note, card_name(card, &note));
	}
	entry_wire_put_body(&part, false, &body);
	struct blob *encoded = entry_wire_close(&(struct entry_wire){.body = buffer_bytes(&body), .signature = no_signature});
	buffer_fini(&body);
	card_fini(&part);
	return encoded;
}

bool excerpt_is(const struct entry *entry)
{
	struct bytes whole = blob_bytes(entry->signed_bytes);

	return !entry->is_goodbye &&
		memcmp(whole.data + whole.size - sizeof no_signature, &no_signature, sizeof no_signature) == 0;
}
