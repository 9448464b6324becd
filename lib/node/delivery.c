/*
 * delivery.c - see delivery.h.
 *
 *      D1  Each term has its own producer, which has every committed record and no other.
 *      D2  A read is repeated for as long as a consumer waits for its record.
 *      D3  The end that a consumer gets is read after its barrier, not before.
 */
#include "node/delivery.h"

#include <stdio.h>

#include "core/base/memory.h"
#include "core/base/minmax.h"
#include "node/node_card.h"
#include "node/node_internal.h"
#include "node/node_memory.h"

#define CACHE_BYTES (4u * MIB) /* of the newest records */
#define READ_TIMEOUT 2000 /* msec until a read without an answer is repeated */
#define READ_RETRY 100 /* msec until a read that found no record is repeated */
#define MEASURE_EVERY 1000 /* msec */
#define WARN_EVERY 60000 /* msec */

struct stream_delivery {
	struct delivery_options options;
	struct id stream;
	struct producer *producer; /* NULL: this replica does not lead */
	struct number_table reads; /* by offset: the time to repeat the read, as msec */
	bool has_paused_group; /* as last reported */
	msec measure_at, warn_room_at, due;
};

static struct outbox *outbox_of(const struct stream_delivery *delivery)
{
	return node_outbox(delivery->options.node, PROTOCOL_STREAMS);
}

static void list(struct stream_delivery *delivery, msec now, uint64_t term)
{
	struct node *node = delivery->options.node;
	struct id note = replica_note_id(&delivery->stream);
	struct card *card = announce_card(node->announce);
	char text[REPLICA_NOTE_SIZE];

	(void)node_card_insert(node, now, &card->streams, delivery->options.name);
	if (!id_set_has(&card->tags, &delivery->stream))
		card_set_rank(card, &delivery->stream, RANK_OF_COPY);
	replica_note_text(&delivery->options.group, term, text);
	node_note_set(node, now, &note, text);
	card_set_rank(card, &note, RANK_OF_STORE);
}

static void report_pause(struct stream_delivery *delivery, msec now, bool is_paused)
{
	static const char text[] = "a group is paused at its limit of failed records; use stream retry, or dismiss --all";
	char about[ENTRY_NAME_MAX + 1];

	if (delivery->has_paused_group == is_paused)
		return;
	delivery->has_paused_group = is_paused;
	(void)snprintf(about, sizeof about, "consumers of %s", delivery->options.name);
	node_set_trouble(delivery->options.node, about, is_paused ? text : NULL);
	if (is_paused)
		log_event(delivery->options.node->options.log, LOG_WARN, now, "streams", "%s: %s", about, text);
}

static void unlist(struct stream_delivery *delivery, msec now)
{
	struct node *node = delivery->options.node;
	struct id note = replica_note_id(&delivery->stream);

	if (delivery->producer != NULL)
		node_stop_producing(node, now, delivery->producer);
	delivery->producer = NULL;
	report_pause(delivery, now, false);
	number_table_free_all(&delivery->reads);
	node_card_remove(node, now, &announce_card(node->announce)->streams, &delivery->stream);
	node_note_set(node, now, &note, NULL);
}

struct stream_delivery *delivery_new(const struct delivery_options *options, msec now)
{
	struct id stream = node_id_of(options->name);

	if (id_set_has(&announce_card(options->node->announce)->streams, &stream))
		return NULL;
	struct stream_delivery *delivery = memory_new(sizeof *delivery);
	delivery->options = *options;
	delivery->stream = stream;
	list(delivery, now, 0);
	return delivery;
}

void delivery_free(struct stream_delivery *delivery, msec now)
{
	if (delivery == NULL)
		return;
	unlist(delivery, now);
	memory_free(delivery);
}

void delivery_lead(struct stream_delivery *delivery, msec now, uint64_t term, const struct past *log)
{
	struct past past = {.first = log->first, .next = log->next, .run = log->run, .runs = log->runs, .was_clean = true};
	struct producer_options options = {.accept = delivery->options.accept,
		.tries_max = delivery->options.retry.attempts,
		.backoff = delivery->options.retry.backoff,
		.is_leader = true,
		.keep = CACHE_BYTES,
		.past = &past,
		.max_stall = MSEC_NEVER,
		.linger = MSEC_NEVER};

	ASSERT(term > 0);
	unlist(delivery, now); /* D1 */
	delivery->producer = node_produce(delivery->options.node, now, delivery->options.name, &options);
	leader_set_account(delivery->producer, node_memory_account(delivery->options.node));
	delivery->due = now;
	list(delivery, now, term);
}

void delivery_follow(struct stream_delivery *delivery, msec now)
{
	if (delivery->producer == NULL)
		return;
	unlist(delivery, now);
	list(delivery, now, 0);
}

void delivery_on_batch(struct stream_delivery *delivery, msec now, struct supply batch)
{
	if (delivery->producer != NULL)
		leader_write(delivery->producer, now, batch, outbox_of(delivery));
	else
		blob_drop(batch.blob);
}

bool delivery_skip_batch(struct stream_delivery *delivery, msec now, uint64_t count)
{
	return delivery->producer == NULL || leader_skip(delivery->producer, now, count);
}

void delivery_set_forms(struct stream_delivery *delivery, msec now, struct form_span forms)
{
	if (delivery->producer != NULL)
		leader_set_forms(delivery->producer, now, forms, outbox_of(delivery));
}

void delivery_on_trim(struct stream_delivery *delivery, msec now, uint64_t first)
{
	if (delivery->producer != NULL)
		leader_trim(delivery->producer, now, first, outbox_of(delivery));
}

void delivery_on_group(struct stream_delivery *delivery, msec now, const struct stored_group *group)
{
	char name[ID_SHORT_SIZE];

	if (delivery->producer == NULL || leader_on_checkpoint(delivery->producer, now, group, outbox_of(delivery)))
		return;
	id_format_short(&group->name, name);
	log_event(delivery->options.node->options.log, LOG_WARN, now, "streams",
		"the checkpoint of consumer group %s of stream '%s' is malformed, so the group starts at the oldest record",
		name, delivery->options.name);
}

bool delivery_on_version(struct stream_delivery *delivery, msec now, const struct stored_group *group)
{
	return delivery->producer == NULL || leader_on_version(delivery->producer, now, group, outbox_of(delivery));
}

void delivery_limit_cache(struct stream_delivery *delivery, uint64_t size)
{
	if (delivery->producer != NULL)
		leader_set_cache(delivery->producer, u64_min(size, (uint64_t)CACHE_BYTES));
}

void delivery_set_retry(struct stream_delivery *delivery, struct retry_policy policy)
{
	if (delivery->producer != NULL)
		leader_set_retry(delivery->producer, retry_policy_merge(policy, delivery->options.retry));
}

void delivery_require_groups(struct stream_delivery *delivery, msec now, bool is_required)
{
	if (delivery->producer != NULL)
		leader_require_groups(delivery->producer, now, is_required, outbox_of(delivery));
}

void delivery_set_capabilities(struct stream_delivery *delivery, uint64_t skills)
{
	if (delivery->producer != NULL)
		leader_set_capabilities(delivery->producer, skills);
}

enum read_demand delivery_demand(const struct stream_delivery *delivery, uint64_t offset)
{
	enum read_demand demand = delivery->producer != NULL ? leader_read_demand(delivery->producer, offset) : DEMAND_NONE;

	/* An open read would delay the next request for its offset until READ_TIMEOUT. */
	return demand == DEMAND_NONE && number_table_get(&delivery->reads, offset) != NULL ? DEMAND_REPLAY : demand;
}

void delivery_supply(struct stream_delivery *delivery, msec now, struct supply part)
{
	for (size_t i = delivery->reads.count; i-- > 0;) {
		struct number_table_slot read = delivery->reads.slot[i];

		if (read.key < part.sequence || read.key - part.sequence >= u64_max(part.count, 1))
			continue;
		if (part.blob != NULL)
			memory_free(number_table_remove(&delivery->reads, read.key));
		else
			*(msec *)read.value = msec_min(*(msec *)read.value, now + READ_RETRY);
	}
	if (delivery->producer != NULL && part.blob != NULL)
		node_supply(delivery->options.node, now, delivery->producer, part);
	else
		blob_drop(part.blob);
}

void delivery_on_damage(struct stream_delivery *delivery, msec now, struct range lost)
{
	if (delivery->producer == NULL)
		return;
	leader_report_damage(delivery->producer, now, lost, outbox_of(delivery));
	delivery_supply(delivery, now, (struct supply){.sequence = lost.first, .count = lost.end - lost.first});
}

/* D3 */
void delivery_on_barrier(struct stream_delivery *delivery, msec now, uint64_t token)
{
	if (delivery->producer != NULL)
		node_sought(delivery->options.node, now, token, producer_written(delivery->producer));
}

static void send_result(void *self, uint64_t request, const struct group_result *result)
{
	const struct delivery_options *options = self;
	struct buffer reply = {0};

	group_result_encode(result, &reply);
	options->ops->reply(options->self, request, buffer_bytes(&reply));
	buffer_fini(&reply);
}

static void send_answer(void *self, uint64_t request, const struct stream_lease_answer *answer)
{
	const struct delivery_options *options = self;
	struct buffer reply = {0};

	stream_lease_answer_encode(answer, &reply);
	options->ops->reply(options->self, request, buffer_bytes(&reply));
	buffer_fini(&reply);
}

static void convert_start(const struct stream_delivery *delivery, struct stream_claim *claim)
{
	bool is_age = claim->start == CLAIM_FROM_AGE;
	uint64_t offset = delivery->options.ops->offset_at(delivery->options.self, is_age ? (msec)claim->start_value : 0,
		is_age ? 0 : msec_max((msec)claim->start_value, 1));

	if (offset == STREAM_OFFSET_UNKNOWN)
		return;
	claim->start = CLAIM_FROM_OFFSET;
	claim->start_value = offset;
}

static void request_lease(struct stream_delivery *delivery, msec now, uint64_t id, struct stream_lease_request *request)
{
	if (delivery->producer == NULL)
		return;
	if (request->claim.start >= CLAIM_FROM_AGE && !leader_has_group(delivery->producer, &request->claim.group))
		convert_start(delivery, &request->claim);
	struct stream_lease_answer answer = {.verdict = leader_request_lease(delivery->producer, now, id, request)};

	if (answer.verdict != STREAM_LEASE_ANSWERED)
		send_answer(&delivery->options, id, &answer);
}

static void send_stage_answer(void *self, uint64_t request, const struct stage_answer *answer)
{
	const struct delivery_options *options = self;
	struct buffer reply = {0};

	stage_answer_encode(answer, &reply);
	options->ops->reply(options->self, request, buffer_bytes(&reply));
	buffer_fini(&reply);
}

static void report_stage(struct stream_delivery *delivery, msec now, uint64_t id, struct bytes body)
{
	struct stage_answer refusal = {.verdict = STAGE_MALFORMED};
	struct stage_report report;

	if (delivery->producer == NULL)
		return;
	if (stage_report_decode(body, &report) == OK) {
		if (report.claim.start >= CLAIM_FROM_AGE && !leader_has_group(delivery->producer, &report.claim.group))
			convert_start(delivery, &report.claim);
		if (leader_report_stage(delivery->producer, now, id, &report, &refusal))
			return;
	}
	send_stage_answer(&delivery->options, id, &refusal);
}

void delivery_on_request(struct stream_delivery *delivery, msec now, uint64_t request, struct bytes body)
{
	struct stream_lease_request lease;
	struct group_operation operation;

	if (stream_lease_request_decode(body, &lease) == OK)
		request_lease(delivery, now, request, &lease);
	else if (stage_report_is(body))
		report_stage(delivery, now, request, body);
	else if (group_operation_decode(body, &operation) != OK)
		send_result(&delivery->options, request, &(struct group_result){.verdict = OPERATION_MALFORMED});
	else if (delivery->producer != NULL &&
		!leader_operate(delivery->producer, now, request, &operation, outbox_of(delivery)))
		send_result(&delivery->options, request, &(struct group_result){.verdict = OPERATION_NO_GROUP});
}

static void warn_no_room(struct stream_delivery *delivery, msec now)
{
	if (now < delivery->warn_room_at)
		return;
	delivery->warn_room_at = now + WARN_EVERY;
	log_event(delivery->options.node->options.log, LOG_WARN, now, "streams",
		"a new consumer group of stream '%s' is refused: the stream has %d groups, or this node has no memory for "
		"another; delete a group, or raise --memory-limit",
		delivery->options.name, STREAM_NAMES_MAX);
}

static void answer_search(const struct delivery_options *options, msec now, const struct streams_fact *fact)
{
	uint64_t offset = options->ops->offset_at(options->self, fact->age, fact->date);

	if (offset != STREAM_OFFSET_UNKNOWN)
		node_sought(options->node, now, fact->link, offset);
}

bool delivery_on_fact(struct stream_delivery *delivery, msec now, const struct streams_fact *fact)
{
	const struct delivery_options *options = &delivery->options;

	if (delivery->producer == NULL || fact->producer != delivery->producer)
		return false;
	if (fact->kind == PRODUCER_WANTED && number_table_get(&delivery->reads, fact->sequence) == NULL)
		number_table_put(&delivery->reads, fact->sequence, memory_copy(&now, sizeof now));
	else if (fact->kind == PRODUCER_SOUGHT)
		answer_search(options, now, fact);
	else if (fact->kind == PRODUCER_END_SOUGHT)
		options->ops->barrier(options->self, fact->link);
	else if (fact->kind == PRODUCER_REFUSED && fact->lacks_space)
		warn_no_room(delivery, now);
	blob_drop(fact->message);
	return true;
}

/* D2 */
static void start_reads(struct stream_delivery *delivery, msec now)
{
	for (size_t i = delivery->reads.count; i-- > 0;) {
		uint64_t offset = delivery->reads.slot[i].key;
		msec *due = delivery->reads.slot[i].value;

		if (now >= *due) {
			enum read_demand demand = leader_read_demand(delivery->producer, offset);

			if (demand == DEMAND_NONE) {
				memory_free(number_table_remove(&delivery->reads, offset));
				continue;
			}
			*due = now + READ_TIMEOUT;
			delivery->options.ops->read(delivery->options.self, offset, demand);
		}
		delivery->due = msec_min(delivery->due, *due);
	}
}

static void measure_backlogs(struct stream_delivery *delivery, msec now)
{
	struct group_backlog group = {.crew = NULL};
	bool is_paused = false;

	while (producer_next_backlog(delivery->producer, now, &group)) {
		is_paused |= group.failed >= CHECKPOINT_RECORDS_MAX;
		producer_set_backlog_size(delivery->producer, &group,
			delivery->options.ops->measure(delivery->options.self, now, group.offset));
	}
	report_pause(delivery, now, is_paused);
	delivery->measure_at = now + MEASURE_EVERY - now % MEASURE_EVERY; /* all streams wake together */
}

void delivery_turn(struct stream_delivery *delivery, msec now)
{
	if (delivery->producer == NULL)
		return;
	delivery->due = leader_serve_leases(delivery->producer, now, send_answer, &delivery->options, outbox_of(delivery));
	delivery->due = msec_min(delivery->due,
		leader_serve_stages(delivery->producer, now, send_stage_answer, &delivery->options));
	delivery->due = msec_min(delivery->due,
		leader_put_checkpoints(delivery->producer, now, delivery->options.ops->put_group, delivery->options.self,
			outbox_of(delivery)));
	delivery->due = msec_min(delivery->due, leader_release_memory(delivery->producer, now, outbox_of(delivery)));
	leader_report_results(delivery->producer, now, send_result, &delivery->options);
	start_reads(delivery, now);
	if (now >= delivery->measure_at)
		measure_backlogs(delivery, now);
	if (streams_has_fact(delivery->options.node->streams))
		delivery->due = now;
}

bool delivery_is_busy(const struct stream_delivery *delivery)
{
	return delivery->producer != NULL && leader_is_busy(delivery->producer);
}

msec delivery_due(const struct stream_delivery *delivery)
{
	return delivery->producer != NULL ? msec_min(delivery->due, delivery->measure_at) : MSEC_NEVER;
}

bool delivery_has_consumers(const struct stream_delivery *delivery)
{
	return delivery->producer != NULL && producer_subscribers(delivery->producer) > 0;
}

void delivery_check(const struct stream_delivery *delivery, const uint64_t *committed_end)
{
	ASSERT((delivery->producer != NULL) == (committed_end != NULL));
	ASSERT(committed_end ? producer_written(delivery->producer) == *committed_end : delivery->reads.count == 0);
}
