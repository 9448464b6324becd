/* replicas.h - the subcommands that run, inspect and repair the replicas of a stream. Each returns the exit status. */
#ifndef STREAM_REPLICAS_H
#define STREAM_REPLICAS_H

#include "cmd/mosaik-stream/settings.h"
#include "program/kinds/repair.h"

struct repair replicas_repair(const struct stream_invocation *invocation);

int replicas_create(const struct stream_invocation *invocation);
int replicas_destroy(const struct stream_invocation *invocation);
int replicas_scale(const struct stream_invocation *invocation);
int replicas_adopt(const struct stream_invocation *invocation);
int replicas_serve(const struct stream_invocation *invocation);
int replicas_status(const struct stream_invocation *invocation);
int replicas_members(const struct stream_invocation *invocation);
int replicas_declare_dead(const struct stream_invocation *invocation); /* needs one operand */
int replicas_resolve(const struct stream_invocation *invocation);
int replicas_recover(const struct stream_invocation *invocation);
int replicas_drop(const struct stream_invocation *invocation);
int replicas_dump(const struct stream_invocation *invocation); /* takes no stream */

#endif
