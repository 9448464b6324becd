/* registry_reader.c - see registry_reader.h. */
#include "program/client/registry_reader.h"

#include "program/options/group_key.h"
#include "core/base/memory.h"
#include "io/local/local.h"
#include "mesh/discovery/group_name.h"

#define QUERY_TIMEOUT 1000 /* msec */

void registry_reader_open(struct registry_reader *reader, struct catalog_client *catalog, enum query_level level)
{
	const struct common *common = &catalog->common;
	msec now = catalog_client_now(catalog);
	struct group_client_options options = {.target = level == QUERY_LOCAL ? TARGET_LOCAL : TARGET_ANY,
		.query = {REGISTRY_KIND, REGISTRY_NAME, .is_on_this_host = common->no_local ? NULL : local_has_node,
			.network = &common->network},
		.key = group_key(common, REGISTRY_KIND, REGISTRY_NAME, NULL),
		.is_key_public = true,
		.has_deadline = true};

	*reader = (struct registry_reader){.catalog = catalog,
		.level = level,
		.fetch = {.node = catalog->node,
			.started_at = now,
			.answers = catalog->fetch.answers,
			.member = catalog->fetch.member}};
	group_client_init(&reader->client, &reader->fetch, &options);
	memory_wipe(&options.key, sizeof options.key);
	group_client_on_catalog(&reader->client, now);
}

void registry_reader_close(struct registry_reader *reader)
{
	group_client_fini(&reader->client);
}

static void take_facts(struct registry_reader *reader)
{
	enum catalog_client_event event;
	struct node_fact fact;

	while ((event = catalog_client_next(reader->catalog, &fact)) != CATALOG_CLIENT_NONE) {
		if (event != CATALOG_CLIENT_FACT)
			continue;
		if (fact.kind == NODE_CLIENT)
			(void)group_client_on_fact(&reader->client, catalog_client_now(reader->catalog), fact.client,
				&fact.client_fact);
		blob_drop(fact.report.message);
		blob_drop(fact.client_fact.message);
	}
}

/* A client that is searching has tried every listed member. */
static bool awaits_answer(const struct registry_reader *reader, const struct group_call *call)
{
	return call->state != CALL_DONE && reader->client.state != MEMBER_FAILED && reader->client.state != MEMBER_SEARCHING;
}

bool registry_reader_ask(struct registry_reader *reader, const struct pool_request *request, struct pool_answer *out)
{
	struct catalog_client *catalog = reader->catalog;
	msec now = catalog_client_now(catalog);
	struct buffer encoded = {0};

	pool_request_encode(request, &encoded);
	struct group_call call = {.request = {.kind = REQUEST_QUERY,
					  .level = reader->level,
					  .bytes = buffer_bytes(&encoded),
					  .is_idempotent = true},
		.deadline = now + msec_min(QUERY_TIMEOUT, (catalog->session.deadline - now) / 4)};

	group_client_call(&reader->client, now, &call);
	while (awaits_answer(reader, &call) && catalog_client_wait(catalog, true, group_client_deadline(&reader->client))) {
		take_facts(reader);
		group_client_tick(&reader->client, catalog_client_now(catalog));
	}
	struct client_fact result = group_client_end_call(&reader->client, &call);
	bool is_answered = result.reason == OK && pool_answer_decode(result.bytes, out) == OK;

	blob_drop(result.message);
	buffer_fini(&encoded);
	return is_answered;
}
