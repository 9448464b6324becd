/*
 * group_client_outage.c - gives a client that has run for a long time the whole of options.wait for each outage.
 */
#include "client/group/group_client_internal.h"

void group_client_restart_wait(struct group_client *client, msec now)
{
	client->waits_from = now;
	client->fetch->retry_until = msec_max(client->fetch->retry_until, msec_after(now, client->options.wait));
}

/* The time for which a bulk writer has waited for its input does not count against `wait`. */
void group_client_end_idle(struct group_client *client, msec now)
{
	if (client->options.waiting == WAITS_WHILE_RESPONSIVE && client->attempts == 0 && client->fetch)
		group_client_restart_wait(client, now);
}

/*
 * The member is read-only, perhaps because it is being drained, and all others were tried. That is final only after the
 * wait, and if the catalog is recent. A client that has already written also gets the time to replace a lost member.
 */
bool group_client_seek_writable(struct group_client *client, msec now)
{
	msec waited = now - client->waits_from - (client->session.trail.position > 0 ? GRACE : 0);

	if (waited >= client->options.wait && now - client->fetch->answered_at < GRACE)
		return false;
	client->delivery = DELIVERY_NONE;
	id_table_fini(&client->tried);
	group_client_disconnect(client);
	client->fetch->grace_until = now + GRACE;
	client->fetch->ask_at = now + SEARCH_INTERVAL;
	return true;
}
