/*
 * facts.c - the queue between the machine and its owner. It is bounded by flow control: a batch is not credited before the owner
 * has taken and used it.
 */
#include "streams/streams_internal.h"

#include "base/check.h"

struct streams_fact *facts_put(struct queue *facts, enum streams_fact_kind kind)
{
	struct streams_fact *fact = queue_put(facts, sizeof(*fact));

	*fact = (struct streams_fact){.kind = kind};
	return fact;
}

void facts_forget(struct queue *facts, const struct producer *producer, const struct consumer *consumer)
{
	struct streams_fact *fact = facts->item;
	size_t kept = facts->first;

	ASSERT((producer == NULL) != (consumer == NULL));
	for (size_t i = facts->first; i < facts->count; i++) {
		if (producer != NULL ? fact[i].producer == producer : fact[i].consumer == consumer) {
			blob_drop(fact[i].message);
			stamp_drop(&fact[i].stamp);
		} else {
			fact[kept++] = fact[i];
		}
	}
	facts->count = kept;
}

void facts_fini(struct queue *facts)
{
	struct streams_fact fact;

	while (queue_take(facts, &fact, sizeof(fact))) {
		blob_drop(fact.message);
		stamp_drop(&fact.stamp);
	}
	queue_fini(facts);
}
