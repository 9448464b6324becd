/*
 * client_wire.c - see client_wire.h. Each message is a CBOR array that starts with its kind.
 */
#include "consensus/service/client_wire.h"

#include <string.h>

#include "core/base/memory.h"
#include "consensus/member/group_role.h"
#include "consensus/service/unit.h"
#include "core/wire/cbor.h"
#include "core/wire/level.h"

#define FIELDS_MAX 7
#define WIRE_STAGE 11
#define STATUS_ITEMS 16
#define MEMBER_ITEMS 7
#define MEMBERS_MAX 4096

/* Outcomes by their number on the wire, which never changes. */
static const enum error outcomes[] = {
	OK, ERROR_BUSY, ERROR_NOT_LEADER, ERROR_FROZEN, ERROR_TIMEOUT, ERROR_INDETERMINATE, ERROR_MALFORMED, ERROR_NOT_ALLOWED,
	ERROR_BAD_TEXT, ERROR_STREAM_NOT_FOUND, ERROR_OLDER_MEMBER, ERROR_NO_PERMISSION, ERROR_GRACEFUL,
	ERROR_NO_CAPACITY,
	ERROR_STALE,   /* only from replicated streams */
};
#define OUTCOME_INDETERMINATE 5
#define OUTCOMES (sizeof outcomes / sizeof *outcomes)

static uint64_t outcome_number(enum error outcome)
{
	for (uint64_t i = 0; i < OUTCOMES; i++)
		if (outcomes[i] == outcome)
			return i;
	return OUTCOME_INDETERMINATE;
}

/* ---- requests ---- */

static size_t request_fields(uint64_t kind)
{
	static const uint8_t fields[] = {
		[REQUEST_PROPOSE] = 4,
		[REQUEST_QUERY] = 6,
		[REQUEST_STATUS] = 2,
		[REQUEST_FOLLOW] = 5,
		[REQUEST_LEAVE] = 2,
		[REQUEST_ADMIN] = 4,
		[REQUEST_HISTORIES] = 2,
		[REQUEST_HEALTH] = 2,
		[WIRE_STAGE] = 3,
		[REQUEST_SEAL] = 7,
	};

	return kind < sizeof fields ? fields[kind] : 0;
}

static struct blob *encode_stage(const struct client_request *request)
{
	struct buffer out = {0};

	cbor_put_array(&out, request_fields(WIRE_STAGE));
	cbor_put_uint(&out, WIRE_STAGE);
	cbor_put_uint(&out, request->ticket);
	cbor_put_bytes(&out, request->bytes);
	return blob_from_buffer(&out);
}

struct blob *client_wire_request(const struct client_request *request)
{
	bool has_snapshot = request->kind == REQUEST_QUERY && request->snapshot != SNAPSHOT_NONE;
	bool has_unit = request->kind == REQUEST_PROPOSE && request->unit != 0;
	bool is_chained = request->kind == REQUEST_PROPOSE && request->is_chained && !has_unit;
	struct buffer out = {0};

	if (request->is_staged)
		return encode_stage(request);
	cbor_put_array(&out, request_fields(request->kind) + has_snapshot + is_chained + request->is_detailed + (has_unit ? 2 : 0));
	cbor_put_uint(&out, request->kind);
	cbor_put_uint(&out, request->ticket);
	switch (request->kind) {
	case REQUEST_PROPOSE:
		cbor_put_bytes(&out, request->bytes);
		cbor_put_bool(&out, request->feed);
		if (is_chained)
			cbor_put_bool(&out, true);
		if (has_unit) {
			cbor_put_uint(&out, unit_number(request->unit));
			cbor_put_uint(&out, unit_count(request->unit));
		}
		break;
	case REQUEST_QUERY:
		cbor_put_uint(&out, request->level);
		cbor_put_uint(&out, request->position);
		cbor_put_uint(&out, request->wait);
		cbor_put_bytes(&out, request->bytes);
		if (has_snapshot)
			cbor_put_uint(&out, request->snapshot);
		break;
	case REQUEST_FOLLOW:
		cbor_put_uint(&out, request->what);
		cbor_put_uint(&out, request->position);
		cbor_put_bytes(&out, request->bytes);
		if (request->is_detailed)
			cbor_put_bool(&out, true);
		break;
	case REQUEST_ADMIN:
		cbor_put_uint(&out, request->verb);
		cbor_put_id(&out, &request->peer);
		break;
	case REQUEST_SEAL:
		cbor_put_id(&out, &request->seal.grant.history);
		cbor_put_uint(&out, request->seal.grant.session);
		cbor_put_uint(&out, request->seal.sequence);
		cbor_put_uint(&out, request->seal.floor);
		cbor_put_bool(&out, request->seal.is_repeat);
		break;
	case REQUEST_STATUS:
	case REQUEST_LEAVE:
	case REQUEST_HISTORIES:
	case REQUEST_HEALTH:
		break;
	}
	return blob_from_buffer(&out);
}

static void decode_fields(struct cbor *in, struct client_request *request)
{
	switch (request->kind) {
	case REQUEST_PROPOSE:
		request->bytes = cbor_bytes(in);
		request->feed = !request->is_staged && cbor_bool(in);
		break;
	case REQUEST_QUERY:
		request->level = (enum query_level)cbor_uint_up_to(in, QUERY_STRONG);
		request->position = cbor_uint(in);
		request->wait = cbor_uint(in);
		request->bytes = cbor_bytes(in);
		break;
	case REQUEST_FOLLOW:
		request->what = (enum follow_what)cbor_uint_up_to(in, FOLLOW_ALL_CHANGES);
		request->position = cbor_uint(in);
		request->bytes = cbor_bytes(in);
		break;
	case REQUEST_ADMIN:
		request->verb = (enum client_verb)cbor_uint_up_to(in, VERB_OPEN_LEVEL(level_latest()));
		request->peer = cbor_id(in);
		break;
	case REQUEST_SEAL:
		request->seal.grant.history = cbor_id(in);
		request->seal.grant.session = cbor_uint(in);
		request->seal.sequence = cbor_uint(in);
		request->seal.floor = cbor_uint(in);
		request->seal.is_repeat = cbor_bool(in);
		if (request->seal.grant.session != 0 && request->seal.floor >= request->seal.sequence)
			cbor_fail(in);
		break;
	case REQUEST_STATUS:
	case REQUEST_LEAVE:
	case REQUEST_HISTORIES:
	case REQUEST_HEALTH:
		break;
	}
	if (request->bytes.size > GROUP_COMMAND_MAX)
		cbor_fail(in);
}

static uint64_t decode_unit(struct cbor *in)
{
	uint64_t number = cbor_uint_up_to(in, UNIT_COMMANDS_MAX);
	uint64_t count = cbor_uint_up_to(in, UNIT_COMMANDS_MAX);

	if (number == 0 || number > count)
		cbor_fail(in);
	return unit_position(number, count);
}

enum error client_wire_decode_request(struct bytes message, struct client_request *out)
{
	struct client_request read = {0};
	__attribute__((uninitialized)) struct cbor in;

	size_t fields = cbor_init_list(&in, message, FIELDS_MAX);
	uint64_t kind = cbor_uint(&in);
	bool has_snapshot = kind == REQUEST_QUERY && fields == request_fields(kind) + 1;
	bool has_unit = kind == REQUEST_PROPOSE && fields == request_fields(kind) + 2;
	bool is_chained = kind == REQUEST_PROPOSE && fields == request_fields(kind) + 1;
	read.is_detailed = kind == REQUEST_FOLLOW && fields == request_fields(kind) + 1;
	if (fields == 0 || fields != request_fields(kind) + has_snapshot + is_chained + read.is_detailed + (has_unit ? 2 : 0))
		return ERROR_MALFORMED;
	read.is_staged = kind == WIRE_STAGE;
	read.kind = read.is_staged ? REQUEST_PROPOSE : (enum client_request_kind)kind;
	read.ticket = cbor_uint(&in);
	if (read.ticket == 0)
		cbor_fail(&in);
	decode_fields(&in, &read);
	if (is_chained)
		read.is_chained = cbor_bool(&in);
	if (read.is_detailed && !cbor_bool(&in))
		cbor_fail(&in);
	if (has_unit)
		read.unit = decode_unit(&in);
	if (has_snapshot)
		read.snapshot = (enum client_snapshot)cbor_uint_up_to(&in, SNAPSHOT_CONTINUE);
	if (cbor_end(&in) != OK || has_snapshot != (read.snapshot != SNAPSHOT_NONE) || is_chained != read.is_chained)
		return ERROR_MALFORMED;
	*out = read;
	return OK;
}

/* ---- replies ---- */

struct blob *client_wire_reply(const struct client_reply *reply)
{
	struct buffer out = {0};
	bool is_event = reply->kind == REPLY_EVENT;

	cbor_put_array(&out, is_event ? 6u + (reply->ends != 0) : 5);
	cbor_put_uint(&out, reply->kind);
	cbor_put_uint(&out, reply->ticket);
	cbor_put_uint(&out, is_event ? (uint64_t)reply->event : outcome_number(reply->outcome));
	cbor_put_uint(&out, reply->position);
	if (is_event)
		cbor_put_uint(&out, reply->term);
	cbor_put_bytes(&out, reply->bytes);
	if (reply->ends != 0)
		cbor_put_uint(&out, reply->ends);
	return blob_from_buffer(&out);
}

enum error client_wire_decode_reply(struct bytes message, struct client_reply *out)
{
	struct client_reply read = {0};
	struct cbor in;

	size_t fields = cbor_init_list(&in, message, FIELDS_MAX);
	uint64_t kind = cbor_uint(&in);
	if ((kind != REPLY_RESULT || fields != 5) && (kind != REPLY_EVENT || fields < 6))
		return ERROR_MALFORMED;
	read.kind = (enum client_reply_kind)kind;
	read.ticket = cbor_uint(&in);
	if (kind == REPLY_EVENT)
		read.event = (enum client_event)cbor_uint_up_to(&in, EVENT_STATUS);
	else
		read.outcome = outcomes[cbor_uint_up_to(&in, OUTCOMES - 1)];
	read.position = cbor_uint(&in);
	if (kind == REPLY_EVENT)
		read.term = cbor_uint(&in);
	read.bytes = cbor_bytes(&in);
	if (fields == 7)
		read.ends = (unsigned)cbor_uint_up_to(&in, ENDS_PREFIX | ENDS_KEY);
	if (cbor_end(&in) != OK || (fields == 7 && read.ends == 0))
		return ERROR_MALFORMED;
	*out = read;
	return OK;
}

/* ---- status ---- */

void client_wire_put_status(struct buffer *out, const struct group_status *status)
{
	cbor_put_array(out, STATUS_ITEMS);
	cbor_put_id(out, &status->lineage);
	cbor_put_uint(out, status->incarnation);
	cbor_put_uint(out, status->role);
	cbor_put_uint(out, status->term);
	cbor_put_id(out, &status->leader);
	cbor_put_uint(out, status->commit);
	cbor_put_uint(out, status->position);
	cbor_put_uint(out, status->log_first);
	cbor_put_uint(out, status->log_last);
	cbor_put_uint(out, status->voters);
	cbor_put_uint(out, status->voters_up);
	cbor_put_uint(out, status->crashes_tolerated);
	cbor_put_bool(out, status->online);
	cbor_put_bool(out, status->joint);
	cbor_put_bool(out, status->frozen);
	cbor_put_id(out, &status->state_hash);
}

struct group_status client_wire_get_status(struct cbor *in)
{
	struct group_status status;

	cbor_array_of(in, STATUS_ITEMS);
	status.lineage = cbor_id(in);
	status.incarnation = cbor_uint(in);
	status.role = (enum raft_role)cbor_uint_up_to(in, RAFT_IS_LEADER);
	status.term = cbor_uint(in);
	status.leader = cbor_id(in);
	status.commit = cbor_uint(in);
	status.position = cbor_uint(in);
	status.log_first = cbor_uint(in);
	status.log_last = cbor_uint(in);
	status.voters = (uint8_t)cbor_uint_up_to(in, UINT8_MAX);
	status.voters_up = (uint8_t)cbor_uint_up_to(in, UINT8_MAX);
	status.crashes_tolerated = (uint8_t)cbor_uint_up_to(in, UINT8_MAX);
	status.online = cbor_bool(in);
	status.joint = cbor_bool(in);
	status.frozen = cbor_bool(in);
	status.state_hash = cbor_id(in);
	status.health = health_estimate(&status);
	return status;
}

void client_wire_put_health(struct buffer *out, const struct health *health)
{
	cbor_put_array(out, 3);
	cbor_put_uint(out, health->level);
	cbor_put_uint(out, health->survives);
	cbor_put_uint(out, health->own);
}

struct health client_wire_get_health(struct cbor *in)
{
	struct health health = {.is_estimate = false};

	cbor_array_of(in, 3);
	health.level = (enum health_level)cbor_uint_up_to(in, HEALTH_GOOD);
	health.survives = (uint8_t)cbor_uint_up_to(in, VOTERS_MAX);
	health.own = condition_of_number(cbor_uint(in));
	return health;
}

static void put_member(struct buffer *out, const struct group_member *member, bool with_health)
{
	cbor_put_array(out, with_health ? MEMBER_ITEMS + 2 : MEMBER_ITEMS);
	cbor_put_id(out, &member->member.peer);
	cbor_put_uint(out, member->member.incarnation);
	cbor_put_uint(out, member->preference);
	cbor_put_bool(out, member->voter);
	cbor_put_bool(out, member->leader);
	cbor_put_bool(out, member->up);
	cbor_put_uint(out, member->match);
	if (with_health) {
		cbor_put_uint(out, member->condition);
		cbor_put_text(out, bytes_of_text(member->host));
	}
}

static struct group_member get_member(struct cbor *in, bool with_health)
{
	struct group_member member = {.match = 0};
	struct bytes host;

	cbor_array_of(in, with_health ? MEMBER_ITEMS + 2 : MEMBER_ITEMS);
	member.member.peer = cbor_id(in);
	member.member.incarnation = cbor_uint(in);
	member.preference = (enum preference)cbor_uint_up_to(in, PREFER_OBSERVER);
	member.voter = cbor_bool(in);
	member.leader = cbor_bool(in);
	member.up = cbor_bool(in);
	member.match = cbor_uint(in);
	member.condition = member.up ? CONDITION_OK : CONDITION_DOWN;
	if (!with_health)
		return member;
	member.condition = condition_of_number(cbor_uint(in));
	host = cbor_text(in);
	if (host.size > ENTRY_HOST_MAX)
		cbor_fail(in);
	else if (host.size > 0)
		memcpy(member.host, host.data, host.size);
	return member;
}

void client_wire_status(const struct group *group, const struct id *self, enum status_detail detail, struct buffer *out)
{
	bool with_health = detail == STATUS_WITH_HEALTH;
	struct group_status status;
	struct group_member member;
	size_t count = 0;

	(detail == STATUS_UNHASHED ? group_status_unhashed : group_status)(group, &status);
	while (count < MEMBERS_MAX && group_member_at(group, count, &member))
		count++;
	cbor_put_array(out, with_health ? 4 : 3);
	client_wire_put_status(out, &status);
	cbor_put_id(out, self);
	if (with_health)
		client_wire_put_health(out, &status.health);
	cbor_put_array(out, count);
	for (size_t n = 0; n < count && group_member_at(group, n, &member); n++)
		put_member(out, &member, with_health);
}

enum error client_status_decode(struct bytes bytes, struct client_status *out)
{
	struct client_status read = {0};
	struct cbor in;
	size_t fields;
	bool with_health;

	fields = cbor_init_list(&in, bytes, 4);
	with_health = fields == 4;
	if (fields < 3)
		return ERROR_MALFORMED;
	read.status = client_wire_get_status(&in);
	read.peer = cbor_id(&in);
	if (with_health)
		read.status.health = client_wire_get_health(&in);
	read.member_count = cbor_array(&in, MEMBERS_MAX);
	read.member = memory_new((read.member_count + 1) * sizeof *read.member);
	for (size_t n = 0; n < read.member_count; n++)
		read.member[n] = get_member(&in, with_health);
	if (cbor_end(&in) != OK) {
		client_status_fini(&read);
		return ERROR_MALFORMED;
	}
	*out = read;
	return OK;
}

void client_status_fini(struct client_status *status)
{
	memory_free(status->member);
	*status = (struct client_status){0};
}

/* ---- histories ---- */

uint64_t client_one_history(const struct id *lineage)
{
	return UINT64_C(1) << 63 | bytes_get_be64(lineage->byte) >> 24;
}

void client_wire_histories(const struct group *group, struct buffer *out)
{
	struct profile history[GROUP_HISTORIES_MAX];
	size_t count = group_histories(group, history);

	cbor_put_array(out, count);
	for (size_t i = 0; i < count; i++)
		profile_put(out, &history[i]);
}

enum error client_histories_decode(struct bytes bytes, struct client_histories *out)
{
	struct client_histories read = {0};
	struct cbor in;

	cbor_init(&in, bytes);
	read.count = cbor_array(&in, GROUP_HISTORIES_MAX);
	for (size_t i = 0; i < read.count; i++)
		read.history[i] = profile_get(&in);
	if (cbor_end(&in) != OK || read.count == 0)
		return ERROR_MALFORMED;
	*out = read;
	return OK;
}
