/*
 * overview_placed.c - judges placed stores with the help of the registry, and advises the commands that apply to them.
 *
 * The catalog, the reports and the records are read one after the other. So a store that is being created or destroyed looks
 * like one that has failed, and only its record tells them apart.
 */
#include "client/survey/overview_internal.h"

#include <stdio.h>
#include <string.h>

#include "core/base/memory.h"
#include "core/wire/advice.h"
#include "core/wire/placed_id.h"
#include "stores/pool/pool_lookup.h"

#define FOUNDING_WITHIN 30000 /* msec; then the daemons report a fault too */
#define JOINED_WITHIN 5000 /* msec after the first election, for the other founders */
#define ADVICE_TEXT_SIZE (4 * ADVICE_SIZE)

void overview_add_record(struct overview *overview, const struct id *group, const struct pool_record *record)
{
	struct overview_store *store = id_table_get(&overview->stores, group);

	if (id_table_get(&overview->records, group))
		return;
	struct pool_record *copy = memory_copy(record, sizeof *record);

	id_table_put(&overview->records, group, copy);
	if (store) {
		store->record = copy;
		store->generation = record->generation;
	}
}

/* The id of a store that was not adopted begins with its generation. */
uint64_t overview_unrecorded_generation(const struct overview_store *store)
{
	if (store->record)
		return 0;
	return store->listed_replicas == 0 ? placed_id_generation(&store->id) : store->generation;
}

/* ---- creation and destruction ---- */

static bool is_up(const struct overview *overview, const struct pool_host *host)
{
	const struct overview_node *node = id_table_get(&overview->nodes, &host->peer);

	return node && node->answer != SURVEY_SILENT;
}

/* The limit applies in both directions, so a wrong clock cannot hide an outage for long. */
static bool is_being_created(const struct overview *overview, const struct pool_record *record)
{
	msec limit = record->phase == POOL_FOUNDING ? FOUNDING_WITHIN : JOINED_WITHIN;

	for (size_t i = 0; i < record->hosts; i++)
		if (!is_up(overview, &record->host[i]))
			return false;
	return record->changed_at > overview->began_at - limit && record->changed_at < overview->began_at + FOUNDING_WITHIN;
}

/* The replicas report at different moments, so one may know nothing of an election that another has seen. */
static bool is_settled(const struct overview_store *store)
{
	TABLE_EACH (const struct overview_replica, replica, &store->replicas)
		if (replica->has_report && !replica->report.status.online)
			return false;
	return store->source && store->status.health.level == HEALTH_GOOD;
}

bool overview_is_in_transition(const struct overview *overview, const struct overview_store *store)
{
	if (store->is_buried || (store->record && store->record->phase == POOL_DESTROYING))
		return true;
	return store->record && !store->record->is_adopted && !store->is_split && !is_settled(store) &&
		is_being_created(overview, store->record);
}

static void note_transitions(struct overview *overview)
{
	static const struct problem_kind transition = {"changing", OVERVIEW_HEALTHY, "'mosaik catalog stores' lists them"};
	size_t count = 0;

	TABLE_EACH (const struct overview_store, store, &overview->stores)
		count += overview_is_in_transition(overview, store);
	if (count > 0)
		overview_add_problem(overview, &transition, "the pool is creating or destroying %zu store%s", count,
			count == 1 ? "" : "s");
}

/* ---- stores without data ---- */

static void append(struct buffer *out, const char *text)
{
	buffer_append(out, bytes_of_text(text));
}

static bool is_registry_down(const struct overview *overview)
{
	TABLE_EACH (const struct overview_store, store, &overview->stores)
		if (bytes_equal(overview_store_name(store).kind, bytes_of_text(REGISTRY_KIND)) && store->source &&
			store->status.health.level == HEALTH_DOWN)
			return true;
	return false;
}

/* A destruction waits for the hosts that are down, until they are removed. */
static void advise_replacement(const struct overview *overview, const struct pool_record *record, struct buffer *out)
{
	const char *kind = record->spec.kind, *name = record->spec.name;

	append(out, record->phase == POOL_FOUNDING ? "; if that does not help, " : "; if its data is lost for good, ");
	append(out, is_registry_down(overview) ? "first restore the quorum of the pool registry, and then run " : "run ");
	for (size_t i = 0; i < record->hosts; i++) {
		if (record->host[i].state == POOL_HOST_REMOVED || is_up(overview, &record->host[i]))
			continue;
		append(out, ADVICE("mosaik node remove %s", record->host[i].name));
		append(out, ", ");
	}
	append(out, ADVICE("mosaik %s destroy %s --force", kind, name));
	append(out, ", and then ");
	append(out, ADVICE("mosaik %s create %s", kind, name));
	append(out, " with its options");
	if (record->phase != POOL_FOUNDING) {
		append(out, " or ");
		append(out, ADVICE("mosaik backup restore FILE %s --create", name));
	}
}

static void add_outage(struct overview *overview, const struct pool_record *record, const char *word, const char *state)
{
	char hosts[POOL_HOSTS_TEXT_SIZE], text[OVERVIEW_TEXT_SIZE];
	struct buffer advice = {0};

	for (size_t i = 0; i < record->hosts; i++) {
		if (is_up(overview, &record->host[i]))
			continue;
		append(&advice, advice.size > 0 ? ", " : "start ");
		append(&advice, record->host[i].name);
	}
	if (advice.size == 0)
		append(&advice,
			"check the logs and data directories of those hosts, and run 'mosaik node resume' on a drained one");
	advise_replacement(overview, record, &advice);
	buffer_append(&advice, bytes_of("", 1));
	snprintf(text, sizeof text, "%s '%s' %s on %s", record->spec.kind, record->spec.name, state,
		pool_lookup_hosts(record, hosts));
	overview_add_finding(overview, &(struct problem_kind){word, OVERVIEW_UNAVAILABLE, (const char *)advice.data}, text);
	buffer_fini(&advice);
}

void overview_judge_empty(struct overview *overview, const struct overview_store *store)
{
	add_outage(overview, store->record, "no-quorum",
		store->record->phase == POOL_FOUNDING ? "has no voters yet: it is still being created"
						      : "has no voters: no running replica has its data");
}

void overview_judge_placed(struct overview *overview, struct id_table *explained)
{
	for (size_t i = 0; i < overview->records.count; i++) {
		const struct id *group = &overview->records.slot[i].key;
		const struct pool_record *record = overview->records.slot[i].value;

		if (id_table_get(&overview->stores, group))
			continue;
		id_table_put(explained, group, overview);
		if (record->phase != POOL_DESTROYING && !is_being_created(overview, record))
			add_outage(overview, record, "absent", "is down: it has no live replica");
	}
	note_transitions(overview);
}

/* ---- replicas ---- */

void overview_add_shortage(struct overview *overview, const struct overview_store *store, struct problem_kind kind,
	const char *text)
{
	const char *fewer = store->expect > 3 && store->status.voters >= 3 ? "3" : "1";
	struct group_name listed = overview_store_name(store);
	char type[ENTRY_NAME_MAX + 1], name[ENTRY_NAME_MAX + 1], advice[ADVICE_TEXT_SIZE];

	snprintf(type, sizeof type, "%.*s", (int)listed.kind.size, (const char *)listed.kind.data);
	snprintf(name, sizeof name, "%.*s", (int)listed.name.size, (const char *)listed.name.data);
	snprintf(advice, sizeof advice,
		"the pool adds a replica as soon as a host fits, so start or add one, or accept fewer with %s",
		ADVICE("mosaik %s edit %s --replicas %s", type, name, fewer));
	kind.advice = advice;
	overview_add_finding(overview, &kind, text);
}
