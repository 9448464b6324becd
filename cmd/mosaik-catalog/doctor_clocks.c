/*
 * doctor_clocks.c - compares the clock of each listed node with the clock of this host.
 */
#include <stdlib.h>

#include "core/base/memory.h"
#include "client/survey/skew.h"
#include "program/client/view.h"
#include "cmd/mosaik-catalog/doctor.h"

#define UPTIME_TIMEOUT 2000 /* msec for the reports */

static void collect_claims(struct id_table *table, const struct doctor *doctor)
{
	for (size_t i = 0; i < doctor->claim_count; i++) {
		const struct doctor_claim *claim = &doctor->claim[i];
		struct skew_evidence *evidence = id_table_get(table, &claim->peer);

		if (!evidence) {
			evidence = memory_new(sizeof *evidence);
			evidence->by_entry = claim->skew;
			id_table_put(table, &claim->peer, evidence);
		}
		evidence->by_entry = msec_max(evidence->by_entry, claim->skew);
	}
}

static void add_uptime(const struct id_table *table, const struct catalog_client *client, const struct survey_cursor *at)
{
	const struct catalog_peer *listed = catalog_find(catalog_client_catalog(client), &at->from->peer);
	struct skew_evidence *evidence = id_table_get(table, &at->from->peer);
	msec wall = runtime_wall(client->runtime) - (catalog_client_now(client) - at->from->answered_at);

	if (!listed || !evidence)
		return;
	evidence->has_uptime = true;
	evidence->by_uptime = (msec)(listed->entry->card.version.start + (uint64_t)at->item.node.uptime - (uint64_t)wall);
}

static void collect_uptimes(struct id_table *table, struct doctor *doctor)
{
	struct catalog_client client;
	bool is_needed = false;

	for (size_t i = 0; i < table->count; i++)
		is_needed |= skew_needs_uptime(table->slot[i].value, table->count);
	if (!is_needed)
		return;
	if (doctor_open_source(doctor, &client)) {
		struct network_view view = view_open(&client, REPORT_OF_NODE);

		for (size_t i = 0; i < table->count; i++)
			if (skew_needs_uptime(table->slot[i].value, table->count))
				(void)survey_want(view.survey, &table->slot[i].key);
		view_ask(&view, UPTIME_TIMEOUT);
		for (struct survey_cursor at = {.kind = REPORT_NODE}; survey_next(view.survey, &at);)
			add_uptime(table, &client, &at);
		view_close(&view);
	}
	(void)catalog_client_close(&client, EXIT_YES); /* doctor_paths reports the nodes that do not answer */
}

static void print_skews(struct doctor *doctor, const struct id_table *table)
{
	size_t ahead = 0, behind = 0;

	for (size_t i = 0; i < table->count; i++) {
		ahead += skew_judge(table->slot[i].value, table->count) > 0;
		behind += skew_judge(table->slot[i].value, table->count) < 0;
	}
	/* If all others are wrong in the same way, our own clock is wrong. */
	if (table->count > 1 && (ahead == table->count || behind == table->count)) {
		doctor_say(doctor, DOCTOR_FAIL, "clock", "the clock of this host is %lld s %s the clocks of all other nodes",
			llabs(skew_judge(table->slot[0].value, table->count)) / 1000, ahead > 0 ? "behind" : "ahead of");
		return;
	}
	for (size_t i = 0; i < table->count; i++) {
		msec skew = skew_judge(table->slot[i].value, table->count);
		char text[ID_TEXT_SIZE];

		id_format(&table->slot[i].key, text);
		if (skew != 0)
			doctor_say(doctor, DOCTOR_FAIL, "clock", "the clock of %s is %lld s %s", text, llabs(skew) / 1000,
				skew > 0 ? "ahead" : "behind");
	}
	if (ahead + behind == 0)
		doctor_say(doctor, DOCTOR_OK, "clock", "all clocks are within %d s of this host's clock", SKEW_MAX / 1000);
}

void doctor_clocks(struct doctor *doctor)
{
	struct id_table evidence = {0}; /* struct skew_evidence */

	collect_claims(&evidence, doctor);
	collect_uptimes(&evidence, doctor);
	print_skews(doctor, &evidence);
	id_table_free_all(&evidence);
}
