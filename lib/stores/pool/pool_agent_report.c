/* pool_agent_report.c - derives a daemon's reports from its copies; see pool_agent.h. */
#include "stores/pool/pool_agent_internal.h"

#include "core/base/memory.h"

static struct pool_report report_of(const struct pool_agent *agent, msec now, struct pool_copy *copy)
{
	const struct pool_report before = pool_reports_get(&agent->reports, copy->placement.record.generation);

	if (copy->phase == COPY_CREATING && copy->disk.failures >= POOL_FAILURES_REPORTED)
		return (struct pool_report){.role = ROLE_CANNOT_SERVE};
	if (copy->phase != COPY_OPEN)
		return (struct pool_report){0};
	const struct replica_status status = agent->ops->glance(agent->driver, copy->replica);

	pool_agent_watch_log(agent, now, copy, &status);
	if (status.leads && status.rival != RIVAL_IS_HEIR)
		return (struct pool_report){ROLE_LEADS, pool_size_to_report(before.size, status.size)};
	return (struct pool_report){.role = status.fitness == REPLICA_IS_FIT ? ROLE_IS_UNREPORTED : ROLE_CANNOT_SERVE};
}

static void report_refusals(struct pool_agent *agent, msec now, struct pool_reports *reports)
{
	for (size_t i = agent->refused.count; i-- > 0;) {
		const struct number_table_slot slot = agent->refused.slot[i];

		if (now < *(const msec *)slot.value) {
			pool_reports_put(reports, slot.key, (struct pool_report){.role = ROLE_CANNOT_SERVE});
			continue;
		}
		memory_free(number_table_remove(&agent->refused, slot.key));
		pool_agent_wake(agent, now);
	}
}

void pool_agent_report(struct pool_agent *agent, msec now, struct pool_size room)
{
	struct pool_reports next = {.room = pool_size_to_report(agent->reports.room, room)};

	report_refusals(agent, now, &next);
	TABLE_EACH (struct pool_copy, copy, &agent->copies)
		if (copy->phase <= COPY_OPEN)
			pool_reports_put(&next, copy->placement.record.generation, report_of(agent, now, copy));
	pool_reports_fini(&agent->reports);
	agent->reports = next;
}
