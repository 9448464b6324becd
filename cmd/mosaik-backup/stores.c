/*
 * stores.c - see stores.h.
 */
#include "cmd/mosaik-backup/stores.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/memory.h"
#include "core/base/table.h"
#include "program/client/isolation.h"
#include "program/client/view.h"
#include "cmd/mosaik-backup/absent.h"
#include "program/client/placement.h"
#include "program/options/exit.h"
#include "program/options/group_key.h"
#include "program/options/rules.h"
#include "program/values/values.h"
#include "mesh/discovery/pool_note.h"
#include "streams/replica/stream_state.h"

#define SEARCH_INTERVAL 100   /* msec */
#define SURVEY_TIMEOUT 2000   /* msec; a suspended node never responds */

static int compare(const void *first, const void *second)
{
	const struct backup_target *a = first, *b = second;
	int order = strcmp(a->name, b->name);

	if (order == 0)
		order = (int)a->shape.kind - (int)b->shape.kind;
	return order != 0 ? order : memcmp(a->id.byte, b->id.byte, ID_SIZE);
}

bool stores_read_listed(struct bytes listed, struct collection_shape *shape, struct bytes *name)
{
	const struct bytes prefix = bytes_of_text(STREAM_KIND " ");

	if (listed.size <= prefix.size || !bytes_equal(bytes_of(listed.data, prefix.size), prefix))
		return values_read_listed(listed, shape, name) == OK;
	*shape = (struct collection_shape){.kind = BACKUP_STREAM};
	*name = bytes_of(listed.data + prefix.size, listed.size - prefix.size);
	return true;
}

static bool read_store(const char *listed, struct backup_target *store)
{
	struct bytes name;

	if (listed == NULL || !stores_read_listed(bytes_of_text(listed), &store->shape, &name) || name.size == 0 ||
		name.size > BACKUP_NAME_MAX)
		return false;
	memcpy(store->name, name.data, name.size);
	return true;
}

/* With host certificates, each name under which a group is listed is tried. A false name then hides no store. */
static struct listed_stores read_catalog(const struct catalog_client *client)
{
	const struct catalog *catalog = catalog_client_catalog(client);
	struct listed_stores stores = {.has_registry = placement_has_registry(catalog)};
	struct id_table seen = {0};
	size_t capacity = 0;

	CATALOG_EACH (peer, catalog) {
		const struct card *card = &peer->entry->card;

		for (size_t i = 0; i < card->groups.count; i++) {
			const struct id *group = &card->groups.id[i];
			struct backup_target store = {.id = *group};
			struct id key;

			/* The card of a host that has crashed still lists a store that was destroyed since. */
			if (!read_store(card_name(card, group), &store) || pool_note_is_destroyed(catalog, group))
				continue;
			key = node_access(client->node) ? id_derive(group, bytes_of_text(card_name(card, group))) : *group;
			if (id_table_get(&seen, &key))
				continue;
			id_table_put(&seen, &key, &seen);
			stores.store = memory_grow(stores.store, &capacity, stores.count + 1, sizeof store);
			stores.store[stores.count++] = store;
		}
	}
	id_table_fini(&seen);
	if (stores.count > 0)
		qsort(stores.store, stores.count, sizeof *stores.store, compare);
	return stores;
}

static bool is_complete(const struct listed_stores *stores, const struct texts *names)
{
	for (size_t i = 0; i < names->count; i++)
		if (!stores_have(stores, names->text[i]))
			return false;
	return stores->count > 0;
}

/* The cards of the nodes that present tickets. They are judged after the search, whose end would abort a validator. */
struct holders {
	struct card *card;
	size_t count, capacity;
	msec wall;
	struct id_table protected;   /* the stores with a namesake that are reported to require tickets */
};

static void copy_holders(const struct catalog *catalog, msec now, struct holders *out)
{
	out->wall = catalog_wall(catalog, now);
	CATALOG_EACH (peer, catalog) {
		if (peer->entry->card.ticket_count == 0)
			continue;
		out->card = memory_grow(out->card, &out->capacity, out->count + 1, sizeof *out->card);
		card_copy(&out->card[out->count++], &peer->entry->card);
	}
}

static bool are_namesakes(const struct backup_target *a, const struct backup_target *b)
{
	return a != b && a->shape.kind == b->shape.kind && strcmp(a->name, b->name) == 0;
}

static bool may_meet_rules(const struct holders *holders, const struct ticket_policy *policy, const struct id *group)
{
	bool may = false;

	if (!id_table_get(&holders->protected, group))
		return false;
	for (size_t i = 0; i < holders->count && !may; i++) {
		const struct card *card = &holders->card[i];
		struct admission admission = {0};

		if (!id_set_has(&card->groups, group))
			continue;
		ticket_set_assign(&admission.tickets, card->ticket, card->ticket_count);
		may = admission_review(&admission, policy, &card->peer, holders->wall) != ADMISSION_REFUSED;
		admission_fini(&admission);
	}
	return may;
}

static bool is_outranked(const struct listed_stores *stores, const struct backup_target *store, const struct holders *holders,
	const struct ticket_policy *policy)
{
	for (size_t i = 0; i < stores->count; i++) {
		const struct backup_target *other = &stores->store[i];

		if (are_namesakes(other, store) && may_meet_rules(holders, policy, &other->id))
			return !may_meet_rules(holders, policy, &store->id);
	}
	return false;
}

/* Among stores of one kind and name, keeps the protected ones whose replicas meet the rules, if any. Frees the holders. */
static void select_by_rules(struct listed_stores *stores, struct holders *holders, const struct ticket_policy *policy)
{
	for (size_t i = stores->count; i-- > 0;)
		if (is_outranked(stores, &stores->store[i], holders, policy))
			memmove(&stores->store[i], &stores->store[i + 1], (--stores->count - i) * sizeof *stores->store);
	for (size_t i = 0; i < holders->count; i++)
		card_fini(&holders->card[i]);
	memory_free(holders->card);
	id_table_fini(&holders->protected);
}

static bool has_namesake(const struct listed_stores *stores, const struct backup_target *store)
{
	for (size_t i = 0; i < stores->count; i++)
		if (are_namesakes(&stores->store[i], store))
			return true;
	return false;
}

/* Asks the replicas of stores that share their name whether they require tickets. */
static void find_protected(struct catalog_client *client, const struct listed_stores *stores, struct id_table *out)
{
	struct network_view view = view_open(client, REPORT_OF_GROUPS);

	for (size_t i = 0; i < stores->count; i++)
		if (has_namesake(stores, &stores->store[i]))
			survey_want_replicas(view.survey, &stores->store[i].id);
	view_ask(&view, SURVEY_TIMEOUT);
	for (struct survey_cursor at = {.kind = REPORT_GROUP}; survey_next(view.survey, &at);)
		if (overview_is_protected(&at.item.group))
			id_table_put(out, &at.item.group.id, out);
	view_close(&view);
}

struct listed_stores stores_find(const struct backup_settings *settings, const struct texts *names)
{
	struct catalog_client client = {.common = settings->common};
	msec wait = settings->common.has_wait ? settings->common.wait : 0;
	const struct ticket_policy *policy = names->count > 0 ? rule_policy(&settings->common) : NULL;
	struct listed_stores stores = {0};
	struct holders holders = {0};
	char isolation[ISOLATION_TEXT_SIZE];
	int status;

	catalog_client_open(&client);
	while (catalog_client_fetch(&client)) {
		msec now = catalog_client_now(&client);

		if (!client.is_merging)
			catalog_client_merge_all(&client);
		memory_free(stores.store);
		stores = read_catalog(&client);
		if (!catalog_fetch_is_new(&client.fetch, now) &&
			(is_complete(&stores, names) || now - client.session.started_at >= wait))
			break;
		catalog_client_fetch_at(&client, now + SEARCH_INTERVAL);
	}
	stores.is_isolated = client.over == 0 && isolation_check(&client, isolation);
	if (stores.is_isolated)
		warn("the stores of other hosts cannot be found: %s", isolation);
	if (policy && stores.count > 1 && client.over == 0) {
		find_protected(&client, &stores, &holders.protected);
		copy_holders(catalog_client_catalog(&client), catalog_client_now(&client), &holders);
	}
	status = catalog_client_close_or_fail(&client, EXIT_YES);
	if (client.is_refused)
		exit(EXIT_REFUSED);
	if (status != EXIT_YES)
		fail(status, status == EXIT_DEADLINE ? "deadline" : "no-answer", NULL,
			"the search for the stores of network '%s' did not finish", settings->common.network_text);
	select_by_rules(&stores, &holders, policy);
	return stores;
}

bool stores_have(const struct listed_stores *stores, const char *operand)
{
	for (size_t i = 0; i < stores->count; i++)
		if (backup_operand_names(operand, stores->store[i].shape.kind, stores->store[i].name))
			return true;
	return false;
}

/* Prints an error and returns true if the fault names an unserved collection that is not among `stores`. */
static bool report_if_missing(const struct listed_stores *stores, const struct id *peer, struct fault fault)
{
	enum collection_kind kind;
	char id[ID_SHORT_SIZE];

	if (!fault_is_unserved(&fault) || backup_kind_from_name(fault.kind, &kind) != OK)
		return false;
	for (size_t i = 0; i < stores->count; i++)
		if (stores->store[i].shape.kind == kind && bytes_equal(bytes_of_text(stores->store[i].name), fault.name))
			return false;
	id_format_short(peer, id);
	report("not-served", NULL, "a store is not in the backup; node %s reports: %.*s", id, (int)fault.text.size,
		(const char *)fault.text.data);
	return true;
}

/* Adds the stores that the catalog has listed since `stores` was read. A failure cancels the client. */
static void add_new_stores(struct catalog_client *client, struct listed_stores *stores)
{
	const size_t known = stores->count;
	struct listed_stores listed;

	if (!catalog_client_fetch(client))
		return;
	catalog_client_merge_all(client);
	listed = read_catalog(client);
	for (size_t i = 0, capacity = known; i < listed.count; i++) {
		if (known > 0 && bsearch(&listed.store[i], stores->store, known, sizeof *stores->store, compare))
			continue;
		stores->store = memory_grow(stores->store, &capacity, stores->count + 1, sizeof *stores->store);
		stores->store[stores->count++] = listed.store[i];
	}
	if (stores->count > known)
		qsort(stores->store, stores->count, sizeof *stores->store, compare);
	memory_free(listed.store);
}

/* Returns the reports of all daemons and replicas. The caller closes the view. */
static struct network_view ask_servers(struct catalog_client *client, uint64_t parts)
{
	struct network_view view = view_open(client, parts);

	CATALOG_EACH (peer, catalog_client_catalog(client))
		if (known_is_daemon(&peer->entry->card) || peer->entry->card.groups.count > 0)
			(void)survey_want(view.survey, &peer->entry->card.peer);
	view_ask(&view, SURVEY_TIMEOUT);
	return view;
}

int stores_report_unserved(const struct backup_settings *settings, struct listed_stores *stores)
{
	struct catalog_client client = {.common = settings->common};
	struct id_table placed = {0};
	size_t found = 0;
	int status;

	if (stores->is_isolated) {
		report("not-saved", NULL,
			"the backup may lack the stores of other hosts; reconnect this host, or name the stores");
		found++;
	}
	if (stores->has_registry && !absent_read_registry(&settings->common, &placed))
		found++;
	catalog_client_open(&client);
	if (catalog_client_fetch(&client)) {
		struct network_view view = ask_servers(&client, REPORT_OF_NODE | REPORT_OF_KNOWN_STORES | REPORT_OF_ABSENT);

		add_new_stores(&client, stores); /* a store that has just been opened is no longer reported as a fault */
		for (struct survey_cursor at = {.kind = REPORT_TROUBLE}; survey_next(view.survey, &at);)
			found += report_if_missing(stores, &at.from->peer, fault_read(&at.item));
		found += absent_report(catalog_client_catalog(&client), &view, stores, &placed);
		view_close(&view);
	}
	id_table_free_all(&placed);
	status = catalog_client_close(&client, EXIT_YES);
	if (status == EXIT_YES)
		return found > 0 ? EXIT_UNAVAILABLE : EXIT_YES;
	report(status == EXIT_DEADLINE ? "deadline" : "no-answer", NULL,
		"the backup may lack stores, because the search of network '%s' did not finish", settings->common.network_text);
	return status;
}

int stores_mark_rolled_back(const struct backup_settings *settings, struct backup *saved)
{
	struct catalog_client client = {.common = settings->common};
	int status;

	catalog_client_open(&client);
	if (catalog_client_fetch(&client)) {
		struct network_view view = ask_servers(&client, REPORT_OF_ABSENT);

		for (size_t i = 0; i < saved->count; i++) {
			const struct overview_absent *absent = id_table_get(&view.overview.absent, &saved->store[i].id);

			saved->store[i].is_rolled_back = absent && absent->fate == FATE_REPLACED &&
				absent->cause == ABSENCE_ROLLBACK;
		}
		view_close(&view);
	}
	status = catalog_client_close(&client, EXIT_YES);
	if (status != EXIT_YES)
		report(status == EXIT_DEADLINE ? "deadline" : "no-answer", NULL,
			"cannot check whether a store has lost writes, because the search of network '%s' did not finish",
			settings->common.network_text);
	return status;
}

struct id store_key_fingerprint(const struct backup_settings *settings, const char *path)
{
	struct id key, fingerprint = {0};

	if (path != NULL) {
		key = group_key(&settings->common, "", "", path);
		fingerprint = backup_key_fingerprint(&key);
		memory_wipe(&key, sizeof key);
	}
	return fingerprint;
}

struct remote *store_open(const struct backup_settings *settings, const struct backup_target *store, struct store_link *link,
	int *status)
{
	id_format(&store->id, link->id);
	link->wanted.common = &settings->common;
	link->wanted.kind = backup_kind_name(store->shape.kind);
	link->wanted.name = store->name;
	link->wanted.id = link->id;
	link->wanted.was_listed = true;
	return remote_try(&link->wanted, &settings->keys, status);
}

int stores_worse(int a, int b)
{
	return a == EXIT_YES || (a == EXIT_REFUSED && b != EXIT_YES) || b == EXIT_UNAVAILABLE ? b : a;
}
