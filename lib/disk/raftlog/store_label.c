/*
 * store_label.c - see store_label.h.
 */
#include "disk/raftlog/store_label.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "core/base/check.h"
#include "core/base/text.h"
#include "io/keys/key.h"
#include "io/os/file.h"

#define FILE_MAX 4096   /* bytes */

const char *store_label_word(enum store_label_field field)
{
	static const char *const words[STORE_LABEL_FIELDS] = {"kind", "name", "types", "capacity", "lan", "sm-id", "key",
		"require-ticket", "generation"};

	ASSERT(field < STORE_LABEL_FIELDS);
	return words[field];
}

void store_label_set(struct store_label *label, enum store_label_field field, struct bytes value)
{
	char *out = label->value[field];

	memset(out, 0, STORE_LABEL_VALUE_SIZE);
	for (size_t i = 0; i < value.size && i < STORE_LABEL_VALUE_SIZE - 1; i++)
		out[i] = (char)(value.data[i] < 0x20 || value.data[i] == 0x7f ? '?' : value.data[i]);
}

uint64_t store_label_generation(const struct store_label *label)
{
	uint64_t generation = 0;

	(void)text_number(bytes_of_text(label->value[STORE_LABEL_GENERATION]), UINT64_MAX, &generation);
	return generation;
}

bool store_label_same_name(const struct store_label *a, const struct store_label *b)
{
	return strcmp(a->value[STORE_LABEL_KIND], b->value[STORE_LABEL_KIND]) == 0 &&
		strcmp(a->value[STORE_LABEL_NAME], b->value[STORE_LABEL_NAME]) == 0;
}

void store_label_encode(const struct store_label *label, struct buffer *out)
{
	for (enum store_label_field field = 0; field < STORE_LABEL_FIELDS; field++) {
		if (label->value[field][0] == '\0')
			continue;
		buffer_append(out, bytes_of_text(store_label_word(field)));
		buffer_append(out, bytes_of_text(" "));
		buffer_append(out, bytes_of_text(label->value[field]));
		buffer_append(out, bytes_of_text("\n"));
	}
}

static void decode_line(struct bytes line, struct store_label *out)
{
	line.size -= text_ends_with(line, "\r");
	struct bytes word = text_take(&line, " ");
	for (enum store_label_field field = 0; field < STORE_LABEL_FIELDS; field++)
		if (text_is(word, store_label_word(field)))
			store_label_set(out, field, line);
}

bool store_label_decode(struct bytes text, struct store_label *out)
{
	*out = (struct store_label){0};
	while (text.size > 0)
		decode_line(text_take(&text, "\n"), out);
	return out->value[STORE_LABEL_KIND][0] != '\0' && out->value[STORE_LABEL_NAME][0] != '\0';
}

bool store_label_read(const char *path, struct store_label *out)
{
	struct buffer text = {0};
	char name[PATH_MAX];
	bool is_valid = snprintf(name, sizeof name, "%s/" STORE_LABEL_FILE, path) < (int)sizeof name &&
		key_read_file(name, false, FILE_MAX, &text) == OK && store_label_decode(buffer_bytes(&text), out);

	buffer_fini(&text);
	return is_valid;
}

int store_label_write(const char *path, const struct store_label *label)
{
	struct file_replacement file = {.name = STORE_LABEL_FILE,
		.temporary = STORE_LABEL_FILE ".new",
		.mode = 0600,
		.is_synced = true};
	struct store_label present;
	struct buffer text = {0};
	int error;

	if (store_label_read(path, &present) && memcmp(&present, label, sizeof present) == 0)
		return 0;
	store_label_encode(label, &text);
	file.content = buffer_bytes(&text);
	error = file_replace(path, &file);
	buffer_fini(&text);
	return error;
}
