/*
 * group_query.c - reads. A strong query first passes raft's barrier. Every query waits until the replica has reached
 * the position that it needs. Then the state answers, or the owner if the group is external. The deadline holds until
 * there is an answer, whoever has to give it.
 */
#include "consensus/member/group_internal.h"

#include "core/base/check.h"
#include "core/base/memory.h"
#include "consensus/member/client_sessions.h"
#include "consensus/member/group_role.h"
#include "consensus/member/group_settings.h"

void group_ask(struct group *group, uint64_t ticket, const struct asked *asked)
{
	struct asked *kept = memory_copy(asked, sizeof *asked);

	ASSERT(number_table_get(&group->asked, ticket) == NULL);   /* tickets are answered once */
	kept->lineage = *raft_lineage(group->raft);
	number_table_put(&group->asked, ticket, kept);
	if (!kept->is_query)
		return;
	group->questions++;
	group->questions_due = msec_min(group->questions_due, kept->deadline);
}

static void free_asked(struct group *group, struct asked *asked)
{
	group->questions -= asked->is_query;
	blob_drop(asked->query);
	memory_free(asked);
}

void group_answer(struct group *group, msec now, uint64_t ticket, enum error outcome, struct bytes answer)
{
	struct asked *asked = number_table_remove(&group->asked, ticket);
	struct group_fact *fact;

	group->now = now;
	if (asked == NULL)
		return;   /* its deadline passed */
	fact = group_tell(group, asked->is_query ? GROUP_ANSWER : GROUP_RESULT);
	fact->ticket = ticket;
	fact->reason = outcome;
	fact->position = asked->position;
	fact->lineage = asked->lineage;
	fact->bytes = answer.size > 0 ? blob_copy(answer) : NULL;
	free_asked(group, asked);
}

void group_pacing_set(struct group *group, const struct group_pacing *pacing, void *owner)
{
	group->pacing = pacing;
	group->pacing_owner = owner;
}

void group_pacing_resume(struct group *group)
{
	group->dirty = true;
}

void group_queries_fini(struct group *group)
{
	for (size_t i = 0; i < group->query_count; i++)
		blob_drop(group->query[i].bytes);
	memory_free(group->query);
	for (size_t i = 0; i < group->asked.count; i++)
		free_asked(group, group->asked.slot[i].value);
	number_table_fini(&group->asked);
}

static struct pending_query *add(struct group *group, const struct pending_query *query)
{
	group->query = memory_grow(group->query, &group->query_capacity, group->query_count + 1, sizeof *group->query);
	group->query[group->query_count] = *query;
	group->dirty = true;
	return &group->query[group->query_count++];
}

static bool can_send(const struct group *group, uint64_t ticket, size_t size)
{
	enum error error = group->pacing->admit(group->pacing_owner, ticket);

	return error == OK ? group->pacing->charge(group->pacing_owner, ticket, size) : error != ERROR_FULL;
}

void group_offer_answer(struct group *group, msec now, uint64_t ticket, struct bytes answer)
{
	struct asked *asked = number_table_get(&group->asked, ticket);

	if (asked == NULL || group->pacing == NULL || can_send(group, ticket, answer.size)) {
		group_answer(group, now, ticket, OK, answer);
		return;
	}
	struct pending_query again = {.ticket = ticket, .level = QUERY_STRONG, .position = asked->position,
		.deadline = asked->deadline, .bytes = blob_keep(asked->query), .answer_size = answer.size, .passed = true};
	struct pending_query *last = add(group, &again), *place = group->query;

	/* The pacing admits the queries of a client in the order of their tickets. */
	while (place->ticket < ticket)
		place++;
	memmove(place + 1, place, (size_t)(last - place) * sizeof *place);
	*place = again;
	group->now = now;
	free_asked(group, number_table_remove(&group->asked, ticket));
}

static void fail(struct group *group, uint64_t ticket, enum error reason)
{
	struct group_fact *fact = group_tell(group, GROUP_ANSWER);

	fact->ticket = ticket;
	fact->reason = reason;
	fact->position = group->replica.position;
}

/* Whether our empty state says nothing about the group: the data is damaged, or is at members that cannot send it now. */
static bool lacks_copy(const struct group *group)
{
	if (group_role(group).has_entries)
		return false;
	return group->genesis.options.self.expect == GENESIS_EXPECT_VETO || genesis_is_vetoed(&group->genesis) ||
		(group_has_lineage(group) && !group->online);
}

void group_query(struct group *group, msec now, const struct group_query *query)
{
	ASSERT(query->ticket != 0);
	group->now = now;
	if (group->query_count + group->questions >= GROUP_QUERIES_MAX) {
		fail(group, query->ticket, ERROR_BUSY);
		return;
	}
	if (group_redirects(group) && query->query.size > 0 && !query->any_history) {
		fail(group, query->ticket, ERROR_FROZEN);
		return;
	}
	if (query->level == QUERY_LOCAL && query->position == 0 && lacks_copy(group)) {
		fail(group, query->ticket, ERROR_NOT_LEADER);
		return;
	}
	add(group, &(struct pending_query){
		.ticket = query->ticket,
		.level = query->level,
		.position = query->position,
		.deadline = query->deadline,
		.bytes = query->query.size > 0 ? blob_copy(query->query) : NULL,
		.passed = query->level == QUERY_LOCAL,
		.takes_snapshot = query->takes_snapshot,
	});
}

void group_read_for_statement(struct group *group)
{
	add(group, &(struct pending_query){.level = QUERY_STRONG,
		.deadline = group->now + group->options.terms.timing.election_timeout});
}

static struct pending_query *query_of(struct group *group, uint64_t read)
{
	for (size_t i = 0; i < group->query_count; i++) {
		if (group->query[i].read == read)
			return &group->query[i];
	}
	return NULL;
}

void group_query_readable(struct group *group, uint64_t read, uint64_t index)
{
	struct pending_query *query = query_of(group, read);

	if (query == NULL)
		return;   /* the query was given up */
	query->passed = true;
	query->index = index;
}

void group_query_failed(struct group *group, uint64_t read)
{
	struct pending_query *query = query_of(group, read);

	if (query == NULL)
		return;
	query->read = 0;
	query->ask_at = group->now + group->options.terms.timing.heartbeat / 4 + 1;
}

static void put_info(const struct group *group, struct buffer *out)
{
	struct store_info info = group_settings_info(group);

	store_info_encode(&info, out);
}

/* Returns false if the owner has no room for the answer. */
static bool answer(struct group *group, struct pending_query *query)
{
	const struct state *state = &group->replica.state;
	struct buffer out = {0};
	struct group_fact *fact;
	void *view = NULL;
	enum error reason = OK;

	if (query->ticket == 0) {
		group_meeting_confirmed(group);
		return true;
	}
	if (query->bytes != NULL &&
		(group->options.external || (group->annex.ops != NULL && group->annex.ops->answers(blob_bytes(query->bytes))))) {
		if (query->answer_size > 0 && !group->pacing->charge(group->pacing_owner, query->ticket, query->answer_size))
			return false;
		group_ask(group, query->ticket, &(struct asked){.is_query = true, .deadline = query->deadline,
			.query = blob_keep(query->bytes), .position = group->replica.position});
		fact = group_tell(group, GROUP_QUESTION);
		fact->ticket = query->ticket;
		fact->deadline = query->deadline;
		fact->position = group->replica.position;
		fact->bytes = blob_keep(query->bytes);
		return true;
	}
	group_set_time(group);
	if (query->bytes != NULL && state->ops->describe != NULL && settings_is_query(blob_bytes(query->bytes)))
		put_info(group, &out);
	else if (query->bytes != NULL && query->takes_snapshot && state->ops->read != NULL)
		reason = state->ops->read(state, &view, blob_bytes(query->bytes), &out);
	else if (query->bytes != NULL)
		reason = state->ops->query(state->self, blob_bytes(query->bytes), &out);
	if (reason == OK && group->pacing != NULL && !group->pacing->charge(group->pacing_owner, query->ticket, out.size)) {
		group_view_fini(&(struct group_view){.ops = state->ops, .self = view});
		buffer_fini(&out);
		return false;
	}
	fact = group_tell(group, GROUP_ANSWER);
	fact->view = view;
	fact->ticket = query->ticket;
	fact->reason = reason;
	fact->position = group->replica.position;
	fact->lineage = *raft_lineage(group->raft);
	fact->bytes = reason == OK && out.size > 0 ? blob_copy(buffer_bytes(&out)) : NULL;
	buffer_fini(&out);
	return true;
}

static bool is_due(const struct group *group, const struct pending_query *query)
{
	if (query->level == QUERY_LOCAL && group_role_awaits_replay(group))
		return false;
	return query->passed && !group->restoring && !group->ending.is_archiving && group->replica.index >= query->index
		&& group->replica.position >= query->position;
}

/* The command may be lost in an election, so it is repeated while the query waits. */
static enum error propose_prerequisite(struct group *group, struct pending_query *query, struct bytes command)
{
	enum error error = group_accepts(group, command) ? client_sessions_refusal(group, 0) : ERROR_OLDER_MEMBER;
	struct buffer prepared = {0};

	if (error != OK || group->now < query->ask_at || !handle_has_room(&group->handle))
		return error;
	query->ask_at = group->now + group->options.terms.timing.election_timeout;
	error = group_prepare(group, &command, &prepared);
	if (error == OK)
		handle_propose(&group->handle, group->now, GROUP_DUE_TICKET, command);
	buffer_fini(&prepared);
	return error;
}

/* Returns false if the query must wait for its prerequisite, or for room for its answer. */
static bool try_answer(struct group *group, struct pending_query *query)
{
	const struct state *state = &group->replica.state;
	struct buffer command = {0};
	enum error error = group->pacing != NULL ? group->pacing->admit(group->pacing_owner, query->ticket) : OK;

	query->index = group->replica.index;   /* a replica that is reset while the query waits must catch up first */
	if (error == ERROR_FULL)
		return false;
	if (error != OK) {
		fail(group, query->ticket, error);
		return true;
	}
	if (query->bytes != NULL && state->ops->prerequisite != NULL)
		state->ops->prerequisite(state->self, blob_bytes(query->bytes), &command);
	if (command.size == 0)
		return answer(group, query);
	error = propose_prerequisite(group, query, buffer_bytes(&command));
	buffer_fini(&command);
	if (error != OK)
		fail(group, query->ticket, error);
	return error != OK;
}

/* Returns whether the query is finished. */
static bool step(struct group *group, struct pending_query *query)
{
	if (is_due(group, query) && try_answer(group, query))
		return true;
	/* Empty histories merge whenever several nodes start at once, which should not fail a read. */
	if (!query->passed && group->replica.frozen && group->replica.live_position > 0 && query->ticket != 0) {
		fail(group, query->ticket, ERROR_FROZEN);
		return true;
	}
	if (group->now >= query->deadline) {
		if (query->ticket != 0)
			fail(group, query->ticket, ERROR_TIMEOUT);
		else
			group->stating = false;
		return true;
	}
	if (!query->passed && query->read == 0 && group->online && group->now >= query->ask_at) {
		query->read = ++group->last_read;
		raft_read(group->raft, group->now, query->read);
	}
	return false;
}

/* Fails the queries that the owner has not answered in time. */
static void expire_questions(struct group *group)
{
	if (group->now < group->questions_due)
		return;
	group->questions_due = MSEC_NEVER;
	for (size_t i = group->asked.count; i-- > 0;) {
		const struct asked *asked = group->asked.slot[i].value;
		uint64_t ticket = group->asked.slot[i].key;

		if (asked->is_query && asked->deadline > group->now)
			group->questions_due = msec_min(group->questions_due, asked->deadline);
		if (!asked->is_query || asked->deadline > group->now)
			continue;
		free_asked(group, number_table_remove(&group->asked, ticket));
		fail(group, ticket, ERROR_TIMEOUT);
	}
}

bool group_queries_turn(struct group *group)
{
	size_t kept = 0;
	uint64_t asked = group->last_read;
	bool has_proposed = false;

	expire_questions(group);
	for (size_t i = 0; i < group->query_count; i++) {
		msec ask_at = group->query[i].ask_at;

		if (step(group, &group->query[i]))
			blob_drop(group->query[i].bytes);
		else
			group->query[kept++] = group->query[i];
		has_proposed |= group->query[i].ask_at != ask_at;
	}
	group->query_count = kept;
	return has_proposed || group->last_read != asked;   /* there is something to send */
}

msec group_queries_deadline(const struct group *group)
{
	msec at = group->questions_due;

	for (size_t i = 0; i < group->query_count; i++) {
		const struct pending_query *query = &group->query[i];

		at = msec_min(at, query->deadline);
		if (query->passed ? query->ask_at > group->now : query->read == 0 && group->online)
			at = msec_min(at, query->ask_at);
	}
	return at;
}
