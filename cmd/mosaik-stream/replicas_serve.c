/* replicas_serve.c - `serve`: runs one replica of a stream until the program is stopped. */
#include <signal.h>

#include "cmd/shared/locks/lock_service.h"
#include "cmd/mosaik-stream/replicas.h"
#include "cmd/shared/options/rules.h"
#include "cmd/shared/options/timing.h"
#include "cmd/shared/host/retention_text.h"
#include "cmd/shared/host/stream_member.h"
#include "io/os/needs.h"

struct stream_server {
	struct session session;
	struct participant participant;
	struct stream_member_options options;
	struct stream_member *member;
	struct lock_service *locks; /* NULL: this node is no lock server */
};

static void on_fact(struct stream_server *server, msec now, const struct node_fact *fact)
{
	struct group_fact of_group;

	if (lock_service_on_fact(server->locks, now, fact) || stream_member_fact(server->member, now, fact))
		return;
	if (participant_fact(&server->participant, now, fact, &of_group))
		blob_drop(of_group.bytes);
	else if (session_hear(&server->session, fact))
		participant_leave(&server->participant, now, EXIT_REFUSED);
}

static void turn(void *self, msec now)
{
	struct stream_server *server = self;
	bool was_ready = stream_member_is_ready(server->member);
	struct node_fact fact;

	while (node_next_fact(runtime_node(server->session.runtime), &fact))
		on_fact(server, now, &fact);
	if (!server->session.leaving && session_is_late(&server->session, now)) {
		server->session.deadline = MSEC_NEVER;
		participant_leave(&server->participant, now, EXIT_DEADLINE);
	}
	lock_service_turn(server->locks, now);
	stream_member_turn(server->member, now);
	participant_turn(&server->participant, now);
	if (!was_ready && stream_member_is_ready(server->member))
		session_ready(&server->session);
}

static msec deadline(void *self)
{
	const struct stream_server *server = self;

	return msec_min(session_deadline(&server->session),
		msec_min(stream_member_deadline(server->member), participant_deadline(&server->participant)));
}

static void on_signal(void *self, int number)
{
	struct stream_server *server = self;

	if (number == SIGUSR1)
		participant_stats(&server->participant);
	else
		participant_leave(&server->participant, runtime_now(server->session.runtime), EXIT_YES);
}

static void closing(void *self)
{
	struct stream_server *server = self;

	lock_service_close(server->locks);
	participant_close(&server->participant);
}

static int attach(void *self, struct group *group)
{
	struct stream_server *server = self;

	return stream_member_open(&server->participant, group, &server->options, &server->member);
}

static void detach(void *self)
{
	stream_member_close(((struct stream_server *)self)->member);
}

int replicas_serve(const struct stream_invocation *invocation)
{
	static const struct program program = {turn, deadline, on_signal};
	const struct stream_settings *settings = invocation->settings;
	struct stream_server server = {.options = {retention_text_parse(&settings->keep), settings->retry}};
	const struct session_options how = {.common = &settings->common,
		.program = &program,
		.self = &server,
		.closing = closing};

	if (!settings->data)
		usage_error("serve needs --data DIR: a replicated stream is always on disk");
	if (settings->expect > VOTERS_MAX)
		usage_error("--expect: a stream can start with at most %d replicas", VOTERS_MAX);
	timing_check(settings->lan, settings->wan);
	char *listed = stream_member_listed(invocation->name);
	struct participant_options options = {.name = invocation->name,
		.listed = listed,
		.policy = rule_policy(&settings->common),
		.data = settings->data,
		.attach = attach,
		.detach = detach,
		.self = &server,
		.lan = settings->lan,
		.wan = settings->wan,
		.expect = (uint8_t)settings->expect,
		.on_stop = settings->vote.is_kept ? STOP_KEEPS_VOTE : STOP_LEAVES,
		.preference = settings->vote.never ? PREFER_OBSERVER : PREFER_NORMAL,
		.join_only = settings->vote.never};

	stream_member_configure(&options);
	needs_stores(1);
	participant_open(&server.participant, &server.session, &how, &options);
	memory_free(listed);
	server.locks = lock_service_open_beside(&server.participant);
	return session_run(&server.session);
}
