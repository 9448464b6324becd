/*
 * allocator_turn.c - see allocator_turn.h.
 */
#include "io/allocator/allocator_turn.h"

#include <uv.h>

#include "core/base/check.h"

#define TURN_PATIENCE UINT64_C(500000000) /* nanoseconds */

static struct turn_state {
	uv_mutex_t mutex;
	uv_cond_t ended;
	uint64_t overdue_at; /* of the current turn, as uv_hrtime; 0: there is none */
} states[TURNS];

/* Also for a forked child, which opens stores too. */
static void reset_turns(void)
{
	for (struct turn_state *state = states; state < states + TURNS; state++) {
		state->overdue_at = 0;
		ASSERT(uv_mutex_init(&state->mutex) == 0 && uv_cond_init(&state->ended) == 0);
	}
}

static void init_turns(void)
{
	reset_turns();
	ASSERT(pthread_atfork(NULL, NULL, reset_turns) == 0);
}

bool allocator_turn_take(enum allocator_turn turn)
{
	static uv_once_t once = UV_ONCE_INIT;
	struct turn_state *state = &states[turn];
	uint64_t now;

	uv_once(&once, init_turns);
	uv_mutex_lock(&state->mutex);
	while ((now = uv_hrtime()) < state->overdue_at)
		(void)uv_cond_timedwait(&state->ended, &state->mutex, state->overdue_at - now);
	bool is_free = state->overdue_at == 0;

	if (is_free)
		state->overdue_at = now + TURN_PATIENCE;
	uv_mutex_unlock(&state->mutex);
	return is_free;
}

void allocator_turn_end(enum allocator_turn turn)
{
	struct turn_state *state = &states[turn];

	uv_mutex_lock(&state->mutex);
	state->overdue_at = 0;
	uv_cond_signal(&state->ended);
	uv_mutex_unlock(&state->mutex);
}
