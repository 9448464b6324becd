/* consumer_admin.c - see consumer_admin.h. */
#include "client/group/consumer_admin.h"

#include "core/base/minmax.h"
#include "core/wire/cbor.h"
#include "mesh/discovery/card.h"
#include "streams/records/criteria.h"
#include "streams/replica/stream_request.h"

/* Over a slow link, a busy group changes faster than a swap. The last attempt overwrites it, which only repeats records. */
#define SWAPS_MAX 5
#define CREATIONS_MAX 20 /* a deletion can pass the offset before the group is stored */
#define START_POLL 20 /* msec between requests to a stream that is starting */
#define IDLE_POLL 100 /* msec between the requests of a pause that waits */

void consumer_admin_init(struct consumer_admin *admin, msec now, const struct admin_order *order, uint64_t seed)
{
	*admin = (struct consumer_admin){.order = *order, .started_at = now};
	rng_init(&admin->rng, seed);
	admin->request = rng_next(&admin->rng);
}

static void forget_group(struct consumer_admin *admin)
{
	checkpoint_records_fini(&admin->group.records);
	blob_drop(admin->answer);
	admin->answer = NULL;
	admin->group = (struct group_checkpoint){.cursor = 0};
	admin->stored = (struct stream_checkpoint){.version = 0};
}

void consumer_admin_fini(struct consumer_admin *admin)
{
	forget_group(admin);
}

static void end(struct consumer_admin *admin, enum admin_verdict verdict)
{
	admin->verdict = verdict;
	admin->phase = ADMIN_AT_END;
}

static void fail(struct consumer_admin *admin, enum error error)
{
	admin->error = error;
	end(admin, ADMIN_FAILED);
}

/* ---- the stream and the offset ---- */

static void set_offset(struct consumer_admin *admin, uint64_t offset)
{
	const struct admin_order *order = &admin->order;

	admin->wanted = offset;
	admin->offset = admin->order.operation.offset = u64_max(u64_min(offset, admin->info.next), admin->info.first);
	if (order->action == ADMIN_LOCATE)
		end(admin, ADMIN_DONE);
	else
		admin->phase = order->name.size > 0 ? ADMIN_AT_GROUP : ADMIN_AT_SCAN;
}

/* Only an offset or a time requests particular records. */
static bool misses_records(const struct consumer_admin *admin)
{
	enum origin_kind kind = admin->order.position.kind;

	return (kind == ORIGIN_RECORD || kind == ORIGIN_AGE) && admin->wanted < admin->offset;
}

static void on_info(struct consumer_admin *admin, msec now, struct bytes answer)
{
	const struct origin position = admin->order.position;
	const struct stream_info *info = &admin->info;

	if (stream_info_decode(answer, &admin->info) != OK)
		end(admin, ADMIN_MALFORMED);
	else if (admin->order.target.size > 0 && !admin->order.is_upgraded)
		fail(admin, ERROR_OLDER_MEMBER);
	else if (info->runs == 0)
		admin->resume_at = now + START_POLL;
	else if (info->intake == STREAM_IS_RESTORING && admin->order.action >= ADMIN_CREATE)
		end(admin, ADMIN_REJECTED);
	else if (position.kind == ORIGIN_RECORD && position.value > info->next)
		end(admin, ADMIN_PAST_END);
	else if (position.kind == ORIGIN_AGE)
		admin->phase = ADMIN_AT_TIME;
	else if (position.kind == ORIGIN_NEW || position.kind == ORIGIN_LAST)
		set_offset(admin, u64_less(info->next, position.value));
	else
		set_offset(admin, position.value);
}

static void on_time(struct consumer_admin *admin, struct bytes answer)
{
	struct cbor in;

	cbor_init(&in, answer);
	set_offset(admin, cbor_uint(&in));
	if (cbor_end(&in) != OK)
		end(admin, ADMIN_MALFORMED);
}

/* ---- finding the group ---- */

static bool is_same_filter(struct bytes a, struct bytes b)
{
	struct criteria *first = NULL, *second = NULL;
	bool is_same = (a.size == 0 || criteria_new(a, &first) == OK) && (b.size == 0 || criteria_new(b, &second) == OK) &&
		criteria_equal(first, second);

	criteria_free(first);
	criteria_free(second);
	return is_same;
}

/* The offset has moved on, so the position is not compared. */
static enum admin_verdict compare(const struct admin_order *order, const struct group_checkpoint *present)
{
	const struct retry_policy own = present->mode.retry, merged = retry_policy_merge(order->mode.retry, own);
	bool has_policy = merged.attempts == own.attempts && backoff_range_equal(merged.backoff, own.backoff);

	if (!group_mode_has_same_order(&order->mode, &present->mode) || !is_same_filter(order->criteria, present->criteria) ||
		!bytes_equal(order->target, present->stage.target))
		return ADMIN_OTHER_SHAPE;
	return has_policy || order->accepts_policy ? ADMIN_DONE : ADMIN_OTHER_POLICY;
}

static bool may_discard_spared(const struct consumer_admin *admin)
{
	return group_operation_spares_failed(&admin->order.operation) && !admin->order.is_upgraded &&
		checkpoint_summarize(&admin->group, admin->info.first, admin->info.next).failed > 0;
}

static void on_found(struct consumer_admin *admin)
{
	const struct admin_order *order = &admin->order;

	if (order->action == ADMIN_LIST)
		admin->phase = ADMIN_AT_LISTED;
	else if (order->action == ADMIN_CREATE)
		end(admin, compare(order, &admin->group));
	else if (misses_records(admin))
		end(admin, ADMIN_MISSED);
	else if (order->operation.target.size > 0 && admin->group.stage.target.size == 0)
		end(admin, ADMIN_NO_STAGE);
	else if (may_discard_spared(admin) || (order->operation.kind == OPERATION_END_LEASES && !order->is_upgraded))
		fail(admin, ERROR_OLDER_MEMBER);
	else if (order->action == ADMIN_OPERATE)
		admin->phase = ADMIN_AT_LEADER;
	else if (admin->group.members > 0)
		end(admin, ADMIN_IN_USE);
	else
		admin->phase = ADMIN_AT_PUT;
}

/* The group of a collector has a label that does not hash to its id, so only a scan finds it. */
static void on_group(struct consumer_admin *admin, struct bytes answer)
{
	const struct admin_order *order = &admin->order;
	bool is_scan = admin->phase == ADMIN_AT_SCAN;

	forget_group(admin);
	if (answer.size == 0 && is_scan) {
		end(admin, order->name.size > 0 ? ADMIN_NO_GROUP : ADMIN_DONE);
		return;
	}
	if (answer.size == 0 && order->action == ADMIN_CREATE && misses_records(admin)) {
		end(admin, ADMIN_MISSED);
		return;
	}
	if (answer.size == 0) {
		admin->phase = order->action == ADMIN_CREATE ? ADMIN_AT_PUT : ADMIN_AT_SCAN;
		return;
	}
	admin->answer = blob_copy(answer);
	if (stream_checkpoint_decode(blob_bytes(admin->answer), &admin->stored) != OK ||
		checkpoint_decode(admin->stored.bytes, &admin->group) != OK)
		end(admin, ADMIN_MALFORMED);
	else if (!is_scan || order->name.size == 0 || bytes_equal(admin->group.label, order->name))
		on_found(admin);
}

/* ---- writing its checkpoint ---- */

static void encode_put(struct consumer_admin *admin, struct buffer *out)
{
	const struct admin_order *order = &admin->order;
	struct stream_command put = {STREAM_PUT_GROUP, admin->stored.name, .expected = admin->stored.version};
	struct group_checkpoint checkpoint = admin->group;
	struct buffer encoded = {0};

	if (order->action == ADMIN_CREATE) {
		put.id = order->id;
		checkpoint = (struct group_checkpoint){.criteria = order->criteria,
			.mode = order->mode,
			.stage = {.target = order->target, .origin = admin->offset, .revision = 1},
			.cursor = admin->offset,
			.epoch = rng_next(&admin->rng) | 1};
		if (!order->hides_name && card_is_name(order->name))
			checkpoint.label = order->name;
	} else if (admin->puts + 1 == SWAPS_MAX) {
		put.expected = STREAM_ANY_VERSION;
		checkpoint.exposed = UINT64_MAX;
		if (checkpoint.mode.order != ORDER_NONE)
			checkpoint.lessees = group_lessees_unknown();
	}
	if (order->action != ADMIN_DELETE) {
		checkpoint_encode(&checkpoint, &encoded);
		put.version = rng_next(&admin->rng) >> 1 | 1;
	}
	put.bytes = buffer_bytes(&encoded);
	stream_command_encode(&put, out);
	buffer_fini(&encoded);
}

/* The first rejection of a creation may be a race with another client, which the next reads show. */
static void on_put(struct consumer_admin *admin, struct bytes answer)
{
	bool creates = admin->order.action == ADMIN_CREATE;
	struct stream_result result;

	admin->puts++;
	if (stream_result_decode(answer, &result) != OK) {
		end(admin, ADMIN_MALFORMED);
	} else if (result.kind == STREAM_APPLIED) {
		admin->has_changed = true;
		end(admin, ADMIN_DONE);
	} else if (creates && result.kind == STREAM_OVER_LIMIT) {
		end(admin, ADMIN_FULL);
	} else if (creates && admin->puts > 1 && admin->info.groups == 0 && admin->offset > result.first) {
		end(admin, ADMIN_NOT_OLDEST);
	} else if (admin->puts == (creates ? CREATIONS_MAX : SWAPS_MAX)) {
		end(admin, ADMIN_REJECTED);
	} else {
		admin->phase = creates ? ADMIN_AT_INFO : ADMIN_AT_GROUP;
	}
}

/* ---- asking the leader ---- */

static void encode_request(const struct consumer_admin *admin, struct buffer *out)
{
	struct group_operation operation = admin->order.operation;
	struct buffer body = {0};

	operation.group = admin->stored.name;
	operation.flags |= admin->order.is_upgraded && admin->order.idle_until != 0 ? OPERATION_NAMES_HOSTS : 0;
	operation.after = group_receipts_count(admin->group.receipts);
	group_operation_encode(&operation, &body);
	stream_request_encode(&(struct stream_request){admin->request, buffer_bytes(&body)}, out);
	buffer_fini(&body);
}

static void await_idle(struct consumer_admin *admin, msec now)
{
	if (!admin->result.is_on_hold) {
		end(admin, ADMIN_RESUMED);
	} else if (admin->result.running == 0 || now >= admin->order.idle_until) {
		end(admin, admin->result.running == 0 ? ADMIN_DONE : ADMIN_STILL_RUNNING);
	} else {
		admin->order.operation.kind = OPERATION_INSPECT;
		admin->resume_at = now + IDLE_POLL;
	}
}

static void on_result(struct consumer_admin *admin, msec now, struct bytes answer, bool was_resent)
{
	admin->request = rng_next(&admin->rng);
	if (group_result_decode(answer, &admin->result) != OK) {
		end(admin, ADMIN_MALFORMED);
	} else if (group_result_error(&admin->result, was_resent) != OK) {
		fail(admin, group_result_error(&admin->result, was_resent));
	} else if (admin->result.verdict == OPERATION_FOLLOWS_MARK) {
		end(admin, ADMIN_FOLLOWS_MARK);
	} else if (admin->result.verdict != OPERATION_DONE) {
		admin->phase = ADMIN_AT_GROUP;
	} else {
		admin->has_changed = true;
		if (admin->order.operation.kind == OPERATION_REWIND)
			admin->offset += admin->result.lost;
		if (admin->order.idle_until != 0)
			await_idle(admin, now);
		else
			end(admin, ADMIN_DONE);
	}
}

/* ---- the interface ---- */

static struct stream_query query_of(const struct consumer_admin *admin, msec now)
{
	if (admin->phase == ADMIN_AT_TIME)
		return (admin->order.action == ADMIN_LOCATE ? stream_query_offset_at : stream_query_start_at)(
			(msec)admin->order.position.value + now - admin->started_at, admin->order.date);
	if (admin->phase == ADMIN_AT_GROUP)
		return (struct stream_query){STREAM_QUERY_GROUP, .id = admin->order.id};
	if (admin->phase == ADMIN_AT_SCAN)
		return (struct stream_query){STREAM_QUERY_NEXT_GROUP, .id = admin->stored.name};
	return (struct stream_query){.kind = STREAM_QUERY_INFO};
}

enum admin_step consumer_admin_next(struct consumer_admin *admin, msec now, struct buffer *bytes,
	struct client_request *request)
{
	if (admin->phase == ADMIN_AT_END)
		return ADMIN_HAS_ENDED;
	if (admin->phase == ADMIN_AT_LISTED) {
		admin->phase = admin->order.name.size > 0 ? ADMIN_AT_END : ADMIN_AT_SCAN;
		return ADMIN_LISTS;
	}
	if (now < admin->resume_at)
		return ADMIN_WAITS;
	*request = (struct client_request){REQUEST_QUERY, .level = admin->order.is_local ? QUERY_LOCAL : QUERY_STRONG};
	if (admin->phase == ADMIN_AT_PUT) {
		encode_put(admin, bytes);
		*request = (struct client_request){.kind = REQUEST_PROPOSE};
	} else if (admin->phase == ADMIN_AT_LEADER) {
		encode_request(admin, bytes);
		request->is_idempotent = true;
		request->has_effect = admin->order.operation.kind != OPERATION_INSPECT;
	} else {
		const struct stream_query query = query_of(admin, now);

		stream_query_encode(&query, bytes);
	}
	request->bytes = buffer_bytes(bytes);
	return ADMIN_SENDS;
}

void consumer_admin_on_answer(struct consumer_admin *admin, msec now, const struct client_fact *answer, bool was_resent)
{
	if (answer->reason == ERROR_BUSY && admin->info.intake != STREAM_IS_RESTORING)
		admin->resume_at = now + START_POLL;
	else if (answer->reason != OK)
		fail(admin, answer->reason);
	else if (admin->phase == ADMIN_AT_INFO)
		on_info(admin, now, answer->bytes);
	else if (admin->phase == ADMIN_AT_TIME)
		on_time(admin, answer->bytes);
	else if (admin->phase == ADMIN_AT_PUT)
		on_put(admin, answer->bytes);
	else if (admin->phase == ADMIN_AT_LEADER)
		on_result(admin, now, answer->bytes, was_resent);
	else
		on_group(admin, answer->bytes);
}
