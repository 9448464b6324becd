/*
 * takeover.c - see takeover.h.
 */
#include "cmd/mosaik-bootstrap/takeover.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "core/base/memory.h"
#include "client/group/group_client.h"
#include "io/os/directory.h"
#include "program/host/data_key.h"
#include "program/host/participant_data.h"
#include "cmd/mosaik-bootstrap/serve_line.h"
#include "io/keys/key.h"
#include "disk/raftlog/store_directory.h"
#include "disk/raftlog/store_survey.h"

#define POLL_EVERY 1000   /* msec between two searches for the leader */
#define TIMEOUT 5000      /* msec until the next member is tried */

/* ---- adopting the key ---- */

struct takeover_search {
	const struct common *common;
	const char *data;
	struct id owner;                 /* zero: no store was found */
	bool has_several;
};

static void note_owner(void *self, const struct store_line *taken)
{
	struct takeover_search *search = self;
	struct store_line line = *taken;
	struct store_summary summary;
	struct id group;

	if (store_line_group(&line, search->common, &group) && store_survey_summary(search->data, &group, &summary) &&
		!id_is_zero(&summary.peer)) {
		search->has_several |= !id_is_zero(&search->owner) && !id_equal(&search->owner, &summary.peer);
		search->owner = summary.peer;
	}
	store_line_fini(&line);
}

/* A hard link shares the lock on the key, so `serve` cannot run under the same key at the same time. */
static bool link_or_copy(const char *from, const char *to)
{
	struct keypair pair;
	bool is_done = link(from, to) == 0 || (key_load(from, &pair) == OK && key_save(to, &pair) == OK);

	memory_wipe(&pair, sizeof pair);
	return is_done;
}

void takeover_key(const struct common *common, const struct texts *lines, const char *data, const char *key)
{
	struct takeover_search search = {.common = common, .data = data};
	char path[STORE_PATH_MAX];

	if (access(key, F_OK) == 0)
		return;
	for (size_t i = 0; i < lines->count; i++)
		serve_line_read(lines->text[i], note_owner, &search);
	if (search.has_several || !data_key_of_serve(data, &search.owner, path) || !link_or_copy(path, key))
		return;
	(void)directory_sync(data);   /* if a crash loses the link, the next start creates it again */
	warn("the stores in '%s' belong to the key in '%s': this node now uses that key", data, path);
}

/* ---- joining as a new member ---- */

struct takeover {
	struct session *session;
	struct participant_options options;
	struct group_client_options client_options;
	struct id lineage;   /* of the old copy; zero: it has no history */
	struct group_client client;   /* zeroed between searches */
	struct client_status status;
	msec retry_at;
	bool has_warned;
};

bool takeover_must_wait(const struct session *session, const struct participant_options *options)
{
	char path[STORE_PATH_MAX], name[ID_TEXT_SIZE];
	int lock;

	const struct id group = participant_group(session->common, options);
	id_format(&group, name);
	int error = snprintf(path, sizeof path, "%s/%s", options->data, name) < STORE_PATH_MAX
		? store_directory_lock(path, &lock)
		: ENAMETOOLONG;
	if (error == 0)
		store_directory_unlock(lock);
	else if (error == EBUSY)
		(void)participant_tell_trouble(options, STORE_IN_USE);
	return error == EBUSY;
}

struct takeover *takeover_new(struct session *session, const struct participant_options *options)
{
	struct id group = participant_group(session->common, options);
	struct store_summary summary;
	struct takeover *takeover;
	char path[STORE_PATH_MAX];

	if (!store_survey_summary(options->data, &group, &summary) || id_equal(&summary.peer, &session->identity.public_key) ||
		!data_key_of_serve(options->data, &summary.peer, path))
		return NULL;
	takeover = memory_new(sizeof *takeover);
	*takeover = (struct takeover){.session = session,
		.options = *options,
		.client_options = {.target = TARGET_LEADER,
			.query = {options->kind, options->name},
			.key = participant_terms(session->common, options).key,
			.policy = options->policy,
			.wait = TIMEOUT,
			.group = group,
			.status = &takeover->status,
			.history = &takeover->lineage},
		.lineage = summary.lineage};
	warn("%s '%s' belongs to the key in '%s': this node joins as a new member when it finds the store's "
	     "leader. If there is "
	     "no other member, serve the store with -i '%s'",
		options->kind, options->name, path, path);
	return takeover;
}

void takeover_free(struct takeover *takeover)
{
	if (!takeover)
		return;
	group_client_fini(&takeover->client);
	client_status_fini(&takeover->status);
	memory_wipe(takeover, sizeof *takeover);
	memory_free(takeover);
}

bool takeover_on_fact(struct takeover *takeover, const struct node_fact *fact)
{
	struct client_fact event = fact->client_fact;

	if (fact->kind != NODE_CLIENT || fact->client != takeover->client.link)
		return false;
	(void)group_client_on_fact(&takeover->client, runtime_now(takeover->session->runtime), fact->client, &event);
	blob_drop(fact->client_fact.message);
	return true;
}

static bool quarantine(struct takeover *takeover)
{
	const struct participant_options *options = &takeover->options;
	char path[STORE_PATH_MAX];
	int error = store_survey_quarantine(options->data, &takeover->client_options.group, path);

	if (error == 0)
		warn("%s '%s' is fetched from its leader. The old copy is in '%s' and can be removed afterwards", options->kind,
			options->name, path);
	else if (!takeover->has_warned)
		warn("cannot quarantine the old copy of %s '%s': %s; retrying", options->kind, options->name, strerror(error));
	takeover->has_warned = true;
	return error == 0;
}

bool takeover_turn(struct takeover *takeover, msec now)
{
	bool has_history = takeover_had_history(takeover);

	if (!takeover->client.node) {
		if (now < takeover->retry_at)
			return false;
		if (has_history)
			group_client_init_direct(&takeover->client, now, runtime_node(takeover->session->runtime),
				&takeover->client_options);
	} else {
		group_client_tick(&takeover->client, now);
	}
	if (takeover->client.state == MEMBER_DIALLING)
		return false;
	if ((!has_history || takeover->client.state == MEMBER_CONNECTED) && quarantine(takeover))
		return true;
	group_client_fini(&takeover->client);
	takeover->retry_at = now + POLL_EVERY;
	return false;
}

bool takeover_had_history(const struct takeover *takeover)
{
	return !id_is_zero(&takeover->lineage);
}

msec takeover_deadline(const struct takeover *takeover)
{
	return takeover->client.node ? group_client_deadline(&takeover->client) : takeover->retry_at;
}
