/*
 * lock_server_list.c - see lock_server_list.h.
 */
#include "program/locks/lock_server_list.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "core/base/memory.h"
#include "io/os/file.h"
#include "program/client/leader_link.h"
#include "program/locks/lock_service.h"
#include "program/locks/lock_notes.h"
#include "program/options/discover.h"
#include "program/options/group_key.h"
#include "program/options/host_service.h"
#include "program/session/refusal.h"
#include "node/node_refusal.h"
#include "io/os/host.h"

#define FILE_NAME "keepers"
#define PATH_SIZE (LOCAL_PATH_SIZE + 16)
#define INTRODUCTION 1500        /* msec */
#define OWN_ADDRESSES_MAX 64

/* ---- remembered servers ---- */

static void add(struct texts *texts, const char *text)
{
	texts->text = memory_resize(texts->text, (texts->count + 1) * sizeof *texts->text);
	texts->text[texts->count++] = memory_copy_text(text);
}

void lock_server_list_free(struct texts *found)
{
	for (size_t i = 0; i < found->count; i++)
		memory_free(found->text[i]);
	memory_free(found->text);
	*found = (struct texts){.count = 0};
}

static void path_of(const struct common *common, char out[PATH_SIZE])
{
	char directory[LOCAL_PATH_SIZE];

	local_path(&common->network, directory);
	snprintf(out, PATH_SIZE, "%s/" FILE_NAME, directory);
}

void lock_server_list_source(const struct common *common, char out[LOCK_SERVERS_SOURCE_SIZE])
{
	char path[PATH_SIZE];

	path_of(common, path);
	snprintf(out, LOCK_SERVERS_SOURCE_SIZE, "%s (if permanently gone, use --forget-keepers)", path);
}

void lock_server_list_forget(const struct common *common)
{
	char path[PATH_SIZE];

	path_of(common, path);
	if (unlink(path) != 0 && errno != ENOENT)
		warn("cannot remove '%s': %s", path, strerror(errno));
}

void lock_server_list_read(const struct common *common, struct texts *out)
{
	char path[PATH_SIZE], line[LOCAL_TOKEN_SIZE + 256];
	FILE *file;

	path_of(common, path);
	file = fopen(path, "re");
	while (file && fgets(line, sizeof line, file)) {
		line[strcspn(line, "\n")] = '\0';
		if (line[0] != '\0')
			add(out, line);
	}
	if (file)
		fclose(file);
}

static bool is_permanent(const char *token, const struct client_status *status)
{
	struct dial dial;

	if (local_parse_token(token, &dial) != OK)
		return false;
	for (size_t i = 0; i < status->member_count; i++)
		if (id_equal(&status->member[i].member.peer, &dial.peer))
			return status->member[i].preference == PREFER_NORMAL;
	return false;
}

/* Replaces the file atomically, because other processes may read or write it at any time. */
static void write_remembered(const struct common *common, const struct texts *servers)
{
	int directory = common->no_local ? -1 : local_folder(&common->network);
	char own[sizeof FILE_NAME + 16];
	struct file_replacement file = {.name = FILE_NAME, .temporary = own, .mode = 0600};
	struct buffer lines = {0};

	if (directory < 0)
		return;
	snprintf(own, sizeof own, "." FILE_NAME ".%ld", (long)getpid());
	for (size_t i = 0; i < servers->count; i++) {
		buffer_append(&lines, bytes_of_text(servers->text[i]));
		buffer_append(&lines, bytes_of_text("\n"));
	}
	file.content = buffer_bytes(&lines);
	(void)file_replace_at(directory, &file);
	buffer_fini(&lines);
	close(directory);
}

void lock_server_list_remember(const struct common *common, const struct client_status *status)
{
	struct texts servers = {.count = 0};

	for (size_t i = 0; i < common->peers.count; i++)
		if (!status || is_permanent(common->peers.text[i], status))
			add(&servers, common->peers.text[i]);
	if (servers.count > 0)
		write_remembered(common, &servers);
	lock_server_list_free(&servers);
}

/* ---- the catalog ---- */

static size_t own_addresses(struct address out[OWN_ADDRESSES_MAX])
{
	struct address any;

	return host_parse_bind("*:0", &any) == OK ? host_addresses(&any, out, OWN_ADDRESSES_MAX) : 0;
}

static bool is_ours(const struct address *address, const struct address *own, size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (memcmp(own[i].ip, address->ip, sizeof address->ip) == 0)
			return true;
	return address_is_loopback(address);
}

/* The loopback addresses of another host would lead to our own daemon. */
static void add_listed(const struct catalog *catalog, bool are_visitors, struct texts *out)
{
	char token[LOCAL_TOKEN_SIZE];
	struct address own[OWN_ADDRESSES_MAX];
	size_t owned = own_addresses(own);

	CATALOG_EACH (peer, catalog) {
		const struct card *card = &peer->entry->card;
		struct dial dial = {.peer = card->peer};

		if (!lock_notes_is_server(card) || lock_notes_is_visitor(card) != are_visitors)
			continue;
		for (size_t i = 0; i < card->address_count; i++)
			if (!address_is_loopback(&card->address[i]) || is_ours(&card->address[0], own, owned))
				dial_add(&dial, &card->address[i]);
		local_format_token(&dial, token);
		add(out, token);
	}
}

void lock_server_list_add_listed(const struct catalog *catalog, struct texts *out)
{
	add_listed(catalog, false, out);
	if (out->count == 0)
		add_listed(catalog, true, out);
}

bool lock_server_list_renew(const struct common *common, const struct client_status *status, const struct catalog *catalog)
{
	struct common renewed = *common;
	bool has_permanent = false;

	for (size_t i = 0; i < status->member_count; i++)
		if (status->member[i].voter && !catalog_find(catalog, &status->member[i].member.peer))
			return false;
	renewed.peers = (struct texts){.count = 0};
	add_listed(catalog, false, &renewed.peers);
	for (size_t i = 0; i < renewed.peers.count; i++)
		has_permanent |= is_permanent(renewed.peers.text[i], status);
	lock_server_list_remember(&renewed, status);
	lock_server_list_free(&renewed.peers);
	return has_permanent;
}

/* A peer without serve:locks/all cannot be in the lock group, so it must not count. Returns how many were removed. */
static size_t remove_barred(struct catalog_client *guest, struct texts *servers)
{
	struct id key = group_key(&guest->common, LOCK_GROUP_KIND, LOCK_GROUP_NAME, NULL);
	struct leader_link link = {.group = lock_service_group(&guest->common),
		.key = &key,
		.key_count = 1,
		.target = LOCK_TARGET};
	struct leader_search search = {.client = guest};
	size_t kept = 0, count = servers->count;
	struct dial dial;

	for (size_t i = 0; i < count; i++) {
		if (node_access(guest->node) && local_parse_token(servers->text[i], &dial) == OK &&
			leader_link_is_barred(&search, &link, &dial.peer))
			memory_free(servers->text[i]);
		else
			servers->text[kept++] = servers->text[i];
	}
	servers->count = kept;
	id_table_fini(&search.silent);
	memory_wipe(&key, sizeof key);
	return count - kept;
}

/* Returns why a node of this host, or its service, may not see the lock servers. A refusal takes precedence. OK: all do. */
static enum error find_cut_off(const struct common *common, const struct catalog *catalog)
{
	struct dial *local = memory_new((catalog->live + 2) * sizeof *local);
	size_t count = common->no_local ? 0 : local_find(&common->network, NULL, local, catalog->live + 1);
	char token[LOCAL_TOKEN_SIZE];
	enum error found = OK;

	if (!common->no_local && host_service_token(&common->network, token) && local_parse_token(token, &local[count]) == OK)
		count++;
	for (size_t i = 0; i < count && !error_refuses_us(found); i++) {
		enum error reason = node_cut_off_reason(catalog, &local[i].peer);

		found = reason != OK ? reason : found;
	}
	memory_free(local);
	return found;
}

/* A lock server that is refused does not bootstrap, so it is useless unless it already has a history. */
static bool has_useful_server(const struct catalog *catalog)
{
	CATALOG_EACH (peer, catalog) {
		const struct card *card = &peer->entry->card;
		bool has_history = lock_notes_is_elsewhere(card, &(struct id){{0}});

		if (lock_notes_is_server(card) && (has_history || !error_refuses_us(node_cut_off_reason(catalog, &card->peer))))
			return true;
	}
	return false;
}

static enum lock_servers_found read_catalog(const struct common *common, struct catalog_client *guest, struct texts *out)
{
	const struct catalog *catalog = catalog_client_catalog(guest);
	enum error cut_off = find_cut_off(common, catalog);
	size_t barred;

	add_listed(catalog, false, out);
	barred = remove_barred(guest, out);
	if (out->count == 0) {
		add_listed(catalog, true, out);
		barred += remove_barred(guest, out);
	}
	if (out->count > 0 && (!error_refuses_us(cut_off) || has_useful_server(catalog)))
		return LOCK_SERVERS_LISTED;
	if (barred > 0)
		refusal_report_barred(ERROR_NO_PERMISSION, &LOCK_TARGET);
	else if (error_refuses_us(cut_off))
		report(error_name(cut_off), NULL, "a node of this host cannot see the lock servers: its peer %s",
			error_text(cut_off));
	guest->is_refused |= barred > 0 || error_refuses_us(cut_off);
	return cut_off != OK ? LOCK_SERVERS_UNREACHABLE : LOCK_SERVERS_NONE;
}

/* The host's daemon answers first. It may be cut off from peers that this command can reach. */
static bool fetch_whole(struct catalog_client *guest)
{
	if (!catalog_client_fetch(guest))
		return false;
	if (options_contacts(&guest->common).count > 1)
		catalog_client_merge_all(guest);
	return true;
}

/* Queries the nodes of this host, its service, and the nodes that --discover finds. */
static enum lock_servers_found query_catalog(const struct common *common, struct texts *out)
{
	struct catalog_client guest = {.common = *common, .is_silent = true};
	char token[LOCAL_TOKEN_SIZE];
	struct dial dial;
	bool has_service = !common->no_local && host_service_token(&common->network, token);
	bool has_nodes = !common->no_local && local_find(&common->network, NULL, &dial, 1) > 0;
	enum lock_servers_found found = LOCK_SERVERS_NONE;

	if (!has_service && !has_nodes && common->ways == 0 && options_contacts(common).count == 0)
		return LOCK_SERVERS_NONE;
	catalog_client_open(&guest);
	/* A DHT record outlives its node, but an mDNS answer does not. */
	if (fetch_whole(&guest))
		found = read_catalog(common, &guest, out);
	else if (has_service || guest.over == EXIT_DEADLINE || (common->ways == DISCOVER_MDNS && !guest.found_no_peer))
		found = LOCK_SERVERS_UNREACHABLE;
	(void)catalog_client_close(&guest, EXIT_YES);
	if (guest.is_refused)
		catalog_client_fail(&guest, EXIT_REFUSED);
	if (found != LOCK_SERVERS_LISTED && has_nodes && local_leader(&common->network, LOCAL_LOCKS, &dial))
		return LOCK_SERVERS_UNREACHABLE;
	return found;
}

enum lock_servers_found lock_server_list_find(struct common *common, struct texts *found)
{
	enum lock_servers_found outcome = LOCK_SERVERS_NAMED;

	*found = (struct texts){.count = 0};
	if (common->peers.count > 0)
		return LOCK_SERVERS_NAMED;
	if (!common->no_local)
		lock_server_list_read(common, found);
	if (found->count == 0)
		outcome = query_catalog(common, found);
	common->peers = *found;
	return outcome;
}

/* ---- introducing servers to each other ---- */

struct introduction {
	struct session session;
	int *signalled;
};

static void turn(void *self, msec now)
{
	struct introduction *introduction = self;
	struct node_fact fact;

	while (node_next_fact(runtime_node(introduction->session.runtime), &fact))
		continue;
	if (session_is_late(&introduction->session, now))
		session_leave(&introduction->session, EXIT_YES);
}

static msec deadline(void *self)
{
	const struct introduction *introduction = self;

	return session_deadline(&introduction->session);
}

static void on_signal(void *self, int number)
{
	struct introduction *introduction = self;

	if (number == SIGUSR1)
		return;
	*introduction->signalled = number;
	session_leave(&introduction->session, EXIT_YES);
}

void lock_server_list_introduce(const struct common *common, msec timeout, int *signalled)
{
	static const struct program program = {turn, deadline, on_signal};
	struct introduction introduction = {.signalled = signalled};
	struct common ours = *common;

	ours.timeout = msec_min(timeout, INTRODUCTION);
	ours.stats = MSEC_NEVER;
	if (lock_service_has_port(common))
		ours.bind_text = NULL; /* the port is already in use by us */
	ours.ways = 0; /* only the named servers are introduced */
	ours.identity_path = NULL; /* the lock client is still using that key */
	ours.secret_strength = SECRET_RANDOM; /* do not repeat the warning about a weak network secret */
	session_open(&introduction.session,
		&(struct session_options){.common = &ours, .program = &program, .self = &introduction, .is_daemon = true});
	(void)session_run(&introduction.session);
}
