/* placement_progress.c - see placement_progress.h. */
#include "program/client/placement_progress.h"

#include "core/base/memory.h"
#include "core/base/table.h"
#include "program/stdio/progress.h"
#include "stores/pool/pool_call.h"

struct placement_progress {
	struct progress line;
	struct number_table hosts; /* generation -> struct id: a digest of the store's hosts when it was first listed */
};

/* It does not depend on the order of the hosts. */
static struct id digest_hosts(const struct pool_record *record)
{
	struct id digest = {};

	for (size_t host = 0; host < record->hosts; host++)
		for (size_t i = 0; i < ID_SIZE; i++)
			digest.byte[i] ^= record->host[host].peer.byte[i];
	return digest;
}

static bool has_moved(struct placement_progress *progress, const struct pool_record *record)
{
	const struct id hosts = digest_hosts(record);
	struct id *first = number_table_get(&progress->hosts, record->generation);

	if (first)
		return !pool_record_is_moving(record) && !id_equal(first, &hosts);
	first = memory_new(sizeof *first);
	*first = hosts;
	number_table_put(&progress->hosts, record->generation, first);
	return false;
}

static bool list_page(struct remote *registry, struct pool_progress *list, struct pool_answer *answer)
{
	struct buffer encoded = {0};
	struct client_fact fact;

	pool_request_encode(&list->request, &encoded);
	enum error error = remote_ask(registry,
		&(struct client_request){.kind = REQUEST_QUERY, .level = QUERY_LOCAL, .bytes = buffer_bytes(&encoded)}, &fact);

	buffer_fini(&encoded);
	return error == OK && pool_answer_decode(fact.bytes, answer) == OK;
}

static uint64_t count_moved(struct placement_progress *progress, struct remote *registry)
{
	struct pool_progress list = {.request = {.verb = POOL_LIST}};
	struct pool_answer *answer = memory_new(sizeof *answer);
	uint64_t moved = 0;

	while (list_page(registry, &list, answer)) {
		for (size_t i = 0; i < answer->records; i++)
			moved += has_moved(progress, &answer->record[i]);
		if (pool_progress_on_answer(&list, answer) != POOL_FOUND)
			break;
	}
	memory_free(answer);
	return moved;
}

struct placement_progress *placement_progress_new(const struct common *common, struct remote *registry)
{
	struct placement_progress *progress = memory_new(sizeof *progress);

	*progress = (struct placement_progress){.line = progress_begin(common, -1, remote_started(registry))};
	if (progress->line.due != MSEC_NEVER)
		(void)count_moved(progress, registry);
	return progress;
}

void placement_progress_show(struct placement_progress *progress, struct remote *registry)
{
	if (remote_now(registry) < progress->line.due)
		return;
	uint64_t moved = count_moved(progress, registry);

	progress_show_count(&progress->line, remote_now(registry), moved, "stores moved");
}

void placement_progress_free(struct placement_progress *progress)
{
	if (!progress)
		return;
	progress_end(&progress->line);
	number_table_free_all(&progress->hosts);
	memory_free(progress);
}
