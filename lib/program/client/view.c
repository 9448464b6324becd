/*
 * view.c - see view.h.
 */
#include "program/client/view.h"

#define IN_FLIGHT_MAX 64 /* peers; each costs a handshake */
#define STORES_TIMEOUT 1000 /* msec for each round of view_ask_stores */

struct network_view view_open(struct catalog_client *client, uint64_t parts)
{
	struct network_view view = {.client = client, .survey = survey_new(client->node, parts)};

	overview_reset(&view.overview, catalog_client_catalog(client));
	return view;
}

void view_close(struct network_view *view)
{
	survey_free(view->survey);
	overview_fini(&view->overview);
}

void view_ask(struct network_view *view, msec timeout)
{
	msec until = catalog_client_now(view->client) + timeout;
	const struct survey_report *ended;

	do {
		while ((ended = view_poll(view->client, view->survey)) != NULL)
			overview_add_report(&view->overview, ended);
	} while (view_wait(view->client, view->survey, until));
}

void view_ask_all(struct network_view *view, msec timeout)
{
	overview_reset(&view->overview, catalog_client_catalog(view->client));
	for (size_t i = 0; i < view->overview.nodes.count; i++)
		(void)survey_want(view->survey, &view->overview.nodes.slot[i].key);
	survey_drop_idle(view->survey);
	view_ask(view, timeout);
}

/* The member may be cut off from the others. */
static bool is_in_doubt(const struct overview_store *store)
{
	struct report_group group;

	return !overview_freshest(store, &group) || group.status.health.level == HEALTH_DOWN;
}

void view_ask_stores(struct network_view *view)
{
	const struct id_table *stores = &view->overview.stores;

	TABLE_EACH (const struct overview_store, store, stores)
		for (size_t n = 0; n < store->replicas.count; n++)
			if (survey_want(view->survey, &store->replicas.slot[n].key))
				break;
	view_ask(view, STORES_TIMEOUT);
	for (size_t i = 0; i < stores->count; i++)
		if (is_in_doubt(stores->slot[i].value))
			survey_want_replicas(view->survey, &stores->slot[i].key);
	view_ask(view, STORES_TIMEOUT);
}

const struct survey_report *view_poll(struct catalog_client *client, struct survey *survey)
{
	enum catalog_client_event event;
	struct node_fact fact;

	while ((event = catalog_client_next(client, &fact)) != CATALOG_CLIENT_NONE) {
		if (event != CATALOG_CLIENT_FACT)
			continue;
		const struct survey_report *changed = survey_on_fact(survey, catalog_client_now(client), &fact);
		if (!changed) { /* from a link that the caller no longer needs */
			blob_drop(fact.report.message);
			blob_drop(fact.client_fact.message);
		} else if (changed->phase == SURVEY_IDLE) {
			return changed;
		}
	}
	return NULL;
}

bool view_wait(struct catalog_client *client, struct survey *survey, msec until)
{
	if (survey_send(survey, IN_FLIGHT_MAX) > 0 && catalog_client_now(client) < until &&
		catalog_client_wait(client, true, until))
		return true;
	survey_expire(survey);
	return false;
}
