/*
 * channel.c - see channel.h.
 */
#include "cmd/mosaik-gateway/channel.h"

#include "core/base/memory.h"
#include "program/verbs/shape_text.h"
#include "program/locks/lock_service.h"
#include "cmd/mosaik-gateway/channel_error.h"
#include "program/options/group_key.h"
#include "program/options/rules.h"
#include "mesh/discovery/pool_note.h"

/* All times are in msec. */
#define IDLE_MAX 30000
#define CATALOG_PATIENCE 300 /* so that a frozen source of the catalog blocks no request */
#define CATALOG_REFRESH 5000 /* so that the gateway knows other nodes when its source fails */
#define CHECK_INTERVAL 1000 /* the least between two requests for health checks, and the patience with one source */
#define CHECK_TIMEOUT 3000

static msec now_of(const struct channel *channel)
{
	return catalog_client_now(channel->pool->catalog);
}

struct access_target channel_target(unsigned kind, const char *name)
{
	return kind == API_LOCK ? LOCK_TARGET : (struct access_target){api_kind_name(kind), name};
}

void channel_touch(struct channel *channel)
{
	heap_set(&channel->pool->timers, &channel->timer, 0);
}

bool channel_has_leader(const struct channel *channel)
{
	return channel->client.state == MEMBER_CONNECTED && channel->client.leaderless_since == 0;
}

static bool members_have(struct channel *channel, uint64_t skills)
{
	struct find_query query = channel->client.options.query;
	struct find_result found;

	if ((channel->skills & skills) == skills)
		return true;
	query.nearest = &channel->client.member;
	query.tried = &(struct id_table){0};
	find_member(catalog_client_catalog(channel->pool->catalog), &query, &found);
	if (found.outcome == FIND_MEMBER && id_equal(&found.group.id, &channel->client.last_group))
		channel->skills = found.group.skills;
	return (channel->skills & skills) == skills;
}

bool channel_has_capabilities(struct channel *channel, uint64_t skills)
{
	if (!members_have(channel, skills))
		return false;
	group_client_require(&channel->client, skills);
	return true;
}

static bool is_shared(const struct channel *channel)
{
	return id_table_get(&channel->pool->shared, &channel->id) == channel;
}

void channel_retire(struct channel *channel)
{
	if (is_shared(channel))
		id_table_remove(&channel->pool->shared, &channel->id);
}

/* ---- the client ---- */

static void start_client(struct channel *channel)
{
	const struct channel_pool *pool = channel->pool;
	const struct common *common = &pool->catalog->common;
	const struct access_target target = channel_target(channel->kind, channel->name);
	bool writes = channel->use == CHANNEL_WRITES || channel->use == CHANNEL_CLAIMS, is_public = channel->key == pool->keys;
	/* Retries until the deadline would make the outcome of a refused write unknown, and hide that a record was deleted. */
	bool retries = channel->use != CHANNEL_WRITES && channel->kind != API_STREAM;
	struct group_client_options options = {.waiting = retries ? WAITS_FOR_FAILOVER : WAITS_FOR_RESULT,
		.query = {target.kind, target.name, .id = channel->kind == API_LOCK ? pool->lock_group : NULL,
			.is_on_this_host = common->no_local ? NULL : local_has_node, .network = &common->network},
		.key = is_public ? group_key(common, target.kind, target.name, NULL) : pool->key[channel->key],
		.is_key_public = is_public,
		.policy = channel->kind == API_LOCK || channel->kind == API_REGISTRY ? NULL : rule_policy(common),
		.has_deadline = true,
		.writes = writes,
		.has_session = writes && channel->kind != API_STREAM};

	channel->fetch = (struct catalog_fetch){.node = pool->catalog->node, .started_at = now_of(channel)};
	channel->catalog_due = MSEC_NEVER;
	group_client_init(&channel->client, &channel->fetch, &options);
	memory_wipe(&options.key, sizeof options.key);
	if (channel->use == CHANNEL_CLAIMS || channel->use == CHANNEL_TAILS)
		group_client_follow(&channel->client, writes ? FOLLOW_CHANGES : FOLLOW_STATUS, 0, bytes_of(NULL, 0));
	channel_touch(channel);
}

static void end_call(struct channel_user *user)
{
	user->call.result = group_client_end_call(&user->channel->client, &user->call);
	user->state = CHANNEL_USER_ANSWERED;
	if (user->call.result.reason != OK)
		channel_retire(user->channel);
}

/* Follows every input to the client. */
static void settle(struct channel *channel)
{
	enum group_client_action action = group_client_next(&channel->client);
	struct group_call *call;

	while ((call = group_client_done_call(&channel->client)) != NULL) {
		struct channel_user *user = LIST_OF(call, struct channel_user, call);

		end_call(user);
		user->wake(user);
	}
	if (action == GROUP_CLIENT_WRONG_KEY && channel->client.connections == 0 && channel->key + 1 < channel->pool->keys) {
		group_client_fini(&channel->client);
		channel->key++;
		start_client(channel);
	} else if (channel->client.state == MEMBER_FAILED && channel->failure.status == 0) {
		channel_error_of(channel, group_outcome_of_client(&channel->client), &channel->failure);
	}
	if (channel->failure.status == 0)
		return;
	channel_retire(channel);
	LIST_EACH_OF (struct channel_user, user, place, &channel->users) {
		if (user->state == CHANNEL_USER_CALLING)
			end_call(user);
		user->wake(user);
	}
}

/* ---- the catalog ---- */

static void give_catalog(struct channel *channel, bool is_overdue)
{
	const struct catalog_fetch *source = &channel->pool->catalog->fetch;

	channel->fetch.state = is_overdue ? CATALOG_FETCH_OVERDUE : CATALOG_FETCH_IDLE;
	channel->catalog_due = MSEC_NEVER;
	channel->fetch.answers = source->answers;
	channel->fetch.member = source->member;
	group_client_on_catalog(&channel->client, now_of(channel));
	settle(channel);
	channel_touch(channel);
}

static void request_catalog(struct channel *channel, msec now)
{
	struct catalog_fetch *source = &channel->pool->catalog->fetch;

	source->ask_at = now;
	source->is_partial |= channel->fetch.is_partial;
	if (!id_is_zero(&channel->fetch.preferred))
		source->preferred = channel->fetch.preferred;
	channel->fetch.preferred = (struct id){{0}};
	channel->fetch.ask_at = MSEC_NEVER;
	channel->catalog_due = msec_min(channel->catalog_due, now + CATALOG_PATIENCE);
}

static void look_for_daemons(struct channel_pool *pool)
{
	struct pool_note note;

	if (pool->daemons == DAEMONS_LISTED)
		pool->daemons = DAEMONS_GONE;
	CATALOG_EACH (peer, catalog_client_catalog(pool->catalog))
		if (pool_note_read(&peer->entry->card, &note))
			pool->daemons = DAEMONS_LISTED;
}

/*
 * A failed incremental request only shows that its link has ended, so a full one follows. Only that, or an answer, lets a
 * search conclude that a group is missing.
 */
static void on_catalog(struct channel_pool *pool, bool is_answered)
{
	struct catalog_fetch *source = &pool->catalog->fetch;

	pool->fetched_at = catalog_client_now(pool->catalog);
	pool->connected_until = is_answered ? pool->fetched_at + CATALOG_REFRESH + CHECK_TIMEOUT : 0;
	if (is_answered)
		look_for_daemons(pool);
	source->is_partial = false;
	source->ask_at = pool->fetched_at + CATALOG_REFRESH;
	LIST_EACH_OF (struct channel, channel, place, &pool->channels)
		if (channel->catalog_due != MSEC_NEVER)
			give_catalog(channel, false);
}

/* The source may have died without closing its link, so the other nodes are asked too. */
static void ask_other_nodes(struct catalog_fetch *source, msec now)
{
	if (source->state == CATALOG_FETCH_INCREMENTAL) {
		source->state = CATALOG_FETCH_IDLE;
		source->is_partial = true;
		source->ask_at = now;
	}
}

static void on_catalog_late(struct channel *channel, msec now)
{
	ask_other_nodes(&channel->pool->catalog->fetch, now);
	give_catalog(channel, true);
}

/* ---- facts ---- */

static bool owns(const struct group_client *client, const struct client *link)
{
	for (size_t i = 0; i < client->slow_count; i++)
		if (client->slow[i].link == link)
			return true;
	return client->link == link || client->scout == link;
}

static void forget_link(struct channel *channel)
{
	if (number_table_get(&channel->pool->by_link, channel->last_link) == channel)
		number_table_remove(&channel->pool->by_link, channel->last_link);
}

static struct channel *find_owner(struct channel_pool *pool, const struct client *link)
{
	struct channel *channel = number_table_get(&pool->by_link, (uintptr_t)link);

	if (channel && owns(&channel->client, link))
		return channel;
	if (channel)
		forget_link(channel);
	LIST_EACH (place, &pool->channels) {
		channel = LIST_OF(place, struct channel, place);
		if (owns(&channel->client, link)) {
			forget_link(channel);
			channel->last_link = (uintptr_t)link;
			number_table_put(&pool->by_link, channel->last_link, channel);
			return channel;
		}
	}
	return NULL;
}

static void deliver(struct channel *channel, const struct client_fact *fact)
{
	const char *types = channel->client.types;

	if (fact->kind == CLIENT_UP) {
		channel->skills = channel->client.found.group.skills;
		if (channel->kind < COLLECTION_KINDS &&
			!collection_listed_shape(channel->kind, channel->name, types, &channel->shape))
			api_fail(&channel->failure, 500, "types", "this version does not support the types '%s'", types);
	}
	LIST_EACH_OF_SAFE (struct channel_user, user, place, &channel->users) {
		if (fact->kind == CLIENT_UP)
			user->wake(user);
		user->on_fact(user, fact);
	}
}

static void on_client_fact(struct channel_pool *pool, const struct client *link, struct client_fact fact)
{
	struct channel *channel = find_owner(pool, link);

	if (!channel)
		return;
	if (group_client_on_fact(&channel->client, now_of(channel), link, &fact))
		deliver(channel, &fact);
	settle(channel);
	channel_touch(channel);
}

void channel_pool_receive(struct channel_pool *pool)
{
	for (;;) {
		bool was_incremental = pool->catalog->fetch.state == CATALOG_FETCH_INCREMENTAL;
		struct node_fact fact;
		enum catalog_client_event event = catalog_client_next(pool->catalog, &fact);

		if (event == CATALOG_CLIENT_NONE)
			return;
		if (event != CATALOG_CLIENT_FACT) {
			if (event == CATALOG_CLIENT_FETCHED ||
				!(was_incremental || runtime_is_resolving(pool->catalog->runtime)))
				on_catalog(pool, event == CATALOG_CLIENT_FETCHED);
		} else if (fact.kind == NODE_CLIENT) {
			on_client_fact(pool, fact.client, fact.client_fact);
			blob_drop(fact.client_fact.message);
		} else if (fact.kind == NODE_REPORT && !(pool->on_report && pool->on_report(pool, &fact))) {
			blob_drop(fact.report.message);
		}
	}
}

/* ---- time ---- */

static void close_channel(struct channel *channel)
{
	ASSERT(list_is_empty(&channel->users));
	channel_retire(channel);
	forget_link(channel);
	heap_remove(&channel->pool->timers, &channel->timer);
	list_remove(&channel->place);
	group_client_fini(&channel->client);
	memory_free(channel);
}

static msec closes_at(const struct channel *channel)
{
	if (!list_is_empty(&channel->users))
		return MSEC_NEVER;
	return is_shared(channel) && channel->client.state == MEMBER_CONNECTED ? channel->idle_since + IDLE_MAX : 0;
}

static void tick(struct channel *channel, msec now)
{
	msec due;

	if (now >= channel->catalog_due)
		on_catalog_late(channel, now);
	group_client_tick(&channel->client, now);
	settle(channel);
	if (now >= channel->fetch.ask_at)
		request_catalog(channel, now);
	due = msec_min(msec_min(group_client_deadline(&channel->client), closes_at(channel)),
		msec_min(channel->fetch.ask_at, channel->catalog_due));
	heap_set(&channel->pool->timers, &channel->timer, (uint64_t)msec_max(due, now + 1));
}

static msec source_late_at(const struct catalog_fetch *source)
{
	return source->state == CATALOG_FETCH_INCREMENTAL && source->ask_at != MSEC_NEVER
		? msec_max(source->ask_at, source->started_at) + CHECK_INTERVAL
		: MSEC_NEVER;
}

msec channel_pool_tick(struct channel_pool *pool)
{
	msec now = catalog_client_now(pool->catalog);
	struct heap_node *first;

	while ((first = heap_first(&pool->timers)) != NULL && (msec)first->key <= now) {
		struct channel *channel = LIST_OF(first, struct channel, timer);

		if (now >= closes_at(channel))
			close_channel(channel);
		else
			tick(channel, now);
	}
	if (now >= source_late_at(&pool->catalog->fetch))
		ask_other_nodes(&pool->catalog->fetch, now);
	return msec_min(first ? (msec)first->key : MSEC_NEVER, source_late_at(&pool->catalog->fetch));
}

const char *channel_pool_check(struct channel_pool *pool)
{
	struct catalog_client *catalog = pool->catalog;
	msec now = catalog_client_now(catalog);

	if (catalog->fetch.state == CATALOG_FETCH_IDLE && now >= pool->fetched_at + CHECK_INTERVAL)
		catalog->due = catalog->fetch.ask_at = now;
	if (now >= pool->connected_until)
		return "the gateway reaches no node of its network";
	return pool->daemons == DAEMONS_GONE ? "the gateway reaches no daemon of the pool" : NULL;
}

/* ---- users ---- */

void channel_join(struct channel_pool *pool, const struct api_request *request, enum channel_use use, struct channel_user *user)
{
	const struct id id = id_derive(&(struct id){{(uint8_t)request->kind, (uint8_t)use}}, bytes_of_text(request->name));
	struct channel *channel = id_table_get(&pool->shared, &id);

	if (!channel) {
		channel = memory_new(sizeof *channel);
		*channel = (struct channel){.pool = pool, .use = use, .kind = request->kind, .id = id};
		channel->key = request->kind < COLLECTION_KINDS ? 0 : pool->keys;
		memcpy(channel->name, request->name, sizeof channel->name);
		list_init(&channel->users);
		list_append(pool->channels.next, &channel->place);
		if (use != CHANNEL_PRIVATE)
			id_table_put(&pool->shared, &id, channel);
		start_client(channel);
	}
	user->channel = channel;
	list_append(&channel->users, &user->place);
}

void channel_leave(struct channel_user *user)
{
	struct client_fact answer;

	if (!user->channel)
		return;
	if (user->state == CHANNEL_USER_CALLING)
		end_call(user);
	if (channel_take_answer(user, &answer))
		blob_drop(answer.message);
	list_remove(&user->place);
	user->channel->idle_since = now_of(user->channel);
	channel_touch(user->channel);
	user->channel = NULL;
}

void channel_call(struct channel_user *user, const struct client_request *request, msec deadline)
{
	ASSERT(user->state == CHANNEL_USER_IDLE);
	user->state = CHANNEL_USER_CALLING;
	user->call = (struct group_call){.request = *request, .deadline = deadline};
	group_client_call(&user->channel->client, now_of(user->channel), &user->call);
	channel_touch(user->channel);
}

bool channel_take_answer(struct channel_user *user, struct client_fact *out)
{
	if (user->state != CHANNEL_USER_ANSWERED)
		return false;
	user->state = CHANNEL_USER_IDLE;
	*out = user->call.result;
	return true;
}

/* ---- the pool ---- */

void channel_pool_init(struct channel_pool *pool, struct catalog_client *catalog, const struct texts *key_paths)
{
	*pool = (struct channel_pool){.catalog = catalog, .keys = key_paths->count};
	pool->key = memory_new((pool->keys + 1) * sizeof *pool->key);
	for (size_t i = 0; i < pool->keys; i++)
		pool->key[i] = group_key(&catalog->common, "", "", key_paths->text[i]);
	struct id lock_group = lock_service_group(&catalog->common);

	id_format(&lock_group, pool->lock_group);
	list_init(&pool->channels);
	(void)rule_policy(&catalog->common); /* an invalid rule must end the program now, not at the first request */
}

void channel_pool_fini(struct channel_pool *pool)
{
	LIST_EACH_SAFE (place, after, &pool->channels)
		close_channel(LIST_OF(place, struct channel, place));
	id_table_fini(&pool->shared);
	number_table_fini(&pool->by_link);
	heap_fini(&pool->timers);
	memory_wipe(pool->key, pool->keys * sizeof *pool->key);
	memory_free(pool->key);
}
