/*
 * default_bind.c - see default_bind.h.
 */
#include "cmd/mosaik-bootstrap/default_bind.h"

#include <string.h>

#include "program/host/known_stores_file.h"
#include "program/options/notice.h"
#include "program/options/state_directory.h"
#include "node/known_stores.h"

#define EVERY_ADDRESS "*:6677"
#define LOOPBACK "127.0.0.1:6677"
#define ANY_PORT "*:0" /* no peer dials the far end of a tunnel first */

/* The first host of a cluster often names no peer, because the others name it. */
static bool remembers_other_host(const struct bootstrap_settings *settings, const struct id *self)
{
	char home[STATE_PATH_SIZE], host[ENTRY_HOST_MAX + 1];
	const char *own = session_host_name(&settings->common, host);
	struct known_stores known = {0};
	bool is_found = false;

	if (!settings->data && !state_path(&settings->common.network, NULL, home))
		return false;
	known_stores_file_peek(settings->data ? settings->data : home, &settings->common.network, &known);
	for (size_t i = 0; i < known.stores.count; i++) {
		const struct seen_store *seen = known.stores.slot[i].value;

		is_found |= seen->kind != KNOWN_PRODUCER && seen->is_durable && seen->fate != FATE_DISMISSED &&
			!id_equal(&seen->peer, self) && strcmp(seen->host, own ? own : "") != 0;
	}
	known_stores_fini(&known);
	return is_found;
}

const char *default_bind(const struct bootstrap_settings *settings, const struct id *self)
{
	const struct common *common = &settings->common;

	if (settings->stdio)
		return ANY_PORT;
	if (common->secret_strength != SECRET_SHORT || common->bind_text || common->peers.count > 0 || common->ways != 0 ||
		settings->advertise || remembers_other_host(settings, self))
		return EVERY_ADDRESS;
	notice("listening on " LOOPBACK " only, because the network secret has fewer than %d bytes; to serve other hosts, "
	       "create a secret with 'mosaik key network FILE', or add -b '" EVERY_ADDRESS "'",
		SECRET_PHRASE_MIN);
	return LOOPBACK;
}
