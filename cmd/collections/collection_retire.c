/*
 * collection_retire.c - declare-dead removes a dead voter from a store, and drop deletes this host's copy of a store.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cmd/client/remove.h"
#include "cmd/collections/collection_command.h"
#include "cmd/member/daemon_directory.h"
#include "cmd/member/participant_data.h"
#include "cmd/options/group_name.h"
#include "store/store_drop.h"

int collection_declare_dead_run(const struct collection_invocation *invocation)
{
	const struct collection_settings *settings = invocation->settings;

	if (invocation->count != 1)
		usage_error("declare-dead needs the host name or id of one voter; 'members' lists them");
	return remove_from_group((struct remote_wanted){.common = &settings->common,
					 .kind = collection_kind_name(invocation->kind),
					 .name = invocation->store,
					 .key_path = settings->key_path,
					 .types = settings->types,
					 .id = settings->id},
		invocation->operand[0]);
}

struct drop_search {
	const struct collection_invocation *invocation;
	struct id group[2]; /* the first matches */
	size_t count;
};

static struct state make_state(void *self)
{
	return collection_new(self);
}

static struct id group_of(const struct collection_invocation *invocation, struct collection_shape shape, bool lan)
{
	return participant_group(&invocation->settings->common,
		&(struct participant_options){.kind = collection_kind_name(invocation->kind),
			.name = invocation->store,
			.key_path = invocation->settings->key_path,
			.state = make_state,
			.self = &shape,
			.lan = lan});
}

/* A directory may hold stores of several networks or keys under one name. The label has neither, but the id depends on both. */
static bool is_wanted(const struct collection_invocation *invocation, const struct id *group, const struct store_label *label)
{
	const struct collection_settings *settings = invocation->settings;
	struct collection_shape shape = collection_shape_of(invocation->kind, NULL,
		strtoull(label->value[STORE_LABEL_CAPACITY], NULL, 10));
	char text[ID_TEXT_SIZE];
	struct id expected;

	id_format(group, text);
	if (settings->types && !group_name_types_match(label->value[STORE_LABEL_TYPES], settings->types))
		return false;
	if (settings->id)
		return strncmp(text, settings->id, strlen(settings->id)) == 0;
	if (label->value[STORE_LABEL_KEY][0] && !settings->key_path)
		return true;
	if (collection_types_from_text(bytes_of_text(label->value[STORE_LABEL_TYPES]), &shape) != OK)
		return false;
	expected = group_of(invocation, shape, label->value[STORE_LABEL_LAN][0]);
	return id_equal(&expected, group);
}

static void on_store(void *self, const struct id *group, const struct store_label *label)
{
	struct drop_search *search = self;

	if (is_wanted(search->invocation, group, label) && search->count < 2)
		search->group[search->count++] = *group;
}

/* Returns 0 or errno. */
static int drop_in(const struct collection_invocation *invocation, const char *directory)
{
	struct drop_search search = {.invocation = invocation};
	struct store_label name = {0};
	char id[2][ID_SHORT_SIZE];
	int error;

	store_label_set(&name, STORE_LABEL_KIND, bytes_of_text(collection_kind_name(invocation->kind)));
	store_label_set(&name, STORE_LABEL_NAME, bytes_of_text(invocation->store));
	error = store_drop_find(directory, &name, on_store, &search);
	if (error != 0)
		return error;
	if (search.count > 1) {
		id_format_short(&search.group[0], id[0]);
		id_format_short(&search.group[1], id[1]);
		fail(EXIT_USAGE, "ambiguous", NULL,
			"'%s' has several stores named '%s', such as %s and %s: choose one with --id", directory,
			invocation->store, id[0], id[1]);
	}
	if (search.count == 1)
		return store_drop(directory, &search.group[0]);
	/* A store of an earlier version has no label. With a key, the id does not depend on the name. */
	search.group[0] = group_of(invocation, collection_wanted(invocation), invocation->settings->lan);
	return invocation->settings->id || invocation->settings->key_path ? ENOENT : store_drop(directory, &search.group[0]);
}

int collection_drop_run(const struct collection_invocation *invocation)
{
	const char *kind = collection_kind_name(invocation->kind);
	char directory[STATE_PATH_SIZE], below[STATE_PATH_SIZE + sizeof "/stores"];
	int error;

	daemon_directory_find(&invocation->settings->common, invocation->settings->data, directory);
	snprintf(below, sizeof below, "%s/stores", directory);
	error = drop_in(invocation, directory);
	if (error == ENOENT)
		error = drop_in(invocation, below);
	if (error == ENOENT)
		fail(EXIT_CONFIG, "no-data", NULL, "there is no data of %s '%s' of this network in '%s'", kind,
			invocation->store, directory);
	if (error == EBUSY)
		fail(EXIT_TEMPORARY, "in-use", NULL,
			"%s '%s' is being served: clear it, remove its serve line and reload the daemon. Nothing was changed",
			kind, invocation->store);
	if (error != 0)
		fail(EXIT_IO, "storage", NULL, "cannot delete %s '%s' in '%s': %s", kind, invocation->store, directory,
			strerror(error));
	return EXIT_YES;
}
