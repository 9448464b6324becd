/*
 * validators.h - runs the programs of `cmd:` and `tdx:` rules. Rules are made before the runtime is opened, so their queue
 * (tickets/validation.h) belongs to the process.
 *
 * A validator handles input from untrusted peers. It therefore gets an environment that is built from a short list, and no file
 * descriptor besides the standard ones.
 */
#ifndef RUNTIME_VALIDATORS_H
#define RUNTIME_VALIDATORS_H

#include "core/base/log.h"
#include "node/node.h"
#include "mesh/tickets/ticket.h"

#define VALIDATORS_RUNNING_MAX 4
#define VALIDATOR_TIMEOUT 5000 /* msec */
#define VALIDATOR_WORDS_MAX 4
#define VALIDATOR_PEER_VARIABLE "MOSAIK_TICKET_PEER"
#define VALIDATOR_NETWORK_VARIABLE "MOSAIK_TICKET_NETWORK"

struct uv_loop_s;

struct validators_turn {
	struct uv_loop_s *loop;
	struct node *node; /* gets a fault while a validator keeps failing; may be NULL */
	struct id network; /* the public id */
	msec now, wall;
	const struct log *log;
};

/* Makes a rule that runs `argv`, which has up to VALIDATOR_WORDS_MAX words and then NULL. Both arguments are copied. */
struct ticket_rule *validators_rule_new(const char *const *argv, const char *name);

bool validators_any(void);
/* Collects results and starts queued requests. Returns whether a result arrived; the caller then calls node_rules_changed. */
bool validators_run(const struct validators_turn *turn);
msec validators_deadline(msec now);
/* For a process without a runtime: blocks until every queued request has a result. network: the public id. */
void validators_run_queue(const struct id *network, msec wall);
/* Kills the running validators and forgets all results. The loop must run once more. */
void validators_stop(void);

#endif
