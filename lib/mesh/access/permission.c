/*
 * permission.c - parses and matches permissions.
 */
#include "mesh/access/permission.h"

#include "core/base/id.h"
#include "core/base/text.h"

#include <stdio.h>
#include <string.h>

struct permission {
	enum access_verb verb;
	struct bytes kind, name;   /* the name has no final `*` */
	bool is_prefix;
};

static const char *const verbs[] = {[ACCESS_READ] = "read",
	[ACCESS_WRITE] = "write",
	[ACCESS_WORK] = "work",
	[ACCESS_SERVE] = "serve",
	[ACCESS_PEEK] = "peek"};
static const char *const kinds[] = {"*", "stream", "group", "locks", "pool", "map", "vec", "set", "cell", "once", "pqueue"};

static bool find_word(struct bytes text, const char *const *words, size_t count, size_t *index)
{
	for (*index = 0; *index < count; (*index)++)
		if (text_is(text, words[*index]))
			return true;
	return false;
}

/* Moves what precedes the first separator from `rest` to `head`. */
static bool split(struct bytes *rest, uint8_t separator, struct bytes *head)
{
	for (size_t i = 0; i < rest->size; i++) {
		if (rest->data[i] != separator)
			continue;
		*head = bytes_of(rest->data, i);
		*rest = bytes_of(rest->data + i + 1, rest->size - i - 1);
		return true;
	}
	return false;
}

/* Whether a comma or a space in the name is followed by VERB: */
static bool has_second_permission(struct bytes name)
{
	for (size_t i = 0; i < name.size; i++) {
		struct bytes rest = bytes_of(name.data + i + 1, name.size - i - 1), word;
		size_t index;

		if ((name.data[i] == ',' || name.data[i] == ' ') && split(&rest, ':', &word) &&
			find_word(word, verbs, sizeof verbs / sizeof verbs[0], &index))
			return true;
	}
	return false;
}

static const char *parse_name(struct bytes name, struct permission *out)
{
	if (name.size == 0)
		return "the name is missing; * stands for every name";
	if (has_second_permission(name))
		return "this is a list; give each permission separately";
	out->is_prefix = name.data[name.size - 1] == '*';
	out->name = bytes_of(name.data, name.size - out->is_prefix);
	for (size_t i = 0; i < out->name.size; i++)
		if (name.data[i] == '*')
			return "* may only end the name";
	if (text_is(out->kind, "locks") && !text_is(name, "all") && !text_is(name, "*"))
		return "all locks share one name, locks/all";
	if (text_is(out->kind, "pool") && !text_is(name, "all") && !text_is(name, "*"))
		return "the registry of the pool has the name pool/all";
	return NULL;
}

static const char *parse(struct bytes text, struct permission *out)
{
	struct bytes verb;
	size_t index;

	if (!split(&text, ':', &verb) || !split(&text, '/', &out->kind))
		return "a permission is VERB:KIND/NAME, such as read:map/conf, or all";
	if (!find_word(verb, verbs, sizeof verbs / sizeof verbs[0], &index))
		return "the verb is peek, read, write, work or serve";
	out->verb = (enum access_verb)index;
	if (!find_word(out->kind, kinds, sizeof kinds / sizeof kinds[0], &index))
		return "the kind is stream, map, vec, set, cell, once, pqueue, group, locks, pool or *";
	bool is_stream = text_is(out->kind, "stream");
	if (out->verb == ACCESS_WORK && !is_stream && !text_is(out->kind, "*"))
		return "work applies only to streams; a queue's worker needs write";
	if (out->verb == ACCESS_PEEK && !is_stream && !text_is(out->kind, "*"))
		return "peek applies only to streams; a query needs read";
	return parse_name(text, out);
}

static const char *problem_of_syntax(struct bytes text)
{
	struct permission permission;

	if (text.size > PERMISSION_MAX)
		return "a permission has at most 255 bytes";
	if (!text_is_printable(text))
		return "a permission is UTF-8 text without control characters";
	return text_is(text, "all") ? NULL : parse(text, &permission);
}

const char *permission_problem(struct bytes text)
{
	return text_ends_with(text, ",") ? "a permission does not end in a comma" : problem_of_syntax(text);
}

bool permission_is_known(struct bytes text)
{
	return problem_of_syntax(text) == NULL;
}

static bool verb_includes(enum access_verb held, enum access_verb wanted, bool is_stream)
{
	if (held == wanted)
		return true;
	if (is_stream)
		return (held == ACCESS_WORK || held == ACCESS_READ) && (wanted == ACCESS_READ || wanted == ACCESS_PEEK);
	return (held == ACCESS_SERVE && wanted != ACCESS_WORK) || (held == ACCESS_WRITE && wanted == ACCESS_READ);
}

/* A stream's name and its id denote the same stream. The name of a store or group is always text. */
static bool is_id(struct bytes name, bool is_stream, struct id *out)
{
	if (is_stream && name.size == ID_TEXT_SIZE - 1 && bytes_get_hex(name, out->byte))
		return true;
	*out = id_hash(name);
	return false;
}

static bool name_matches(const struct permission *permission, const char *name, bool is_stream)
{
	struct bytes text = bytes_of_text(name), pattern = permission->name;
	struct id wanted, held;
	bool is_given_as_id = is_id(text, is_stream, &wanted);

	if (!permission->is_prefix) {
		(void)is_id(pattern, is_stream, &held);
		return id_equal(&wanted, &held);
	}
	return pattern.size == 0 ||
		(!is_given_as_id && text.size >= pattern.size && bytes_equal(bytes_of(text.data, pattern.size), pattern));
}

bool permission_grants(struct bytes text, enum access_verb verb, const struct access_target *target)
{
	bool is_stream = strcmp(target->kind, "stream") == 0;
	struct permission permission;

	if (text_is(text, "all"))
		return true;
	return parse(text, &permission) == NULL && (text_is(permission.kind, "*") || text_is(permission.kind, target->kind)) &&
		verb_includes(permission.verb, verb, is_stream) && name_matches(&permission, target->name, is_stream);
}

bool permission_allows_serving(struct bytes text)
{
	const struct bytes verb = bytes_of_text("serve:");

	return bytes_equal(text, bytes_of_text("all")) ||
		(text.size > verb.size && bytes_equal(bytes_of(text.data, verb.size), verb));
}

void permission_format(enum access_verb verb, const struct access_target *target, char out[PERMISSION_TEXT_SIZE])
{
	(void)snprintf(out, PERMISSION_TEXT_SIZE, "%s:%s/%s", verbs[verb], target->kind, target->name);
}
