/*
 * losses.h - what the user is told when a producer is lost, or is not the one that he meant.
 */
#ifndef CONSUME_LOSSES_H
#define CONSUME_LOSSES_H

#include "cmd/mosaik-consume/settings.h"
#include "cmd/options/rules.h"
#include "node/node.h"

/* A subscription that ran is over: the producer left, or we left it because our rule no longer allows it. */
void losses_tell(const struct node *node, msec now, const struct rule *rule, const struct streams_fact *lost);

/* A producer was restored from a copy: what it sent after that was made is not there any more, and its numbers come again. */
void losses_tell_older(const struct streams_fact *subscribed);

/*
 * An offset in --from or --to is valid for one producer only. Returns false, and reports why, if `subscribed` is about a second
 * producer. first: zero before the first call.
 */
bool losses_is_same(struct id *first, const struct consume_settings *settings, const struct streams_fact *subscribed);

#endif
