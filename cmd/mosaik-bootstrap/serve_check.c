/*
 * serve_check.c - see serve_check.h.
 */
#include "cmd/mosaik-bootstrap/serve_check.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/memory.h"
#include "cmd/options/state_directory.h"
#include "keys/key.h"
#include "os/program_path.h"
#include "runtime/validators.h"

/* Returns false if the daemon has no key yet. */
static bool find_own_id(const struct bootstrap_settings *settings, struct id *out)
{
	const char *identity = settings->common.identity_path;
	char path[STATE_PATH_SIZE] = "";
	struct keypair pair;
	bool is_found = true;

	if (settings->data)
		snprintf(path, sizeof path, "%s/bootstrap.key", settings->data);
	else
		(void)state_path(&settings->common.network, "bootstrap.key", path);
	if (settings->seed)
		key_from_seed_text(settings->seed, &pair);
	else
		is_found = key_load(identity ? identity : path, &pair) == OK;
	if (is_found)
		*out = pair.public_key;
	memory_wipe(&pair, sizeof pair);
	return is_found;
}

static void collect_tickets(const struct serve_check *check, struct ticket_set *out)
{
	struct bytes data;

	for (size_t i = 0; check->bearer && (data = bearer_ticket(check->bearer, i)).size > 0; i++)
		out->ticket[out->count++] = (struct card_ticket){
			ticket_id(i < check->settings->common.tickets.count ? TICKET_JWT : TICKET_RAW, data), blob_copy(data)};
}

static void check_rules(const struct serve_check *check, const struct store_line *line)
{
	msec wall = (msec)time(NULL) * 1000;
	struct id network = node_public_network(&check->settings->common.network);
	struct admission admission = {0};
	char words[POLICY_WORDS_SIZE];
	struct id self = {{0}};
	bool has_key = find_own_id(check->settings, &self);

	collect_tickets(check, &admission.tickets);
	if (admission_review(&admission, line->policy, &self, wall) == ADMISSION_PENDING && check->runs_validators && has_key) {
		validators_run_queue(&network, wall);
		(void)admission_review(&admission, line->policy, &self, wall);
	}
	if (admission.state == ADMISSION_REFUSED) {
		admission_words(&admission, line->policy, "this node's", words);
		warn("%s '%s' would not be served: %s", line->kind, line->name, words);
	}
	admission_fini(&admission);
}

static void check_command(const char *name)
{
	char found[PATH_MAX];

	if (!strchr(name, '/') && !program_path_search(name, found))
		warn("the command '%s' is not in PATH", name);
	else if (strchr(name, '/') && !program_path_is_executable(name))
		warn("cannot run the command '%s': %s", name, strerror(errno));
}

void serve_check_line(const struct serve_check *check, const struct store_line *line)
{
	if (line->policy)
		check_rules(check, line);
	if (line->argv)
		check_command(line->argv[0]);
}
