/*
 * attendance.c - see attendance.h.
 */
#include "cmd/mosaik-gateway/attendance.h"

#include <stdio.h>
#include <string.h>

#include "cmd/mosaik-gateway/task.h"
#include "core/base/memory.h"
#include "node/presence.h"
#include "program/client/client_rows.h"

#define POST_EVERY 5000 /* msec */

struct attendee {
	enum client_role role;
	struct id store;
	char group[ENTRY_NAME_MAX + 1], token[TOKEN_NAME_SIZE];
	msec first_at, last_at;
};

static enum client_role role_of(enum api_action action)
{
	if (action == API_DO_CLAIM || action == API_DO_RENEW_JOB)
		return CLIENT_ROLE_WORKER;
	if (action == API_DO_GROUP_CLAIM || action == API_DO_GROUP_RENEW)
		return CLIENT_ROLE_MEMBER;
	return action == API_DO_WATCH ? CLIENT_ROLE_WATCHER : CLIENT_ROLE_OTHER;
}

/* The renewal of a record names no group, so it counts for all groups of its token. */
static void prolong_members(struct attendees *attendance, const struct id *stream, const char *token, msec now)
{
	TABLE_EACH (struct attendee, row, &attendance->rows)
		if (id_equal(&row->store, stream) && strcmp(row->token, token) == 0)
			row->last_at = now;
}

void attendance_note(struct attendees *attendance, const struct task *task)
{
	enum client_role role = role_of(task->request.action);
	struct id store = task->user.channel->client.group;

	if (role == CLIENT_ROLE_OTHER || (role == CLIENT_ROLE_MEMBER && id_from_text(task->request.name, &store) != OK))
		return;
	const char *token = task_token_name(task), *group = role == CLIENT_ROLE_MEMBER ? task->request.group.name : "";
	char text[ENTRY_NAME_MAX + TOKEN_NAME_SIZE + 16];

	if (task->request.action == API_DO_GROUP_RENEW) {
		prolong_members(attendance, &store, token, task_now(task));
		return;
	}
	snprintf(text, sizeof text, "%u %s %s", role, token, group);
	const struct id key = id_derive(&store, bytes_of_text(text));
	struct attendee *row = id_table_get(&attendance->rows, &key);

	if (!row && attendance->rows.count < PRESENCE_CLIENTS_MAX - 1) {
		row = memory_new(sizeof *row);
		*row = (struct attendee){.role = role, .store = store, .first_at = task->received_at};
		snprintf(row->group, sizeof row->group, "%s", group);
		snprintf(row->token, sizeof row->token, "%s", token);
		id_table_put(&attendance->rows, &key, row);
		attendance->post_at = 0;
	}
	if (row)
		row->last_at = task_now(task);
}

static void expire(struct attendees *attendance, msec now)
{
	for (size_t i = attendance->rows.count; i-- > 0;) {
		const struct id key = attendance->rows.slot[i].key;
		const struct attendee *row = attendance->rows.slot[i].value;

		if (now - row->last_at >= ATTENDANCE_LINGER)
			memory_free(id_table_remove(&attendance->rows, &key));
	}
}

static struct bytes printable(const char *text)
{
	return bytes_of_text(card_is_name(bytes_of_text(text)) ? text : "");
}

static void post(struct attendees *attendance, struct catalog_client *catalog, msec now)
{
	struct report_client *client = memory_new((1 + attendance->rows.count) * sizeof *client);
	char host[ENTRY_HOST_MAX + 1];
	size_t count = 1;

	client[0] = client_rows_own(catalog, CLIENT_ROLE_GATEWAY, host);
	client[0].address = printable(attendance->address);
	TABLE_EACH (const struct attendee, row, &attendance->rows) {
		struct report_client *caller = &client[count++];

		*caller = client[0];
		caller->role = row->role;
		caller->store = row->store;
		caller->group = printable(row->group);
		caller->token = printable(row->token);
		caller->age = now - row->first_at;
	}
	node_show_clients(catalog->node, now, &attendance->witness, client, count);
	memory_free(client);
}

msec attendance_tick(struct attendees *attendance, struct catalog_client *catalog, struct list *tasks)
{
	msec now = catalog_client_now(catalog);

	if (now < attendance->post_at && id_equal(&attendance->witness, &catalog->fetch.member))
		return attendance->post_at;
	LIST_EACH_OF (struct task, task, place, tasks)
		if (task->phase == TASK_RUNNING && task->exchange && task->user.channel)
			attendance_note(attendance, task);
	expire(attendance, now);
	attendance->witness = catalog->fetch.member;
	attendance->post_at = now + POST_EVERY;
	post(attendance, catalog, now);
	return attendance->post_at;
}

void attendance_fini(struct attendees *attendance)
{
	id_table_free_all(&attendance->rows);
}
