/*
 * api_keys.c - see api_keys.h.
 */
#include "program/api/api_keys.h"

#include <stdio.h>

#include "core/base/minmax.h"
#include "core/base/text.h"
#include "stores/values/document.h"

struct logged_keys {
	struct buffer *text;
	size_t omitted;
};

static void put_field(const char *name, enum api_encoding encoding, struct bytes json, struct buffer *out)
{
	buffer_append(out, bytes_of_text(" "));
	buffer_append(out, bytes_of_text(name));
	buffer_append(out, bytes_of_text(encoding == API_IS_BASE64 ? "_b64=" : "="));
	buffer_append(out, bytes_of(json.data, u64_min(json.size, API_KEY_TEXT_MAX)));
	buffer_append(out, bytes_of_text(json.size > API_KEY_TEXT_MAX ? "..." : ""));
}

static void add_key(struct logged_keys *list, enum api_encoding encoding, struct bytes json)
{
	if (list->text->size < API_KEYS_TEXT_MAX)
		put_field("key", encoding, json, list->text);
	else
		list->omitted++;
}

void api_keys_describe(const struct api_request *request, struct buffer *out)
{
	const struct api_value *key = &request->member[API_KEY], *keys = &request->member[API_KEYS];
	const struct api_value *steps = &request->member[API_STEPS], *prefix = &request->member[API_PREFIX];
	struct logged_keys list = {out, 0};
	struct bytes element, json;
	char count[32];

	if (key->name)
		add_key(&list, key->encoding, key->json);
	for (struct bytes rest = keys->json; keys->name && document_element(&rest, &element);)
		add_key(&list, keys->encoding, element);
	for (struct bytes rest = steps->json; steps->name && document_element(&rest, &element);) {
		if (!document_member(element, "op", &json) || !(text_is(json, "\"put\"") || text_is(json, "\"del\"")))
			continue;
		if (document_member(element, "key_b64", &json) && !text_is(json, "null"))
			add_key(&list, API_IS_BASE64, json);
		else if (document_member(element, "key", &json))
			add_key(&list, API_IS_JSON, json);
	}
	snprintf(count, sizeof count, " more_keys=%zu", list.omitted);
	buffer_append(out, bytes_of_text(list.omitted > 0 ? count : ""));
	/* The prefix of a stream is a part of its records. */
	if (prefix->name && request->kind != API_STREAM)
		put_field("prefix", prefix->encoding, prefix->json, out);
}
