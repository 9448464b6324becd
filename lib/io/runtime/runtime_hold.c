/*
 * runtime_hold.c - keeps inbound links and their messages from the node while it waits for the policy (access/policy_wait.h).
 *
 * The peer only sees a slow answer. A policy that refuses it ends the link, which the node then never sees.
 */
#include "core/base/memory.h"
#include "core/base/queue.h"
#include "io/links/links.h"
#include "io/links/unix_links.h"
#include "node/node_access.h"
#include "io/runtime/runtime_internal.h"

/* For one link. A peer sends little before its handshake is answered. */
#define HELD_MESSAGES_MAX 256
#define HELD_BYTES_MAX (4u << 20)

struct held_link {
	enum protocol protocol;
	struct link link;
	struct queue messages; /* struct blob * */
	size_t bytes;
};

static void free_held(struct held_link *held)
{
	struct blob *message;

	while (queue_take(&held->messages, (void *)&message, sizeof(struct blob *)))
		blob_drop(message);
	queue_fini(&held->messages);
	memory_free(held);
}

static void release(struct runtime *runtime, msec now, struct held_link *held)
{
	enum error error = OK;
	struct blob *message;

	runtime->events++;
	node_linked(runtime->node, now, held->protocol, &held->link);
	while (error == OK && queue_take(&held->messages, (void *)&message, sizeof(struct blob *))) {
		error = node_received(runtime->node, now, held->protocol, held->link.id, message);
		blob_drop(message);
	}
	if (error != OK && !unix_links_end(runtime->unix_links, held->link.id, error))
		links_close(runtime->links, held->link.id, error);
	free_held(held);
}

bool runtime_hold_link(struct runtime *runtime, enum protocol protocol, const struct link *link)
{
	if (link->id % 2 == 0 || (protocol != PROTOCOL_GROUPS && protocol != PROTOCOL_STREAMS) ||
		!policy_wait_holds(&runtime->access.wait, runtime_now(runtime), &link->peer, link->certificate))
		return false;
	struct held_link *held = memory_new(sizeof *held);
	*held = (struct held_link){.protocol = protocol, .link = *link};
	number_table_put(&runtime->access.held, link->id, held);
	log_event(&runtime->log, LOG_INFO, runtime_now(runtime), "access", "waiting for the policy host=%s",
		link->certificate ? link->certificate->name : "-");
	return true;
}

bool runtime_holds_links(const struct runtime *runtime)
{
	return runtime->access.held.count > 0;
}

bool runtime_is_held(const struct runtime *runtime, link_id link)
{
	return runtime->access.held.count > 0 && number_table_get(&runtime->access.held, link);
}

enum error runtime_hold_message(struct runtime *runtime, link_id link, struct blob *message)
{
	struct held_link *held = number_table_get(&runtime->access.held, link);

	held->bytes += blob_size(message);
	if (held->bytes > HELD_BYTES_MAX || held->messages.count == HELD_MESSAGES_MAX)
		return ERROR_BUSY;
	*(struct blob **)queue_put(&held->messages, sizeof(struct blob *)) = blob_keep(message);
	return OK;
}

void runtime_drop_held(struct runtime *runtime, link_id link)
{
	free_held(number_table_remove(&runtime->access.held, link));
}

void runtime_release_held(struct runtime *runtime, msec now)
{
	struct runtime_access *state = &runtime->access;

	if (!policy_wait_is_over(&state->wait, now))
		node_update_policy_wait(runtime->node, NULL, &state->wait);
	for (size_t i = 0; i < state->held.count;) {
		struct held_link *held = state->held.slot[i].value;

		if (policy_wait_holds(&state->wait, now, &held->link.peer, held->link.certificate))
			i++;
		else
			release(runtime, now, number_table_remove(&state->held, held->link.id));
	}
}
