/*
 * lock_state.c - see lock_state.h. Locks are sorted by name. A lock without a queue is kept until another lock needs its place.
 */
#include "stores/locks/lock_state.h"

#include <string.h>

#include "core/base/memory.h"
#include "core/base/minmax.h"
#include "core/base/search.h"
#include "stores/locks/lock_clock.h"
#include "stores/locks/lock_carryover.h"
#include "stores/locks/lock_list.h"
#include "core/wire/cbor.h"
#include "core/wire/limits.h"
#include "core/wire/skill.h"

#define WAIT_MARGIN 500          /* msec that the leader adds to a wait, */
#define WAIT_DRIFT 500           /* and the fraction of the wait that it adds for clock drift */
#define TOKENS_MISSED 10000      /* skipped after a pause: the other history may have granted more than is known */
#define FINISHED_MAX 4096        /* owners whose release is remembered */

struct owner {
	struct id id;
	uint64_t grace;
	char note[ENTRY_HOST_MAX];       /* see lock_list.h; not part of the content */
	enum { OWNER_ACTIVE, OWNER_FINISHED, OWNER_RELEASING } phase;   /* not part of the content */
};

struct lock {
	struct buffer name;
	struct buffer label;             /* see lock_list.h; not part of the content */
	struct owner *queue;             /* [count]; the first one holds the lock */
	size_t count;
	size_t capacity;
	uint64_t token;                  /* of the holder; if there is none, the last one given */
	uint64_t renewals;
	uint32_t span;                   /* of the holder; see lock_command. 0 if there is none */
	uint64_t wait;                   /* grace of the previous holder, if it was expired */
	struct id expired;               /* the holder that caused `wait`; not part of the content; zero: unknown */
	msec wait_ends_at;               /* by the leader's clock, and not part of the content; 0: not timed yet */
	msec granted_at;                 /* by this server's clock, and not part of the content; 0: see locks.started_at */
};

struct locks {
	struct lock *lock;               /* by name */
	size_t count;
	size_t capacity;
	uint64_t last;                   /* greatest token that was given out, for any lock */
	bool is_open;
	struct lock_pause pause;
	msec now, started_at;            /* this server's clock, and its first value; not part of the content */
	struct id *finished;             /* [FINISHED_MAX] or NULL: a ring of the last owners to release; not part of the content */
	uint64_t releases;               /* how many were added to that ring */
};

/* ---- the set of locks ---- */

static void locks_fini(struct locks *locks)
{
	for (size_t i = 0; i < locks->count; i++) {
		buffer_fini(&locks->lock[i].name);
		buffer_fini(&locks->lock[i].label);
		memory_free(locks->lock[i].queue);
	}
	memory_free(locks->lock);
	memory_free(locks->finished);
	*locks = (struct locks){0};
}

/* Lock commands are never refused for memory, so all of it is overhead. There are at most LOCK_QUEUE_MAX locks. */
static uint64_t overhead(const void *self)
{
	const struct locks *locks = self;
	uint64_t size = locks->capacity * sizeof *locks->lock + (locks->finished ? FINISHED_MAX * sizeof *locks->finished : 0);

	for (const struct lock *lock = locks->lock; lock != NULL && lock < locks->lock + locks->count; lock++)
		size += lock->name.capacity + lock->label.capacity + lock->capacity * sizeof *lock->queue;
	return size;
}

static size_t place_of(const struct locks *locks, struct bytes name)
{
	size_t low = 0, high = locks->count;

	SEARCH_FIRST(low, high, middle, bytes_compare(buffer_bytes(&locks->lock[middle].name), name) < 0);
	return low;
}

static struct lock *find(const struct locks *locks, struct bytes name)
{
	size_t at = place_of(locks, name);

	return at < locks->count && bytes_equal(buffer_bytes(&locks->lock[at].name), name) ? &locks->lock[at] : NULL;
}

static struct lock *add(struct locks *locks, struct bytes name)
{
	size_t at = place_of(locks, name);

	locks->lock = memory_grow(locks->lock, &locks->capacity, locks->count + 1, sizeof *locks->lock);
	memmove(locks->lock + at + 1, locks->lock + at, (locks->count - at) * sizeof *locks->lock);
	locks->count++;
	locks->lock[at] = (struct lock){.token = 0};
	buffer_append(&locks->lock[at].name, name);
	return &locks->lock[at];
}

/*
 * Makes room for another lock. Forgets the one with the smallest token, which was unused for
 * longest. false: all are in use.
 */
static bool forget_one(struct locks *locks)
{
	struct lock *oldest = NULL;

	for (size_t i = 0; i < locks->count; i++) {
		struct lock *lock = &locks->lock[i];

		if (lock->count == 0 && lock->wait == 0 && (!oldest || lock->token < oldest->token))
			oldest = lock;
	}
	if (!oldest)
		return false;
	buffer_fini(&oldest->name);
	buffer_fini(&oldest->label);
	memory_free(oldest->queue);
	memmove(oldest, oldest + 1, (size_t)(locks->lock + locks->count - oldest - 1) * sizeof *oldest);
	locks->count--;
	return true;
}

static size_t queue_place(const struct lock *lock, const struct id *owner)
{
	size_t at = 0;

	while (at < lock->count && !id_equal(&lock->queue[at].id, owner))
		at++;
	return at;
}

/* ---- requests that arrive after their owner's release ---- */

static void note_finished(struct locks *locks, const struct id *owner)
{
	if (!locks->finished)
		locks->finished = memory_new(FINISHED_MAX * sizeof *locks->finished);
	locks->finished[locks->releases++ % FINISHED_MAX] = *owner;
}

static bool has_finished(const struct locks *locks, const struct id *owner)
{
	for (size_t i = 0; i < u64_min(locks->releases, FINISHED_MAX); i++)
		if (id_equal(&locks->finished[i], owner))
			return true;
	return false;
}

static bool has_finished_holder(const struct lock *lock)
{
	return lock->count > 0 && lock->queue[0].phase == OWNER_FINISHED;
}

/* This holder has not waited for the command of an expired one, so the lock keeps its wait. */
static void release_finished(struct lock *lock, struct buffer *command)
{
	lock->queue[0].phase = OWNER_RELEASING;
	lock_command_encode(&(struct lock_command){.verb = LOCK_RELEASE, .name = buffer_bytes(&lock->name),
		.owner = lock->queue[0].id, .renewals = 1}, command);
}

/* ---- commands ---- */

static void hold(struct locks *locks, struct lock *lock, uint64_t token)
{
	lock->token = token;
	lock->granted_at = locks->now;
	lock->renewals = 0;
	if (token > locks->last)
		locks->last = token;
}

static uint64_t next_token(const struct locks *locks, uint64_t least)
{
	return locks->last < least ? least : locks->last + 1;
}

static bool enqueue(struct lock *lock, const struct lock_command *command)
{
	if (lock->count == LOCK_QUEUE_MAX || queue_place(lock, &command->owner) < lock->count)
		return false;
	lock->queue = memory_grow(lock->queue, &lock->capacity, lock->count + 1, sizeof *lock->queue);
	lock->queue[lock->count++] = (struct owner){.id = command->owner, .grace = command->grace};
	return true;
}

static void enter(struct locks *locks, struct lock *lock, const struct lock_command *command)
{
	if (!enqueue(lock, command))
		return;
	if (has_finished(locks, &command->owner))
		lock->queue[lock->count - 1].phase = OWNER_FINISHED;
	if (lock->count == 1)
		hold(locks, lock, next_token(locks, command->token_min));
}

/* Takes an owner out of the queue. If it held the lock, the next one, if any, holds it with the next token. */
static void dequeue(struct locks *locks, struct lock *lock, size_t at, uint64_t wait)
{
	memmove(lock->queue + at, lock->queue + at + 1, (lock->count - at - 1) * sizeof *lock->queue);
	lock->count--;
	if (at > 0)
		return;
	lock->span = 0;
	lock->wait = wait;   /* even if nobody waits: the next owner must know */
	if (lock->count > 0)
		hold(locks, lock, next_token(locks, 0));
}

/*
 * Whoever holds the lock renews it. If nobody does, whoever had it last takes it back: it was expired too early for its renewal, or
 * this history knows nothing of it yet.
 */
static void renew(struct locks *locks, struct lock *lock, const struct lock_command *command)
{
	if (lock->count == 0 && command->token_min >= lock->token && enqueue(lock, command))
		hold(locks, lock, command->token_min);   /* `wait` stays: it may still have waited for somebody else's work */
	if (lock->count == 0 || !id_equal(&lock->queue[0].id, &command->owner))
		return;
	lock->renewals++;
	lock->span = command->span;
	if (command->grace > lock->queue[0].grace)
		lock->queue[0].grace = command->grace;
}

static void note_expired(struct lock *lock)
{
	if (lock->count > 0 && lock->wait < LOCK_ENDLESS && lock->queue[0].grace >= lock->wait)
		lock->expired = lock->queue[0].id;
}

static void expire(struct locks *locks, struct lock *lock)
{
	lock->wait_ends_at = 0;
	note_expired(lock);
	dequeue(locks, lock, 0, u64_max(lock->queue[0].grace, lock->wait));
}

/* The wait for an earlier holder stays. The token advances, so that a late renewal cannot take the lock back. */
static void revoke_grant(struct locks *locks, struct lock *lock)
{
	dequeue(locks, lock, 0, lock->wait);
	lock->token += lock->count == 0;
}

/* A holder that still runs takes its lock back with its next renewal, whichever history granted the lock. */
static void begin_pause(struct locks *locks, uint64_t position, const struct lock_command *command)
{
	locks->is_open = false;
	locks->pause.number = position;
	if (command->grace < LOCK_ENDLESS)
		locks->pause.grace = u64_max(locks->pause.grace, command->grace);
	locks->last = u64_max(locks->last, command->token_min);
	for (size_t i = 0; i < locks->count; i++) {
		struct lock *lock = &locks->lock[i];

		lock->wait_ends_at = 0;
		note_expired(lock);
		if (lock->count > 0)
			lock->wait = u64_max(lock->wait, lock_clock_overrun(lock->queue[0].grace, lock->span));
		lock->count = lock->span = 0;
	}
}

static void end_pause(struct locks *locks, uint64_t number)
{
	if (number == 0 || number != locks->pause.number)
		return;
	locks->pause = (struct lock_pause){0};
	locks->is_open = true;
	locks->last += TOKENS_MISSED;
}

/* Returns the lock that a command is about, and makes it if it can be held now. NULL: there is none. */
static struct lock *lock_of(struct locks *locks, const struct lock_command *command)
{
	bool enters = command->verb == LOCK_ACQUIRE || command->verb == LOCK_TRY;
	bool adds = enters || command->verb == LOCK_RENEW || (command->verb == LOCK_PAUSE && command->name.size > 0);
	struct lock *lock = find(locks, command->name);

	if (enters && !locks->is_open)
		return NULL;
	if (!lock && adds && (locks->count < LOCK_QUEUE_MAX || forget_one(locks)))
		lock = add(locks, command->name);
	return lock;
}

static void set_label(struct locks *locks, struct bytes name)
{
	struct lock *lock = find(locks, bytes_of(name.data, ID_SIZE));

	if (!lock)
		return;
	buffer_assign(&lock->label, bytes_of(name.data + ID_SIZE, name.size - ID_SIZE));
}

static void set_note(struct locks *locks, const struct lock_command *command)
{
	struct lock *lock = find(locks, bytes_of(command->name.data, ID_SIZE));
	size_t at = lock ? queue_place(lock, &command->owner) : 0, size = command->name.size - ID_SIZE;

	if (!lock || at == lock->count || size >= sizeof lock->queue[at].note)
		return;
	memcpy(lock->queue[at].note, command->name.data + ID_SIZE, size);
	lock->queue[at].note[size] = '\0';
}

static void carry_out(struct locks *locks, uint64_t position, const struct lock_command *command)
{
	struct lock *lock = lock_of(locks, command);
	size_t at;

	if (command->verb == LOCK_OPEN && locks->pause.number == 0)
		locks->is_open = true;
	else if (command->verb == LOCK_PAUSE)
		begin_pause(locks, position, command);
	else if (command->verb == LOCK_RESUME)
		end_pause(locks, command->renewals);
	else if (command->verb == LOCK_RELEASE && command->name.size > ID_SIZE)
		set_label(locks, command->name);
	else if (command->verb == LOCK_RELEASE)
		note_finished(locks, &command->owner);
	else if (command->verb == LOCK_EXPIRE && command->name.size > ID_SIZE)
		set_note(locks, command);
	if (!lock)
		return;
	at = queue_place(lock, &command->owner);
	switch (command->verb) {
	case LOCK_ACQUIRE:
		enter(locks, lock, command);
		break;
	case LOCK_TRY:
		if (lock->count == 0)
			enter(locks, lock, command);
		break;
	case LOCK_RENEW:
		renew(locks, lock, command);
		break;
	case LOCK_RELEASE:
		if (at < lock->count)
			dequeue(locks, lock, at, command->renewals != 0 ? lock->wait : 0);
		lock->token += at == 0 && lock->count == 0;   /* a renewal that comes late takes nothing back */
		break;
	case LOCK_EXPIRE:
		if (lock->count > 0 && at == 0 && lock->renewals == command->renewals)
			expire(locks, lock);
		break;
	case LOCK_REVOKE:
		if (lock->count > 0 && at == 0 && lock->renewals == 0)
			revoke_grant(locks, lock);
		break;
	case LOCK_FREE:
		lock->wait = 0;
		break;
	case LOCK_PAUSE:
		if (command->name.size > 0)
			lock->wait = (uint64_t)MSEC_NEVER;
		break;
	case LOCK_OPEN:
	case LOCK_RESUME:
		break;
	}
}

static void encode_standing(const struct locks *locks, struct bytes name, const struct id *owner, struct buffer *out)
{
	const struct lock *lock = find(locks, name);
	size_t count = lock ? lock->count : 0, at = lock ? queue_place(lock, owner) : 0;
	uint64_t pause = locks->pause.number != 0 ? LOCK_EXPIRY + locks->pause.grace : 0;

	cbor_put_array(out, 8);
	cbor_put_bool(out, locks->is_open);
	cbor_put_bool(out, count > 0);
	cbor_put_id(out, count > 0 ? &lock->queue[0].id : &(struct id){0});
	cbor_put_uint(out, lock ? lock->token : 0);
	cbor_put_uint(out, lock ? lock->renewals : 0);
	cbor_put_uint(out, u64_max(lock ? lock->wait : 0, pause));
	cbor_put_bool(out, at < count);
	cbor_put_uint(out, at < count ? at : count);
}

enum error lock_standing_decode(struct bytes encoded, struct lock_standing *out)
{
	struct lock_standing read;
	struct cbor in;

	cbor_init_array(&in, encoded, 8);
	read.is_open = cbor_bool(&in);
	read.held = cbor_bool(&in);
	read.holder = cbor_id(&in);
	read.token = cbor_uint(&in);
	read.renewals = cbor_uint(&in);
	read.wait = cbor_uint(&in);
	read.queued = cbor_bool(&in);
	read.ahead = cbor_uint(&in);
	if (cbor_end(&in) != OK)
		return ERROR_MALFORMED;
	*out = read;
	return OK;
}

void lock_query_encode(struct bytes name, const struct id *owner, struct buffer *out)
{
	cbor_put_array(out, 2);
	cbor_put_bytes(out, name);
	cbor_put_id(out, owner);
}

/* ---- the state ---- */

static void encode_lock(const struct lock *lock, struct buffer *out)
{
	cbor_put_array(out, 5 + (lock->span > 0));
	cbor_put_bytes(out, buffer_bytes(&lock->name));
	cbor_put_uint(out, lock->token);
	cbor_put_uint(out, lock->renewals);
	cbor_put_uint(out, lock->wait);
	cbor_put_array(out, 2 * lock->count);
	for (size_t i = 0; i < lock->count; i++) {
		cbor_put_id(out, &lock->queue[i].id);
		cbor_put_uint(out, lock->queue[i].grace);
	}
	if (lock->span > 0)
		cbor_put_uint(out, lock->span);
}

static void signature(const void *self, struct buffer *out)
{
	(void)self;
	buffer_append(out, bytes_of_text("lock"));
}

/* [name, holder]: see serve_follow.c for how followers choose by the second item. */
static void tell_holder(const struct lock *lock, struct buffer *changes)
{
	cbor_put_array(changes, 2);
	cbor_put_bytes(changes, buffer_bytes(&lock->name));
	cbor_put_id(changes, &lock->queue[0].id);
}

static void apply(void *self, const struct state_moment *moment, struct bytes command, struct buffer *result,
	struct buffer *changes)
{
	struct locks *locks = self;
	struct lock_command read;
	const struct lock *lock;
	uint64_t token;

	if (lock_command_decode(command, &read) != OK)
		return;
	lock = find(locks, read.name);
	token = lock ? lock->token : 0;
	carry_out(locks, moment->position, &read);
	encode_standing(locks, read.name, &read.owner, result);
	lock = find(locks, read.name);
	if (changes && lock && lock->count > 0 && (lock->token != token || read.verb == LOCK_FREE))
		tell_holder(lock, changes);
}

static uint64_t needs(const void *self, struct bytes command)
{
	struct lock_command read;

	(void)self;
	if (lock_command_decode(command, &read) != OK)
		return 0;
	if (read.verb == LOCK_REVOKE)
		return SKILL_V0_6;
	return read.span > 0 ? SKILL_GATE : 0;
}

static bool acquires_lease(struct bytes command)
{
	struct lock_command read;

	return lock_command_decode(command, &read) == OK &&
		(read.verb == LOCK_ACQUIRE || read.verb == LOCK_TRY || read.verb == LOCK_RENEW);
}

/* ---- waits that have passed ---- */

/* Only a free lock is cleared: an expiry of a holder could be under way, and LOCK_FREE would clear its wait, too. */
static msec wait_due_at(const struct locks *locks, const struct lock *lock)
{
	if (!locks->is_open || lock->wait == 0 || lock->wait >= LOCK_ENDLESS)
		return MSEC_NEVER;
	return lock->wait_ends_at == 0 || lock->count == 0 ? lock->wait_ends_at : MSEC_NEVER;
}

static bool due(void *self, msec now, struct buffer *command)
{
	struct locks *locks = self;

	for (size_t i = 0; i < locks->count; i++) {
		struct lock *lock = &locks->lock[i];
		bool has_passed = lock->wait_ends_at != 0;

		if (has_finished_holder(lock)) {
			release_finished(lock, command);
			return true;
		}
		if (wait_due_at(locks, lock) > now)
			continue;
		lock->wait_ends_at = now + (msec)(lock->wait + lock->wait / WAIT_DRIFT) + WAIT_MARGIN;
		if (has_passed) {
			lock_command_encode(&(struct lock_command){.verb = LOCK_FREE, .name = buffer_bytes(&lock->name)}, command);
			return true;
		}
	}
	return false;
}

static msec due_at(const void *self)
{
	const struct locks *locks = self;
	msec at = MSEC_NEVER;

	for (size_t i = 0; i < locks->count; i++)
		at = msec_min(at, has_finished_holder(&locks->lock[i]) ? 0 : wait_due_at(locks, &locks->lock[i]));
	return at;
}

static void idle(void *self)
{
	struct locks *locks = self;

	for (size_t i = 0; i < locks->count; i++) {
		struct lock *lock = &locks->lock[i];

		lock->wait_ends_at = 0;
		if (lock->count > 0 && lock->queue[0].phase == OWNER_RELEASING)
			lock->queue[0].phase = OWNER_FINISHED;
	}
}

/* ---- queries and snapshots ---- */

static void set_time(void *self, msec now)
{
	struct locks *locks = self;

	locks->now = now;
	if (locks->started_at == 0)
		locks->started_at = now;
}

static void encode_list(const struct locks *locks, bool has_notes, struct buffer *out)
{
	size_t held = 0;

	for (size_t i = 0; i < locks->count; i++)
		held += locks->lock[i].count > 0;
	cbor_put_array(out, held);
	for (size_t i = 0; i < locks->count; i++) {
		const struct lock *lock = &locks->lock[i];
		msec age = msec_max(locks->now - msec_max(lock->granted_at, locks->started_at), 1);

		if (lock->count > 0)
			lock_list_put(&(struct lock_listed){buffer_bytes(&lock->name), buffer_bytes(&lock->label),
				lock->queue[0].id, lock->token, lock->count - 1,
				bytes_of_text(has_notes ? lock->queue[0].note : ""), (uint64_t)age}, out);
	}
}

/* `wait` stays set while the next holder runs, and when the expired holder has taken its lock back. */
static bool is_in_grace(const struct locks *locks, const struct lock *lock)
{
	if (lock->wait == 0 || lock->count == 0)
		return lock->wait > 0 && lock->name.size > 0;
	return !id_equal(&lock->queue[0].id, &lock->expired) &&
		(uint64_t)(locks->now - msec_max(lock->granted_at, locks->started_at)) < lock->wait;
}

static void encode_graces(const struct locks *locks, struct buffer *out)
{
	size_t count = 0;

	for (size_t i = 0; i < locks->count; i++)
		count += is_in_grace(locks, &locks->lock[i]);
	cbor_put_array(out, count);
	for (size_t i = 0; i < locks->count; i++) {
		const struct lock *lock = &locks->lock[i];

		if (is_in_grace(locks, lock))
			lock_list_put(&(struct lock_listed){.name = buffer_bytes(&lock->name), .label = buffer_bytes(&lock->label),
				.holder = lock->expired, .waiters = lock->count, .age = lock->wait}, out);
	}
}

static enum error query(const void *self, struct bytes query, struct buffer *answer)
{
	struct bytes name;
	struct id owner;
	struct cbor in;

	if (bytes_equal(query, LOCK_LIST_GRACE_QUERY)) {
		encode_graces(self, answer);
		return OK;
	}
	cbor_init_array(&in, query, 2);
	bool has_notes = cbor_bool(&in);
	if (cbor_bool(&in) && cbor_end(&in) == OK) {
		encode_list(self, has_notes, answer);
		return OK;
	}
	cbor_init_array(&in, query, 2);
	name = cbor_bytes(&in);
	owner = cbor_id(&in);
	if (cbor_end(&in) != OK)
		return ERROR_MALFORMED;
	encode_standing(self, name, &owner, answer);
	return OK;
}

/* Locks are few and small, so a frozen content is a copy of the encoded items, each as a byte string. */
struct frozen {
	struct buffer items;
};

static void *freeze(const void *self)
{
	const struct locks *locks = self;
	struct frozen *frozen = memory_new(sizeof *frozen);
	struct buffer item = {0};

	cbor_put_array(&item, locks->pause.number != 0 ? 4 : 2);
	cbor_put_uint(&item, locks->last);
	cbor_put_bool(&item, locks->is_open);
	if (locks->pause.number != 0) {
		cbor_put_uint(&item, locks->pause.number);
		cbor_put_uint(&item, locks->pause.grace);
	}
	cbor_put_bytes(&frozen->items, buffer_bytes(&item));
	for (size_t i = 0; i < locks->count; i++) {
		buffer_clear(&item);
		encode_lock(&locks->lock[i], &item);
		cbor_put_bytes(&frozen->items, buffer_bytes(&item));
	}
	buffer_fini(&item);
	return frozen;
}

static bool items(void *self, uint64_t *cursor, size_t enough, struct buffer *out)
{
	struct frozen *frozen = self;
	struct bytes rest = buffer_bytes(&frozen->items);
	size_t before = out->size;

	for (uint64_t i = 0; rest.size > 0; i++) {
		size_t size, head = cbor_bytes_head_read(rest, &size);

		if (i >= *cursor) {
			if (out->size - before >= enough)
				break;
			buffer_append(out, bytes_of(rest.data, head + size));
			++*cursor;
		}
		rest = bytes_of(rest.data + head + size, rest.size - head - size);
	}
	return out->size > before;
}

static void thaw(void *self)
{
	struct frozen *frozen = self;

	buffer_fini(&frozen->items);
	memory_free(frozen);
}

static void clear(void *self)
{
	locks_fini(self);
}

/* The first item is what belongs to no lock. false: this item is something else. */
static bool restore_common(struct locks *locks, struct bytes item)
{
	struct locks read = {0};
	struct cbor in;
	size_t count;

	count = cbor_init_list(&in, item, 4);
	read.last = cbor_uint(&in);
	read.is_open = cbor_bool(&in);
	if (count == 4) {
		read.pause.number = cbor_uint(&in);
		read.pause.grace = cbor_uint_up_to(&in, LOCK_ENDLESS - 1);
	}
	if (cbor_end(&in) != OK || locks->count > 0 || (count != 2 && (read.pause.number == 0 || read.is_open)))
		return false;
	locks->pause = read.pause;
	locks->last = read.last;
	locks->is_open = read.is_open;
	return true;
}

static enum error restore(void *self, struct bytes item)
{
	struct locks *locks = self;
	struct lock read = {0}, *lock;
	struct bytes name;
	struct cbor in;

	if (restore_common(locks, item))
		return OK;
	size_t fields = cbor_init_list(&in, item, 6);

	name = cbor_bytes(&in);
	read.token = cbor_uint(&in);
	read.renewals = cbor_uint(&in);
	read.wait = cbor_uint(&in);
	read.count = cbor_array(&in, 2 * LOCK_QUEUE_MAX);
	if (read.count % 2 != 0)
		cbor_fail(&in);
	read.count /= 2;
	read.queue = memory_new(read.count * sizeof *read.queue);
	read.capacity = read.count;
	for (size_t i = 0; i < read.count; i++) {
		read.queue[i].id = cbor_id(&in);
		read.queue[i].grace = cbor_uint(&in);
	}
	read.span = fields == 6 ? (uint32_t)cbor_uint_up_to(&in, UINT32_MAX) : 0;
	if (fields != 5 && (read.span == 0 || read.count == 0))
		cbor_fail(&in);
	if (cbor_end(&in) != OK || name.size > LOCK_NAME_MAX || find(locks, name) || locks->count == LOCK_QUEUE_MAX) {
		memory_free(read.queue);
		return ERROR_MALFORMED;
	}
	lock = add(locks, name);
	read.name = lock->name;
	*lock = read;
	return OK;
}

static struct id hash_of(const void *self)
{
	struct frozen *frozen = freeze(self);
	struct id hash = id_hash(buffer_bytes(&frozen->items));

	thaw(frozen);
	return hash;
}

static void locks_free(void *self)
{
	if (!self)
		return;
	locks_fini(self);
	memory_free(self);
}

static void figures(const void *self, struct state_figures *out)
{
	const struct locks *locks = self;

	out->locks_held = 0;
	for (size_t i = 0; i < locks->count; i++)
		out->locks_held += locks->lock[i].count > 0 && locks->lock[i].name.size > 0;
}

static const struct state_ops ops = {.signature = signature, .apply = apply, .query = query, .freeze = freeze, .items = items,
	.overhead = overhead,
	.thaw = thaw, .clear = clear, .restore = restore, .hash = hash_of, .free = locks_free, .needs = needs, .acquires_lease = acquires_lease,
	.due = due, .due_at = due_at, .idle = idle, .figures = figures, .set_time = set_time};

size_t lock_state_held(const struct state *state, size_t from, struct lock_holding *out)
{
	const struct locks *locks = state->self;

	while (from < locks->count && locks->lock[from].count == 0)
		from++;
	if (from == locks->count)
		return 0;
	*out = (struct lock_holding){.name = buffer_bytes(&locks->lock[from].name), .holder = locks->lock[from].queue[0].id,
		.token = locks->lock[from].token, .renewals = locks->lock[from].renewals, .span = locks->lock[from].span};
	return from + 1;
}

bool lock_state_is_open(const struct state *state)
{
	return ((const struct locks *)state->self)->is_open;
}

bool lock_state_needs_note(const struct state *state, const struct lock_command *command, const char *note)
{
	const struct lock *lock = find(state->self, command->name);
	size_t at = lock ? queue_place(lock, &command->owner) : 0;

	if (!lock || at == lock->count || strcmp(lock->queue[at].note, note) != 0)
		return true;
	return at == 0 && (lock->renewals + 1) % LOCK_NOTE_REPEAT == 0;
}

struct lock_pause lock_state_pause(const struct state *state)
{
	return ((const struct locks *)state->self)->pause;
}

enum lock_grace lock_state_grace(const struct state *state)
{
	const struct locks *locks = state->self;
	uint64_t longest = 0;

	for (size_t i = 0; i < locks->count; i++)
		if (is_in_grace(locks, &locks->lock[i]))
			longest = u64_max(longest, locks->lock[i].wait);
	return longest == 0 ? LOCK_GRACE_NONE : longest < LOCK_ENDLESS ? LOCK_GRACE_FINITE : LOCK_GRACE_ENDLESS;
}

void lock_state_legacy(const struct state *state, struct lock_carryover *legacy)
{
	const struct locks *locks = state->self;

	legacy->has_holder |= locks->pause.number != 0;
	legacy->token = u64_max(legacy->token, locks->last);
	legacy->grace = u64_max(legacy->grace, locks->pause.grace);
	for (size_t i = 0; i < locks->count; i++) {
		const struct lock *lock = &locks->lock[i];

		if (lock->wait > 0)
			lock_carryover_add(legacy, buffer_bytes(&lock->name), lock->wait);
		for (size_t at = 0; at < lock->count; at++)
			lock_carryover_add(legacy, buffer_bytes(&lock->name), lock_clock_overrun(lock->queue[at].grace, lock->span));
	}
}

struct state lock_state_new(void)
{
	return (struct state){&ops, memory_new(sizeof(struct locks))};
}
