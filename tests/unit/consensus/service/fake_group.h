/*
 * fake_group.h - groups that do nothing by themselves: what the machine around them tells is noted, what they want is put
 * in by the test. Defines every function of group.h that the machine calls, so the real ones are not linked.
 */
#ifndef TESTS_FAKE_GROUP_H
#define TESTS_FAKE_GROUP_H

#include "core/base/check.h"
#include "core/base/memory.h"
#include "consensus/member/group_annex.h"
#include "consensus/member/client_sessions.h"
#include "consensus/member/group.h"
#include "consensus/member/group_admission.h"
#include "consensus/member/group_gate.h"
#include "consensus/member/group_memory.h"
#include "consensus/member/group_overflow.h"
#include "consensus/member/group_role.h"
#include "consensus/member/group_settings.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#define FAKE_PEERS 8
#define FAKE_QUEUE 4096

struct fake_peer {
	struct id id;
	bool expected, up, closed;
	unsigned ups, downs, messages;
	uint64_t skills;
	enum raft_lane lane;             /* of the last message */
	uint8_t last[64];                /* its first bytes */
	struct group_hello hello;
};

struct group {
	struct id id, self;
	struct group_hello hello;
	uint64_t hello_version;
	struct fake_peer peer[FAKE_PEERS];
	size_t peers;
	struct group_effect effect[FAKE_QUEUE];
	size_t effects, effects_taken;
	struct group_fact fact[FAKE_QUEUE];
	size_t facts, facts_taken;
	uint64_t ticket[FAKE_QUEUE];     /* of every command, in order */
	struct blob *command[FAKE_QUEUE];
	size_t commands;
	struct state state;              /* of no kind, unless a test says so */
	bool refuses_clients;
	struct id_table refused;         /* stays empty */
	struct group_query query;        /* the last */
	size_t room;                     /* commands until it has none */
	struct id voter[FAKE_PEERS];
	size_t voters;
	enum error verdict;              /* of messages */
	bool redirects;
	bool leads, is_misplaced;        /* the second: group_role_rebalance starts a transfer */
	unsigned ticks, left, transferred;
	unsigned turns;                  /* that it was asked what follows */
	uint64_t position;
	struct id dead;
	msec due;
};

static inline struct group *fake_group(const struct id *self, const char *name, uint64_t incarnation)
{
	static const struct state_ops no_ops;
	struct group *group = memory_new(sizeof *group);

	group->state.ops = &no_ops;
	group->self = *self;
	group->id = id_hash(bytes_of_text(name));
	group->hello.incarnation = incarnation;
	group->room = FAKE_QUEUE;
	group->due = MSEC_NEVER;
	return group;
}

void group_free(struct group *group)
{
	if (!group)
		return;
	for (size_t i = group->effects_taken; i < group->effects; i++)
		blob_drop(group->effect[i].payload);
	for (size_t i = group->facts_taken; i < group->facts; i++)
		blob_drop(group->fact[i].bytes);
	for (size_t i = 0; i < group->commands; i++)
		blob_drop(group->command[i]);
	memory_free(group);
}

static inline struct fake_peer *fake_peer(struct group *group, const struct id *id)
{
	for (size_t i = 0; i < group->peers; i++)
		if (id_equal(&group->peer[i].id, id))
			return &group->peer[i];
	ASSERT(group->peers < FAKE_PEERS);
	group->peer[group->peers].id = *id;
	return &group->peer[group->peers++];
}

static inline void fake_send(struct group *group, const struct id *to, enum raft_lane lane, struct blob *message)
{
	group->effect[group->effects++] = (struct group_effect){.kind = GROUP_SEND, .peer = *to, .lane = lane,
		.payload = message};
}

static inline void fake_say(struct group *group, const struct group_fact *fact)
{
	assert_true(group->facts < FAKE_QUEUE);
	group->fact[group->facts++] = *fact;
}

const struct id *group_id(const struct group *group)
{
	return &group->id;
}

void group_hello(const struct group *group, struct group_hello *out)
{
	*out = group->hello;
}

uint64_t group_hello_version(const struct group *group)
{
	return group->hello_version;
}

void group_peer_expected(struct group *group, msec now, const struct id *peer, bool expected)
{
	(void)now;
	fake_peer(group, peer)->expected = expected;
}

void group_peer_capabilities(struct group *group, msec now, const struct id *peer, uint64_t skills)
{
	(void)now;
	fake_peer(group, peer)->skills = skills;
}

void group_peer_up(struct group *group, msec now, const struct id *peer, const struct group_hello *hello)
{
	(void)now;
	fake_peer(group, peer)->up = true;
	fake_peer(group, peer)->ups++;
	fake_peer(group, peer)->hello = *hello;
}

void group_peer_down(struct group *group, msec now, const struct id *peer, bool closed)
{
	(void)now;
	assert_true(fake_peer(group, peer)->up);
	fake_peer(group, peer)->up = false;
	fake_peer(group, peer)->closed = closed;
	fake_peer(group, peer)->downs++;
}

enum error group_receive(struct group *group, msec now, const struct id *peer, enum raft_lane lane, struct bytes message)
{
	(void)now;
	memcpy(fake_peer(group, peer)->last, message.data, message.size < 64 ? message.size : 64);
	assert_true(fake_peer(group, peer)->up);   /* nothing before the hello */
	fake_peer(group, peer)->messages++;
	fake_peer(group, peer)->lane = lane;
	return group->verdict;
}

void group_persisted(struct group *group, msec now, uint64_t token, enum error status)
{
	(void)now;
	fake_say(group, &(struct group_fact){.kind = GROUP_LEADER, .term = token, .reason = status});
}

void group_tick(struct group *group, msec now)
{
	if (now >= group->due)
		group->due = MSEC_NEVER;
	group->ticks++;
}

msec group_deadline(const struct group *group)
{
	return group->due;
}

void group_propose(struct group *group, msec now, uint64_t ticket, struct bytes command)
{
	(void)now;
	group->ticket[group->commands] = ticket;
	group->command[group->commands++] = blob_copy(command);
	group->room--;
}

/* This group grants no sessions. tests/sim/session_test.c covers them with real groups. */
enum error client_sessions_refusal(const struct group *group, msec waited)
{
	(void)group, (void)waited;
	return ERROR_NOT_ALLOWED;
}

bool client_sessions_take(struct group *group, struct session_grant *out)
{
	(void)group, (void)out;
	return false;
}

bool client_sessions_set_demand(struct group *group, msec now, size_t clients, msec since)
{
	(void)group, (void)now, (void)clients, (void)since;
	return false;
}

void client_sessions_propose(struct group *group, msec now, const struct client_entry *entry)
{
	(void)group, (void)now, (void)entry;
	fail();
}

void client_sessions_cancel(struct group *group, uint64_t session, uint64_t owner)
{
	(void)group, (void)session, (void)owner;
}

bool group_memory_set_share(struct group *group, const struct memory_share *share)
{
	(void)group;
	(void)share;
	return false;
}

void group_pacing_set(struct group *group, const struct group_pacing *pacing, void *owner)
{
	(void)group, (void)pacing, (void)owner;
}

void group_pacing_resume(struct group *group)
{
	(void)group;
}

bool group_annex_exists(const struct group *group)
{
	(void)group;
	return false;
}

struct memory_use group_memory_use(const struct group *group)
{
	(void)group;
	return (struct memory_use){.idle_max = UINT64_MAX};
}

void group_memory_attach(struct group *group, struct memory_account *account)
{
	(void)group;
	(void)account;
}

uint64_t group_overflow(const struct group *group)
{
	(void)group;
	return 0;
}

bool group_overflow_halt(struct group *group)
{
	(void)group;
	return false;
}

enum memory_wait group_memory_wait(const struct group *group)
{
	(void)group;
	return MEMORY_WAIT_NONE;
}

const struct voter_budgets *group_memory_voters(const struct group *group)
{
	static const struct voter_budgets none;

	(void)group;
	return &none;
}

uint64_t group_memory_room(const struct group *group)
{
	(void)group;
	return UINT64_MAX;
}

uint64_t group_memory_growth(const struct group *group, struct bytes command)
{
	(void)group;
	return command.size;
}

bool group_memory_fits(const struct group *group, struct bytes command)
{
	return group_memory_growth(group, command) <= group_memory_room(group);
}

enum error group_memory_outcome(const struct group *group, enum error refusal, struct bytes command)
{
	(void)group;
	(void)command;
	return refusal;
}

bool group_has_room(const struct group *group)
{
	return group->room > 0;
}

bool group_role_begin_unit(struct group *group, size_t count, size_t size)
{
	(void)size;
	return (size_t)group->room >= count;
}

void group_query(struct group *group, msec now, const struct group_query *query)
{
	(void)now;
	group->query = *query;
	group->query.query = (struct bytes){NULL, query->query.size};
}

const struct state *group_state(const struct group *group)
{
	return &group->state;
}

void group_leave(struct group *group, msec now)
{
	(void)now;
	group->left++;
}

void group_transfer(struct group *group, msec now)
{
	(void)now;
	group->transferred++;
}

void group_declare_dead(struct group *group, msec now, const struct id *peer)
{
	(void)now;
	group->dead = *peer;
}

void group_set_barred(struct group *group, msec now, bool is_barred)
{
	(void)group, (void)now, (void)is_barred;
}

void group_set_protected(struct group *group)
{
	(void)group;
}

bool group_set_refused(struct group *group, const struct id *peer, bool is_refused)
{
	(void)group, (void)peer, (void)is_refused;
	return false;
}

const struct id_table *group_refused(const struct group *group)
{
	return &group->refused;
}

void group_peer_relay(struct group *group, const struct id *peer, const struct address *relay)
{
	(void)group, (void)peer, (void)relay;
}

void group_set_wall(struct group *group, msec now, msec wall)
{
	(void)group;
	(void)now;
	(void)wall;
}

void group_peer_host(struct group *group, const struct id *peer, const char *host)
{
	(void)group;
	(void)peer;
	(void)host;
}

bool group_refuses_clients(const struct group *group)
{
	return group->refuses_clients;
}

bool group_role_is_blocked(const struct group *group)
{
	(void)group;
	return false;
}

void group_role_withdraw(struct group *group, uint64_t ticket)
{
	(void)group, (void)ticket;
}

bool group_redirects(const struct group *group)
{
	return group->redirects;
}

size_t group_histories(const struct group *group, struct profile out[GROUP_HISTORIES_MAX])
{
	out[0] = (struct profile){.lineage = group->hello.lineage, .position = group->position, .redirects = group->redirects};
	return 1;
}

enum error group_discard(struct group *group, msec now, const struct id *lineage)
{
	(void)now;
	(void)lineage;
	return group->verdict;
}

enum error group_gate_open(struct group *group, msec now, unsigned level)
{
	(void)level;
	(void)now;
	return group->verdict;
}

void group_gate_set_network_level(struct group *group, unsigned level)
{
	(void)group;
	(void)level;
}

bool group_next_effect(struct group *group, struct group_effect *out)
{
	group->turns++;
	if (group->effects_taken == group->effects)
		return false;
	*out = group->effect[group->effects_taken++];
	return true;
}

bool group_next_fact(struct group *group, struct group_fact *out)
{
	if (group->facts_taken == group->facts)
		return false;
	*out = group->fact[group->facts_taken++];
	return true;
}

void group_status_unhashed(const struct group *group, struct group_status *out)
{
	group_status(group, out);
}

void group_status(const struct group *group, struct group_status *out)
{
	*out = (struct group_status){.incarnation = group->hello.incarnation, .position = group->position};
}

bool group_member_at(const struct group *group, size_t n, struct group_member *out)
{
	if (n >= group->voters)
		return false;
	*out = (struct group_member){.member.peer = group->voter[n], .member.incarnation = 1, .voter = true};
	return true;
}

bool group_leads(const struct group *group)
{
	return group->leads;
}

struct group_role group_role(const struct group *group)
{
	return (struct group_role){.position = group->position, .is_online = true};
}

uint64_t group_role_generation(const struct group *group)
{
	(void)group;
	return 0;
}

bool group_settings_has_own_quota(const struct group *group)
{
	return group_role_generation(group) == 0;
}

uint64_t group_settings_quota(const struct group *group)
{
	(void)group;
	return UINT64_MAX;
}

bool group_role_rebalance(struct group *group, msec now)
{
	bool moves = group->is_misplaced;

	(void)now;
	group->is_misplaced = false;
	group->transferred += moves;
	return moves;
}

void group_check(const struct group *group)
{
	assert_true(group->effects < FAKE_QUEUE && group->facts < FAKE_QUEUE);
}

#endif
