/* overview_pool.c - placed stores that could be placed better (discovery/pool_remark.h), and daemons with one host name. */
#include "client/survey/overview_internal.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "core/wire/advice.h"
#include "stores/pool/pool_plan.h"

static const char *const texts[POOL_REMARKS] = {
	[REMARK_SINGLE_COPY] = "has a single copy, although the pool has three or more hosts",
	[REMARK_LACKS_TAG] = "has a replica on a host without the tag of its --on",
	[REMARK_ZONE_HAS_QUORUM] = "has its quorum in one zone, although a host in another zone fits",
};

static const struct problem_kind same_name = {"same-name", OVERVIEW_DEGRADED,
	"give each host its own name, or each daemon its own --name, and restart the daemons in turn"};

static void add_note(struct overview *overview, enum pool_remark remark, const struct pool_remark_note *note)
{
	char more[sizeof " (and 18446744073709551615 more)"] = "", advice[OVERVIEW_TEXT_SIZE + ADVICE_SIZE];

	if (note->count > 1)
		snprintf(more, sizeof more, " (and %" PRIu64 " more)", note->count - 1);
	if (remark == REMARK_SINGLE_COPY)
		snprintf(advice, sizeof advice, "to survive the loss of its host, run %s",
			ADVICE("mosaik %s edit %s --replicas 3", note->kind, note->name));
	else
		snprintf(advice, sizeof advice, "%srun 'mosaik node rebalance', or wait for --repair-after",
			remark == REMARK_LACKS_TAG ? "when another host has the tag, " : "");
	const struct problem_kind kind = {remark == REMARK_SINGLE_COPY ? "single-copy" : "misplaced", OVERVIEW_HEALTHY, advice};

	overview_add_problem(overview, &kind, "%s '%s'%s %s", note->kind, note->name, more, texts[remark]);
}

/* Shared names are a problem only if they keep the pool from the default number of replicas. */
static void judge_host_names(struct overview *overview)
{
	const char *name[POOL_REPLICAS_DEFAULT], *shared = NULL;
	size_t daemons = 0, hosts = 0;

	TABLE_EACH (const struct overview_node, node, &overview->nodes) {
		size_t at = 0;

		if (!node->has_pool || node->answer != SURVEY_COMPLETE || node->fate == FATE_LEFT || node->host[0] == '\0')
			continue;
		daemons++;
		while (at < hosts && strcmp(name[at], node->host) != 0)
			at++;
		if (at < hosts)
			shared = node->host;
		else
			name[hosts++] = node->host;
		if (hosts == POOL_REPLICAS_DEFAULT)
			return;
	}
	if (daemons >= POOL_REPLICAS_DEFAULT)
		overview_add_problem(overview, &same_name,
			"the pool has %zu daemons but counts only %zu host%s for replicas, because several have the name '%s'",
			daemons, hosts, hosts == 1 ? "" : "s", shared);
}

/* The card of a former leader that is down may still have remarks. */
void overview_judge_pool(struct overview *overview)
{
	overview->operand = overview->group_operand = NULL;
	judge_host_names(overview);
	for (enum pool_remark remark = 0; remark < POOL_REMARKS; remark++) {
		const struct pool_remark_note *note = NULL;

		TABLE_EACH (const struct overview_node, node, &overview->nodes)
			if (node->answer == SURVEY_COMPLETE && node->remark[remark].count > 0)
				note = &node->remark[remark];
		if (note)
			add_note(overview, remark, note);
	}
}
