/*
 * doctor_clocks.c - compares the clock of each listed node with the clock of this host.
 */
#include <stdlib.h>

#include "base/memory.h"
#include "client/skew.h"
#include "cmd/client/survey.h"
#include "cmd/mosaik-catalog/doctor.h"

#define UPTIME_TIMEOUT 2000 /* msec for the reports */

struct clocks {
	struct catalog_client client;
	struct id_table evidence; /* struct skew_evidence */
};

static void collect_claims(struct clocks *clocks, const struct doctor *doctor)
{
	for (size_t i = 0; i < doctor->claim_count; i++) {
		const struct doctor_claim *claim = &doctor->claim[i];
		struct skew_evidence *evidence = id_table_get(&clocks->evidence, &claim->peer);

		if (!evidence) {
			evidence = memory_new(sizeof *evidence);
			evidence->by_entry = claim->skew;
			id_table_put(&clocks->evidence, &claim->peer, evidence);
		}
		evidence->by_entry = msec_max(evidence->by_entry, claim->skew);
	}
}

static void on_item(void *self, const struct id *peer, const struct report_item *item)
{
	struct clocks *clocks = self;
	const struct catalog_peer *listed = catalog_find(catalog_client_catalog(&clocks->client), peer);
	struct skew_evidence *evidence = id_table_get(&clocks->evidence, peer);

	if (item->kind != REPORT_NODE || !listed || !evidence)
		return;
	evidence->has_uptime = true;
	evidence->by_uptime = (msec)(listed->entry->card.version.start + (uint64_t)item->span -
		(uint64_t)runtime_wall(clocks->client.runtime));
}

static void collect_uptimes(struct clocks *clocks, struct doctor *doctor)
{
	static const struct survey_ops ops = {.on_item = on_item};
	const struct id_table *table = &clocks->evidence;
	bool is_needed = false;

	for (size_t i = 0; i < table->count; i++)
		is_needed |= skew_needs_uptime(table->slot[i].value, table->count);
	if (!is_needed)
		return;
	if (doctor_open_source(doctor, &clocks->client)) {
		struct survey *survey = survey_new(&clocks->client, REPORT_OF_NODE, &ops, clocks);

		for (size_t i = 0; i < table->count; i++)
			if (skew_needs_uptime(table->slot[i].value, table->count))
				(void)survey_want(survey, &table->slot[i].key);
		survey_ask(survey, UPTIME_TIMEOUT);
		survey_free(survey);
	}
	(void)catalog_client_close(&clocks->client, EXIT_YES); /* doctor_paths reports the nodes that do not answer */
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
	struct clocks clocks = {.evidence = {0}};

	collect_claims(&clocks, doctor);
	collect_uptimes(&clocks, doctor);
	print_skews(doctor, &clocks.evidence);
	id_table_free_all(&clocks.evidence);
}
