/*
 * backup_match.c - see backup_match.h.
 */
#include "client/backup/backup_match.h"

#include <string.h>

enum key_rank { KEY_MISSING, KEY_NONE, KEY_GIVEN };
enum fit { FIT_NONE, FIT_OTHER_STORE, FIT_KEY, FIT_CAPACITY, FIT_ID };

static bool has_prefix(const struct id *id, const char *prefix)
{
	char text[ID_TEXT_SIZE];

	id_format(id, text);
	return prefix == NULL || strncmp(text, prefix, strlen(prefix)) == 0;
}

bool backup_operand_names(const char *operand, enum collection_kind kind, const char *name)
{
	const char *prefix = backup_kind_name(kind);
	size_t size = strlen(prefix);

	return strcmp(operand, name) == 0 ||
		(strncmp(operand, prefix, size) == 0 && operand[size] == ':' && strcmp(operand + size + 1, name) == 0);
}

bool backup_is_requested(const struct backup_request *request, const struct backup_store *saved)
{
	bool is_named = request->operands == 0;

	for (size_t i = 0; i < request->operands; i++)
		is_named |= backup_operand_names(request->operand[i], saved->shape.kind, saved->name);
	return is_named && has_prefix(&saved->id, request->saved_id);
}

bool backup_may_erase(const struct backup_request *request)
{
	return request->operands > 0 || request->is_forced;
}

const char *backup_target_name(const struct backup_request *request, const struct backup_store *saved)
{
	return request->into != NULL ? request->into : saved->name;
}

static enum key_rank rank_key(const struct backup_request *request, const struct backup_store *saved)
{
	for (size_t i = 0; i < request->keys; i++)
		if (id_equal(&request->key[i], &saved->key))
			return KEY_GIVEN;
	return id_is_zero(&saved->key) ? KEY_NONE : KEY_MISSING;
}

static bool same_types(const struct collection_shape *a, const struct collection_shape *b)
{
	for (unsigned part = 0; part < PARTS && a->kind == b->kind && a->kind != BACKUP_STREAM; part++)
		if (collection_has(a->kind, (enum part)part) && a->type[part] != b->type[part])
			return false;
	return a->kind == b->kind;
}

/* Two stores cannot share a key, so a copy may have any other. It must not lose the protection of a key. */
static bool accepts_key(const struct backup_request *request, const struct backup_store *saved,
	const struct backup_target *target)
{
	if (strcmp(target->name, saved->name) != 0)
		return id_is_zero(&saved->key) || !id_is_zero(&target->key);
	return id_equal(&target->key, &saved->key) && backup_find(request->backup, &target->id) == NULL;
}

static enum fit fit_of(const struct backup_request *request, const struct backup_store *saved,
	const struct backup_target *target)
{
	if (strcmp(target->name, backup_target_name(request, saved)) != 0 || !same_types(&target->shape, &saved->shape) ||
		!has_prefix(&target->id, request->target_id))
		return FIT_NONE;
	if (id_equal(&target->id, &saved->id))
		return FIT_ID;
	if (request->saved_id != NULL && request->target_id != NULL)
		return FIT_KEY;
	if (!target->is_key_known || !accepts_key(request, saved, target))
		return FIT_OTHER_STORE;
	return target->shape.capacity == saved->shape.capacity ? FIT_CAPACITY : FIT_KEY;
}

struct choice {
	enum fit fit;
	size_t count;   /* of the targets that fit so well */
	const struct backup_target *target;
};

static struct choice choose(const struct backup_request *request, const struct backup_store *saved)
{
	struct choice best = {.fit = FIT_NONE};

	for (size_t i = 0; i < request->targets; i++) {
		enum fit fit = fit_of(request, saved, &request->target[i]);

		if (fit > best.fit)
			best = (struct choice){.fit = fit, .target = &request->target[i]};
		best.count += fit == best.fit;
	}
	return best;
}

static bool is_namesake(const struct backup_request *request, const struct backup_store *saved,
	const struct backup_store *other)
{
	return other != saved && other->shape.kind == saved->shape.kind && strcmp(other->name, saved->name) == 0 &&
		backup_is_requested(request, other);
}

/* Whether the user has selected `other` rather than its namesake `saved`. */
static bool is_preferred(const struct backup_request *request, const struct backup_store *other,
	const struct backup_store *saved)
{
	if (request->target_id != NULL)
		return choose(request, other).fit >= FIT_KEY && choose(request, saved).fit < FIT_KEY;
	return request->operands > 0 && rank_key(request, other) > rank_key(request, saved);
}

enum backup_match backup_match(const struct backup_request *request, const struct backup_store *saved,
	const struct backup_target **out)
{
	struct choice choice;
	bool has_rival = false;

	if (!backup_is_requested(request, saved))
		return MATCH_SKIPPED;
	choice = choose(request, saved);
	for (size_t i = 0; i < request->backup->count; i++) {
		const struct backup_store *other = &request->backup->store[i];
		struct choice its;

		if (!is_namesake(request, saved, other))
			continue;
		if (is_preferred(request, other, saved))
			return MATCH_SKIPPED;
		its = choose(request, other);
		has_rival |= its.fit >= FIT_KEY && its.target == choice.target;
	}
	*out = choice.target;
	if (choice.fit < FIT_KEY)
		return choice.fit == FIT_NONE ? MATCH_UNSERVED : MATCH_OTHER_STORE;
	if (rank_key(request, saved) == KEY_MISSING && (request->saved_id == NULL || request->target_id == NULL))
		return MATCH_NO_KEY;
	if (choice.count > 1)
		return MATCH_SEVERAL_TARGETS;
	return has_rival ? MATCH_SEVERAL_SAVED : MATCH_FOUND;
}
