/*
 * issuer_keys.c - see issuer_keys.h. The files are small, so their content is compared, which no timestamp can hide.
 */
#include "io/runtime/issuer_keys.h"

#include <stdio.h>

#include "core/base/memory.h"
#include "io/keys/key.h"
#include "io/keys/key_list.h"

#define FILE_MAX (64u << 10)

static_assert(KEY_LIST_MAX <= TICKET_KEYS_MAX, "a rule holds every key of a file");

struct issuer_file {
	struct ticket_rule *rule;
	char *path;
	struct id seen;    /* hash of the content at the last refresh; zero: it could not be read */
	struct id handled; /* hash of the content that was last applied or reported */
	struct issuer_file *next;
};

static struct issuer_file *files;

static void release(void *self)
{
	struct issuer_file **place = &files, *file = self;

	while (*place != file)
		place = &(*place)->next;
	*place = file->next;
	memory_free(file->path);
	memory_free(file);
}

void issuer_keys_assign(struct jwt_rule *jwt, const struct public_key *key)
{
	static const enum jwt_algorithm algorithms[] = {
		[PUBLIC_KEY_ED25519] = JWT_EDDSA,
		[PUBLIC_KEY_P256] = JWT_ES256,
		[PUBLIC_KEY_RSA] = JWT_RS256,
	};

	jwt->algorithm = algorithms[key->kind];
	jwt->key = key->ed25519;
	jwt->point = key->p256;
	jwt->rsa = key->rsa;
}

static enum error apply(struct ticket_rule *rule, struct bytes text, size_t *line)
{
	struct jwt_rule key[KEY_LIST_MAX] = {0};
	struct key_list list;
	enum error error = key_list_parse(text, &list, line);

	if (error != OK)
		return error;
	for (size_t i = 0; i < list.count; i++)
		issuer_keys_assign(&key[i], &list.key[i]);
	ticket_rule_set_keys(rule, key, list.count);
	return OK;
}

enum error issuer_keys_open(struct ticket_rule *rule, const char *path, size_t *line)
{
	struct buffer text = {0};
	enum error error = key_read_file(path, false, FILE_MAX, &text);

	*line = 0;
	if (error == ERROR_FULL)
		error = ERROR_FRAME_TOO_LARGE;
	if (error == OK)
		error = apply(rule, buffer_bytes(&text), line);
	if (error == OK) {
		struct issuer_file *file = memory_new(sizeof *file);
		struct id hash = id_hash(buffer_bytes(&text));

		*file = (struct issuer_file){rule, memory_copy_text(path), hash, hash, files};
		files = file;
		ticket_rule_on_free(rule, release, file);
	}
	buffer_fini(&text);
	return error;
}

bool issuer_keys_any(void)
{
	return files != NULL;
}

static bool handle(const struct issuer_file *file, msec now, struct bytes text, const struct log *log)
{
	size_t line = 0;

	if (id_is_zero(&file->seen)) {
		log_event(log, LOG_WARN, now, "ticket", "unreadable keys=\"%s\" kept=\"the previous keys\"", file->path);
		return false;
	}
	if (apply(file->rule, text, &line) != OK) {
		log_event(log, LOG_WARN, now, "ticket", "unusable keys=\"%s\" line=%zu kept=\"the previous keys\"", file->path,
			line);
		return false;
	}
	log_event(log, LOG_INFO, now, "ticket", "read keys=\"%s\"", file->path);
	return true;
}

static void set_fault(struct node *node, const struct issuer_file *file, bool is_usable)
{
	char about[ENTRY_NAME_MAX], text[2 * ENTRY_NAME_MAX];

	snprintf(about, sizeof about, "keys %s", file->path);
	snprintf(text, sizeof text, "key list '%.200s' is invalid or unreadable, so the previous keys stay in force",
		file->path);
	node_set_trouble(node, about, is_usable ? NULL : text);
}

static bool refresh(struct issuer_file *file, struct node *node, msec now, const struct log *log)
{
	struct buffer text = {0};
	struct id hash = {{0}};
	bool has_changed = false;

	if (key_read_file(file->path, false, FILE_MAX, &text) == OK)
		hash = id_hash(buffer_bytes(&text));
	if (id_equal(&hash, &file->seen) && !id_equal(&hash, &file->handled)) {
		file->handled = hash;
		has_changed = handle(file, now, buffer_bytes(&text), log);
		set_fault(node, file, has_changed);
	}
	file->seen = hash;
	buffer_fini(&text);
	return has_changed;
}

bool issuer_keys_refresh(struct node *node, msec now, const struct log *log)
{
	bool has_changed = false;

	for (struct issuer_file *file = files; file; file = file->next)
		has_changed |= refresh(file, node, now, log);
	return has_changed;
}
