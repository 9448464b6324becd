/*
 * report_build.c - builds a node's report from its current state.
 */
#include <string.h>

#include "core/base/check.h"
#include "core/base/memory.h"
#include "consensus/member/group_gate.h"
#include "consensus/member/group_memory.h"
#include "consensus/member/group_role.h"
#include "consensus/service/memory_budget.h"
#include "node/fault_note.h"
#include "node/node_internal.h"
#include "node/report_internal.h"
#include "node/version.h"
#include "consensus/service/admit.h"
#include "core/wire/level.h"

#define MESSAGE_SIZE (64u << 10)       /* bytes of items after which a new message starts */

struct builder {
	const struct node *node;
	msec now;
	report_sink *sink;     /* NULL: messages go to the link */
	void *self;
	link_id link;
	struct outbox *out;
	struct buffer items;   /* of the next message */
	size_t count;
	size_t size;           /* bytes sent so far */
	bool is_truncated;
};

static void send(struct builder *builder, enum report_rest rest)
{
	struct blob *message = report_encode_tell(rest, builder->count, buffer_bytes(&builder->items));

	builder->size += blob_size(message);
	outbox_send(builder->out, builder->link, message);
	buffer_clear(&builder->items);
	builder->count = 0;
}

static void add_item(struct builder *builder, const struct report_item *item)
{
	if (builder->sink) {
		builder->sink(builder->self, &builder->node->catalog.self, item);
		return;
	}
	if (builder->size + builder->items.size >= REPORT_SIZE_MAX - MESSAGE_SIZE) {
		builder->is_truncated = true;
		return;
	}
	report_put_item(&builder->items, item);
	builder->count++;
	if (builder->items.size >= MESSAGE_SIZE)
		send(builder, REPORT_MORE);
}

static struct bytes name_or_empty(const char *text)
{
	return text && card_is_name(bytes_of_text(text)) ? bytes_of_text(text) : bytes_of(NULL, 0);
}

/* ---- the node ---- */

static void add_node(struct builder *builder)
{
	const struct node *node = builder->node;
	struct node_counters count = node_count(node);

	add_item(builder,
		&(struct report_item){.kind = REPORT_NODE,
			.node = {.uptime = builder->now - node->started_at,
				.neighbours = node_neighbours(node),
				.peers = node->catalog.live,
				.sent = node->traffic.sent,
				.received = node->traffic.received,
				.messages = count.announce.messages_sent + count.exchange.messages_sent,
				.news = count.announce.gossip_received,
				.refused = count.entries_refused,
				.version = bytes_of_text(MOSAIK_VERSION)}});
	for (const struct node_trouble *trouble = node->troubles; trouble; trouble = trouble->next)
		add_item(builder,
			&(struct report_item){.kind = REPORT_TROUBLE,
				.trouble = bytes_of_text(trouble->text),
				.fault_code = trouble->code,
				.fault_kind = name_or_empty(trouble->kind),
				.fault_name = name_or_empty(trouble->name)});
}

/* Returns the first address of the dial that is on another host, or NULL. */
static const struct address *find_foreign(const struct card *own, const struct dial *dial)
{
	for (size_t i = 0; i < dial->count; i++) {
		bool is_own = address_is_loopback(&dial->address[i]);

		for (size_t j = 0; j < own->address_count; j++)
			is_own |= address_same_host(&own->address[j], &dial->address[i]);
		if (!is_own)
			return &dial->address[i];
	}
	return NULL;
}

static void add_seed(struct builder *builder, size_t number)
{
	const struct node *node = builder->node;
	const struct node_seed *seed = &node->seed[number];
	const struct address *foreign = find_foreign(announce_card(node->announce), &seed->dial);
	/* A name of several hosts counts as reached even if only this node has answered. */
	bool is_only_self = foreign && seed->dial.count > 1 && node_neighbours(node) == 0;
	char text[ADDRESS_TEXT_SIZE] = "";

	if (seed->dial.count > 0 && seed->dial.address[0].detour == 0)
		address_format(foreign ? foreign : &seed->dial.address[0], text);
	add_item(builder,
		&(struct report_item){.kind = REPORT_SEED,
			.seed = {.address = bytes_of_text(text),
				.is_missed = is_only_self || node_misses_bootstrap(node, number),
				.failure = seed->failure}});
}

static void add_seeds(struct builder *builder)
{
	const struct node *node = builder->node;

	for (size_t number = 0; number < node->bootstraps; number++)
		add_seed(builder, number);
	for (size_t unresolved = node->bootstraps; unresolved < node->options.named_peers; unresolved++)
		add_item(builder, &(struct report_item){.kind = REPORT_SEED, .seed = {.is_missed = true}});
}

static void add_counts(struct builder *builder)
{
	const struct node *node = builder->node;
	const struct groups_counters groups = groups_count(node->groups);

	add_item(builder,
		&(struct report_item){.kind = REPORT_COUNTS,
			.counted = {[COUNT_CONNECTIONS] = node->traffic.connections,
				[COUNT_DISCOVERED] = node->catalog.events_of[PEER_DISCOVERED],
				[COUNT_UPDATED] = node->catalog.events_of[PEER_UPDATED],
				[COUNT_DEPARTED] = node->catalog.events_of[PEER_DEPARTED],
				[COUNT_COMPARISONS] = node_count(node).exchange.syncs,
				[COUNT_MEMBER_MESSAGES_SENT] = groups.messages_sent,
				[COUNT_MEMBER_MESSAGES_RECEIVED] = groups.messages_received,
				[COUNT_MEMBER_BYTES_SENT] = groups.bytes_sent,
				[COUNT_MEMBER_BYTES_RECEIVED] = groups.bytes_received,
				[COUNT_FAILED_REQUESTS] = groups.failed_requests,
				[COUNT_COMMITS] = groups.commits,
				[COUNT_COMMIT_TIME] = groups.commit_time,
				[COUNT_SYNCS] = groups.syncs,
				[COUNT_SYNC_TIME] = groups.sync_time}});
}

void node_set_trouble(struct node *node, const char *about, const char *text)
{
	node_set_fault(node, about, (struct node_fault){FAULT_OTHER, .text = text});
}

void node_set_fault(struct node *node, const char *about, struct node_fault fault)
{
	struct node_trouble **place = &node->troubles, *trouble;

	while (*place && strcmp((*place)->about, about) != 0)
		place = &(*place)->next;
	trouble = *place;
	if (trouble) {
		*place = trouble->next;
		memory_free(trouble->about);
		memory_free(trouble->text);
		memory_free(trouble->kind);
		memory_free(trouble->name);
		memory_free(trouble);
	}
	if (!fault.text) {
		fault_note_publish(node, fault.kind, fault.name);
		return;
	}
	trouble = memory_new(sizeof *trouble);
	*trouble = (struct node_trouble){memory_copy_text(about), memory_copy_text(fault.text), fault.code,
		memory_copy_text(fault.kind ? fault.kind : ""), memory_copy_text(fault.name ? fault.name : ""), node->troubles};
	for (size_t size = strlen(fault.text); !card_is_name(bytes_of_text(trouble->text)) && size > 0; size--)
		trouble->text[size - 1] = '\0';      /* the text is too long, or ends inside a UTF-8 sequence */
	ASSERT(trouble->text[0]);
	node->troubles = trouble;
	fault_note_publish(node, fault.kind, fault.name);
}

static void add_links(struct builder *builder)
{
	CATALOG_EACH (peer, &builder->node->catalog)
		if (peer->way != WAY_NONE)
			add_item(builder,
				&(struct report_item){.kind = REPORT_LINK,
					.link = {.peer = peer->entry->card.peer,
						.way = (enum way)peer->way,
						.rtt_us = peer->rtt_us}});
}

/* ---- groups ---- */

static void add_group(struct builder *builder, const struct group *group)
{
	const struct state *state = group_state(group);
	const struct group_disk *disk = group_disk(group);
	struct state_figures figures = {STATE_FIGURE_NONE, STATE_FIGURE_NONE, STATE_FIGURE_NONE, STATE_FIGURE_NONE,
		STATE_FIGURE_NONE, STATE_FIGURE_NONE, STATE_FIGURE_NONE, STATE_FIGURE_NONE, STATE_FIGURE_NONE,
		STATE_FIGURE_NONE, false, 0, 0};
	/* Any node may ask for a report, so it has nothing that is computed from the content of a protected store. */
	const struct admission *own = groups_own_admission(builder->node->groups, group_id(group));
	bool is_protected = own != NULL;
	struct report_item item;
	struct group_member member;

	if (!is_protected && state->ops->figures)
		state->ops->figures(state->self, &figures);
	else if (!is_protected && state->ops->count)
		figures.entries = state->ops->count(state->self);
	item = (struct report_item){.kind = REPORT_GROUP,
		.group = {.id = *group_id(group),
			.entries = figures.entries,
			.disk_used = disk->is_measured ? disk->used : UINT64_MAX,
			.disk_free = disk->is_measured ? disk->free : UINT64_MAX,
			.jobs_ready = figures.jobs_ready,
			.jobs_running = figures.jobs_running,
			.jobs_failed = figures.jobs_failed,
			.has_job_history = figures.jobs_ready != STATE_FIGURE_NONE,
			.jobs_lost = figures.jobs_lost,
			.jobs_age = figures.jobs_age,
			.jobs_retrying = figures.jobs_retrying,
			.is_on_hold = figures.is_on_hold,
			.jobs_delayed = figures.jobs_delayed,
			.schedules_failed = figures.schedules_failed,
			.jobs_finished = figures.jobs_finished != STATE_FIGURE_NONE ? figures.jobs_finished : 0,
			.locks_held = figures.locks_held}};
	group_status(group, &item.group.status);
	/* This tells a reader which of two histories does not serve clients. */
	if (group_redirects(group) && item.group.status.health.own == CONDITION_OK)
		item.group.status.health.own = CONDITION_OTHER;
	if (is_protected)
		item.group.status.state_hash = (struct id){{0}};
	/* Even a sole voter, which still leads, serves no client. */
	if (is_protected && own->state != ADMISSION_GRANTED) {
		item.group.status.online = false;
		item.group.status.voters_up = 0;
		item.group.status.health.level = HEALTH_DOWN;
		item.group.status.health.survives = 0;
	}
	while (group_member_at(group, item.group.members, &member)) {
		item.group.members++;
		item.group.members_up += member.condition == CONDITION_OK;
	}
	add_item(builder, &item);
}

static void add_members(struct builder *builder, const struct group *group)
{
	struct group_member member;

	for (size_t n = 0; group_member_at(group, n, &member); n++)
		add_item(builder,
			&(struct report_item){.kind = REPORT_MEMBER,
				.member = {.group = *group_id(group),
					.peer = member.member.peer,
					.is_voter = member.voter,
					.is_leader = member.leader,
					.condition = member.condition,
					.host = bytes_of_text(member.host)}});
}

static void add_expect(struct builder *builder, const struct id *group)
{
	struct group_hello hello;

	group_hello(groups_find(builder->node->groups, group), &hello);
	if (hello.expect > 1 && !id_is_zero(&hello.lineage))
		add_item(builder, &(struct report_item){.kind = REPORT_EXPECT, .expect = {*group, hello.expect}});
}

static void add_gate(struct builder *builder, const struct id *group)
{
	const struct group *member = groups_find(builder->node->groups, group);
	struct report_gate gate = {*group, GATE_OPEN, group_gate_level(member), group_gate_open_level(member)};

	if (group_gate(member, level_latest()) != GATE_UNKNOWN)
		add_item(builder, &(struct report_item){.kind = REPORT_GATE, .gate = gate});
}

static void add_keys(struct builder *builder, const struct id *group)
{
	const struct ticket_policy *policy = admit_policy(builder->node->groups, group);
	struct report_item item = {.kind = REPORT_KEYS, .keys = {.group = *group}};

	item.keys.count = policy ? ticket_policy_keys(policy, &item.keys.digest) : 0;
	if (item.keys.count > 0)
		add_item(builder, &item);
}

static void add_size(struct builder *builder, const struct id *id)
{
	const struct group *group = groups_find(builder->node->groups, id);
	uint64_t quota = memory_budget_quota(builder->node->groups, id);

	if (group_state(group)->ops->size && !groups_own_admission(builder->node->groups, id))
		add_item(builder,
			&(struct report_item){.kind = REPORT_SIZE,
				.size = {*id, group_memory_use(group).state, quota > 0 ? quota : UINT64_MAX}});
}

static void add_memory(struct builder *builder)
{
	const struct memory_totals memory = memory_budget_totals(builder->node->groups);
	const struct memory_account *account = memory_budget_account(builder->node->groups);
	struct report_item parts = {.kind = REPORT_ACCOUNT, .account.pool = memory_account_pool(account)};

	if (memory.limit == UINT64_MAX)
		return;
	add_item(builder, &(struct report_item){.kind = REPORT_MEMORY, .memory = {memory.limit, memory.budget, memory.used}});
	for (enum memory_part part = 0; part < MEMORY_PARTS; part++)
		parts.account.part[part] = memory_account_part(account, part);
	add_item(builder, &parts);
}

static void add_groups(struct builder *builder, bool with_members)
{
	const struct id *id;

	add_memory(builder);
	for (size_t n = 0; (id = groups_at(builder->node->groups, n)) != NULL; n++) {
		add_group(builder, groups_find(builder->node->groups, id));
		add_size(builder, id);
		if (!with_members)
			continue;
		add_members(builder, groups_find(builder->node->groups, id));
		add_keys(builder, id);
		add_expect(builder, id);
		add_gate(builder, id);
		if (group_role(groups_find(builder->node->groups, id)).is_storing)
			add_item(builder, &(struct report_item){.kind = REPORT_STORING, .storing_group = *id});
	}
}

static void add_hosts(struct builder *builder)
{
	struct report_item item = {.kind = REPORT_MEMBER, .member = {.condition = CONDITION_OTHER}};
	const struct id *id;
	const char *host;

	for (size_t n = 0; (id = groups_at(builder->node->groups, n)) != NULL; n++) {
		item.member.group = *id;
		for (size_t i = 0; (host = group_host_at(groups_find(builder->node->groups, id), i, &item.member.peer)) != NULL;
			i++) {
			item.member.host = bytes_of_text(host);
			add_item(builder, &item);
		}
	}
}

static void add_known_stores(struct builder *builder)
{
	const struct id_table *stores = &builder->node->known_stores.stores;
	msec wall = catalog_wall(&builder->node->catalog, builder->now);

	for (size_t i = 0; i < stores->count; i++) {
		const struct seen_store *store = stores->slot[i].value;

		if (known_stores_is_expected(store))
			add_item(builder,
				&(struct report_item){.kind = REPORT_KNOWN_STORE,
					.known = {stores->slot[i].key, bytes_of_text(store->listed),
						known_stores_age(store, wall)}});
	}
}

static void add_last_daemon(struct builder *builder, const struct last_daemon *last)
{
	char id[ID_SHORT_SIZE];

	id_format_short(&last->peer, id);
	if (last->state == LAST_DAEMON_GONE)
		add_item(builder,
			&(struct report_item){.kind = REPORT_ABSENT,
				.absent = {.id = last->peer,
					.kind = KNOWN_DAEMON,
					.name = bytes_of_text(last->host[0] ? last->host : id),
					.host = name_or_empty(last->host),
					.peer = last->peer,
					.fate = FATE_VANISHED,
					.is_durable = true,
					.seen = last->seen,
					.age = msec_max(builder->now - last->gone_at, 0)}});
}

static void add_absent(struct builder *builder)
{
	const struct id_table *known = &builder->node->known_stores.stores;
	msec wall = catalog_wall(&builder->node->catalog, builder->now);

	for (size_t i = 0; known->count == 0 && known_stores_has_outage(&builder->node->known_stores) && i < LAST_DAEMONS_MAX;
		i++)
		add_last_daemon(builder, &builder->node->known_stores.last_daemons.daemon[i]);
	for (size_t i = 0; i < known->count; i++) {
		const struct seen_store *seen = known->slot[i].value;

		if (seen->fate != FATE_PRESENT)
			add_item(builder,
				&(struct report_item){.kind = REPORT_ABSENT,
					.absent = {.id = known->slot[i].key,
						.kind = seen->kind,
						.name = bytes_of_text(seen->listed),
						.host = name_or_empty(seen->host),
						.peer = seen->peer,
						.fate = seen->fate,
						.cause = known_stores_cause(seen),
						.is_durable = seen->is_durable,
						.is_placed = seen->is_placed,
						.seen = seen->version.update,
						.age = known_stores_age(seen, wall)}});
	}
}

/* ---- streams ---- */

static msec since(const struct builder *builder, msec at)
{
	return builder->now > at ? builder->now - at : 0;
}

static void add_producer(struct builder *builder, const struct producer *producer)
{
	struct report_item item = {.kind = REPORT_PRODUCER,
		.producer = {.stream = producer_stream(producer),
			.records = producer_own_records(producer),
			.subscribers = producer_subscribers(producer),
			.waiting = producer_waiting(producer)}};
	struct subscription_stats stats;

	add_item(builder, &item);
	for (size_t n = 0; producer_subscription(producer, n, &stats); n++)
		add_item(builder,
			&(struct report_item){.kind = REPORT_SUBSCRIBER,
				.subscriber = {.stream = item.producer.stream,
					.peer = stats.peer,
					.records = stats.records,
					.bytes = stats.bytes,
					.queued = stats.queued,
					.dropped = stats.dropped,
					.age = since(builder, stats.since)}});
}

static void add_consumer(struct builder *builder, const struct node_consumer *one)
{
	struct channel_stats stats;

	add_item(builder, &(struct report_item){.kind = REPORT_CONSUMER, .consumed_stream = one->stream});
	for (size_t n = 0; consumer_channel(one->consumer, n, &stats); n++)
		add_item(builder,
			&(struct report_item){.kind = REPORT_CHANNEL,
				.channel = {.stream = one->stream,
					.peer = stats.peer,
					.state = stats.state,
					.records = stats.records,
					.bytes = stats.bytes,
					.missed = stats.missed,
					.age = stats.state == CHANNEL_RUNNING ? since(builder, stats.since) : 0}});
}

static void add_streams(struct builder *builder)
{
	const struct producer *producer;

	for (size_t n = 0; (producer = streams_producer(builder->node->streams, n)) != NULL; n++)
		add_producer(builder, producer);
	for (const struct node_consumer *one = builder->node->consumers; one; one = one->next)
		add_consumer(builder, one);
}

static void add_backlog(struct builder *builder, const struct producer *producer)
{
	struct group_backlog backlog = {.crew = NULL};

	while (producer_next_backlog(producer, builder->now, &backlog)) {
		add_item(builder,
			&(struct report_item){.kind = REPORT_BACKLOG,
				.backlog = {.stream = producer_stream(producer),
					.group = backlog.name,
					.label = name_or_empty(backlog.label),
					.members = backlog.members,
					.offset = backlog.offset,
					.records = backlog.records,
					.bytes = backlog.bytes,
					.in_flight = backlog.in_flight,
					.failed = backlog.failed,
					.lost = backlog.lost,
					.blocked = backlog.blocked,
					.stall = backlog.is_paused    ? STALL_PAUSED
						: backlog.damaged > 0 ? STALL_DAMAGED
								      : STALL_NONE,
					.delay = backlog.delay,
					.awaited = backlog.awaited,
					.kept = backlog.kept,
					.is_on_hold = backlog.is_on_hold,
					.detail = name_or_empty(backlog.running_hosts),
					.finished = backlog.finished,
					.delayed = backlog.waiting,
					.is_archive = backlog.is_archive,
					.oldest_age = backlog.oldest_age > 0 ? msec_min(backlog.oldest_age, REPORT_SPAN_MAX)
									     : 0}});
	}
}

static void add_backlogs(struct builder *builder)
{
	struct report_item holder = {.kind = REPORT_HOLDER};
	const struct producer *producer;

	for (size_t n = 0; (producer = streams_producer(builder->node->streams, n)) != NULL; n++)
		add_backlog(builder, producer);
	for (size_t n = 0; holders_at(&builder->node->holders, builder->now, n, &holder.backlog); n++) {
		holder.backlog.is_copy = reports_is_copy(builder->node->reports, &holder.backlog);
		add_item(builder, &holder);
	}
}

/* ---- clients ---- */

static void add_posted_clients(struct builder *builder, bool only_gateways)
{
	for (struct presence_cursor at = {0}; presence_next(&builder->node->presence, builder->now, &at);)
		if (!only_gateways || at.item.client.role == CLIENT_ROLE_GATEWAY)
			add_item(builder, &at.item);
}

static void add_memberships(struct builder *builder)
{
	const struct node *node = builder->node;

	for (const struct node_consumer *one = node->consumers; one; one = one->next)
		if (one->group[0])
			add_item(builder,
				&(struct report_item){.kind = REPORT_CLIENT,
					.client = {.role = CLIENT_ROLE_MEMBER,
						.peer = node->catalog.self,
						.host = name_or_empty(announce_card(node->announce)->host),
						.version = bytes_of_text(MOSAIK_VERSION),
						.age = since(builder, one->started_at),
						.store = one->stream,
						.group = name_or_empty(one->group)}});
}

/* ---- access control ---- */

static void add_certificate(struct builder *builder, const struct host_certificate *certificate, struct report_item *item)
{
	struct report_certificate *out = item->kind == REPORT_ACCESS ? &item->access.certificate : &item->sighting.certificate;
	struct buffer lines = {0};

	for (size_t i = 0; i < certificate->permission_count; i++) {
		if (!card_is_name(certificate->permission[i]))
			continue;
		buffer_append(&lines, certificate->permission[i]);
		buffer_append(&lines, bytes_of_text("\n"));
	}
	out->ca = certificate->ca;
	out->key = certificate->key;
	out->serial = certificate->serial;
	out->name = bytes_of_text(certificate->name);
	out->permissions = buffer_bytes(&lines);
	add_item(builder, item);
	buffer_fini(&lines);
}

static void add_access(struct builder *builder)
{
	const struct node *node = builder->node;
	const struct access *access = node->options.access;
	const struct report_item refusals = {.kind = REPORT_REFUSALS,
		.refusals = {.sent = node->refusals_sent, .received = node->refusals_received}};

	for (size_t i = 0; access && i < access_ca_count(access); i++)
		add_certificate(builder, access_own_certificate(access, i),
			&(struct report_item){.kind = REPORT_ACCESS,
				.access = {.policy = access_encoded_policy(access, i),
					.stored_version = node->stored_policy[i]}});
	if (access || node->refusals_received > 0)
		add_item(builder, &refusals);
}

static void add_sightings(struct builder *builder, const struct sighting_list *list)
{
	for (size_t i = 0; i < list->count; i++) {
		const struct sighting *seen = &list->item[i];
		struct report_item item = {.kind = seen->certificate ? REPORT_CERTIFIED : REPORT_UNCERTIFIED,
			.sighting = {.peer = seen->peer,
				.address = seen->address,
				.is_client = seen->is_client,
				.age = since(builder, seen->at)}};

		if (item.sighting.age > SIGHTING_AGE_MAX)
			continue;
		if (seen->certificate)
			add_certificate(builder, seen->certificate, &item);
		else
			add_item(builder, &item);
	}
}

static void add_parts(struct builder *builder, uint64_t parts)
{
	if (parts & REPORT_OF_SEEDS)
		add_seeds(builder);
	if (parts & REPORT_OF_NODE) {
		add_node(builder);
		add_counts(builder);
	}
	if (parts & REPORT_OF_GROUPS)
		add_groups(builder, (parts & REPORT_OF_MEMBERS) != 0);
	if (parts & REPORT_OF_HOSTS)
		add_hosts(builder);
	if (parts & REPORT_OF_KNOWN_STORES)
		add_known_stores(builder);
	if (parts & REPORT_OF_ABSENT)
		add_absent(builder);
	if (parts & REPORT_OF_STREAMS)
		add_streams(builder);
	if (parts & REPORT_OF_LINKS)
		add_links(builder);
	if (parts & REPORT_OF_BACKLOG)
		add_backlogs(builder);
	if (parts & REPORT_OF_ACCESS)
		add_access(builder);
	if (parts & (REPORT_OF_CLIENTS | REPORT_OF_GATEWAYS))
		add_posted_clients(builder, !(parts & REPORT_OF_CLIENTS));
	if (parts & REPORT_OF_CLIENTS)
		add_memberships(builder);
	if (parts & REPORT_OF_SIGHTINGS) {
		add_sightings(builder, &builder->node->sightings.uncertified); /* first, because a long report is truncated */
		add_sightings(builder, &builder->node->sightings.certified);
	}
}

void node_report(const struct node *node, msec now, report_sink *sink, void *self)
{
	struct builder builder = {.node = node, .now = now, .sink = sink, .self = self};

	add_parts(&builder,
		REPORT_OF_NODE | REPORT_OF_GROUPS | REPORT_OF_STREAMS | REPORT_OF_BACKLOG | REPORT_OF_ACCESS |
			REPORT_OF_ABSENT);
}

size_t report_send(const struct node *node, msec now, uint64_t parts, link_id link, struct outbox *out)
{
	struct builder builder = {.node = node, .now = now, .link = link, .out = out};

	add_parts(&builder, parts);
	send(&builder, builder.is_truncated ? REPORT_TRUNCATED : REPORT_COMPLETE);
	buffer_fini(&builder.items);
	return builder.size;
}
