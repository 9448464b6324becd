/* sim_spool.c - see sim_spool.h. */
#include "tests/sim/sim_spool.h"

#define REMEMBER_EVERY 1000        /* msec */

struct past sim_spool_open(struct sim_spool *spool, const struct id *owner, uint64_t life, uint64_t drawn)
{
	bool was_clean;

	if (!id_equal(&spool->owner, owner)) {
		sim_spool_fini(spool);
		spool->owner = *owner;
		spool->life = life;
	}
	ASSERT(spool->runs < STREAM_RUNS_MAX);
	spool->run[spool->runs] = (struct stream_run){(uint64_t)(spool->runs + 1) << 32 | (uint32_t)drawn, spool->next};
	spool->runs++;
	was_clean = spool->was_clean;
	spool->was_clean = false;
	return (struct past){.next = spool->next,
		.run = spool->run,
		.runs = spool->runs,
		.offsets = buffer_bytes(&spool->offsets),
		.was_clean = was_clean};
}

void sim_spool_remember(struct sim_spool *spool, msec now, const struct producer *producer)
{
	if (now < spool->remembered + REMEMBER_EVERY)
		return;
	buffer_clear(&spool->offsets);
	producer_encode_offsets(producer, &spool->offsets);
	spool->remembered = now;
}

void sim_spool_close(struct sim_spool *spool, const struct producer *producer)
{
	buffer_clear(&spool->offsets);
	producer_encode_offsets(producer, &spool->offsets);
	spool->was_clean = true;
}

void sim_spool_fini(struct sim_spool *spool)
{
	buffer_fini(&spool->offsets);
	buffer_fini(&spool->owed);
	*spool = (struct sim_spool){.next = 0};
}
