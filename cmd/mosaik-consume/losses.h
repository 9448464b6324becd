/*
 * losses.h - messages about a producer that is lost, was restored from a backup, or makes an offset ambiguous.
 */
#ifndef CONSUME_LOSSES_H
#define CONSUME_LOSSES_H

#include "cmd/mosaik-consume/settings.h"
#include "cmd/options/rules.h"
#include "node/node.h"

/* Warns that an active subscription ended: the producer left, or our rule no longer allows it. */
void losses_warn(const struct node *node, msec now, const struct rule *rule, const struct streams_fact *lost);

/* Warns that a producer was restored from a backup: its later records are gone, and their offsets will be reused. */
void losses_warn_restored(const struct streams_fact *subscribed);

/*
 * An offset in --from or --to is valid for one producer only. Returns false, and reports why, if `subscribed` is about a second
 * producer. first: zero before the first call.
 */
bool losses_check_producer(struct id *first, const struct consume_settings *settings, const struct streams_fact *subscribed);

#endif
