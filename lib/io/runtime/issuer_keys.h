/*
 * issuer_keys.h - keeps the keys of `keys:` rules equal to their files (keys/key_list.h). Rules are made before the runtime is
 * opened, so the list of these files belongs to the process.
 *
 * A file that is missing, empty or invalid changes nothing. A file may also be cut off between two keys, so a change applies
 * only when two refreshes in a row have found the same content.
 */
#ifndef RUNTIME_ISSUER_KEYS_H
#define RUNTIME_ISSUER_KEYS_H

#include "core/base/log.h"
#include "io/keys/public_key.h"
#include "node/node.h"
#include "mesh/tickets/ticket.h"

/* Sets the key of a rule, and the algorithm that it implies. */
void issuer_keys_assign(struct jwt_rule *jwt, const struct public_key *key);

/*
 * Reads the file into a named JWT rule, and follows it until the rule is freed. ERROR_SYSTEM: errno says why.
 * ERROR_FRAME_TOO_LARGE: the file has more than 64 KiB. Other errors, and *line: see key_list_parse.
 */
MUST_CHECK enum error issuer_keys_open(struct ticket_rule *rule, const char *path, size_t *line);
bool issuer_keys_any(void);

/*
 * Reads every file; one that cannot be used is a fault of the node. Returns whether a rule has other keys now; the caller then
 * calls node_rules_changed.
 */
bool issuer_keys_refresh(struct node *node, msec now, const struct log *log);

#endif
