/*
 * history.h - the last events of a group, for clients that follow: a queue bounded in number and bytes, read by many.
 *
 *      [ dropped | first ....... next )        event numbers, which only count up
 *
 * `floor` is the position up to which events are missing. A client that wants earlier ones must begin with the state.
 */
#ifndef SERVICE_HISTORY_H
#define SERVICE_HISTORY_H

#include "core/base/blob.h"

#define HISTORY_EVENTS_MAX 65536
#define HISTORY_BYTES_MAX (8u << 20)

struct history_event {
	unsigned kind;                   /* enum client_event */
	uint64_t position;
	uint64_t term;
	struct bytes bytes;
	struct blob *owner; /* holds the bytes; may be NULL if they are empty */
};

struct history {
	struct history_event *event;     /* a ring */
	size_t capacity;
	uint64_t first, next;
	size_t bytes;
	size_t withheld; /* the part of HISTORY_BYTES_MAX that may not be used */
	uint64_t floor;
	struct blob *chunk; /* receives the bytes of the next short events; may be NULL */
};

#define HISTORY_EVENT_COST 32 /* bytes that an event counts besides its own */

size_t history_event_size(const struct history_event *event);   /* as it counts towards HISTORY_BYTES_MAX */
void history_fini(struct history *history);
/* Positions never go back. The owner is borrowed. The oldest events are dropped when there is no room. */
void history_add(struct history *history, const struct history_event *event);
/* Sets a limit in bytes below HISTORY_BYTES_MAX. Returns whether events were dropped. */
bool history_set_limit(struct history *history, uint64_t limit);
/* Drops events, also the last one, until the rest takes at most `size` bytes. Releases the memory that those do not need. */
void history_shrink(struct history *history, uint64_t size);
/* Drops everything. No event up to `floor` will ever be here. */
void history_clear(struct history *history, uint64_t floor);
/* first <= number < next. Borrowed until the next call that is not const. */
const struct history_event *history_at(const struct history *history, uint64_t number);
/* The first event of that position or a later one; `next` if there is none. */
uint64_t history_find(const struct history *history, uint64_t position);

#endif
