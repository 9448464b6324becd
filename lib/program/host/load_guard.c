/*
 * load_guard.c - see load_guard.h.
 */
#include "program/host/load_guard.h"

#include "core/base/minmax.h"
#include "io/os/memory_left.h"
#include "io/os/memory_limit.h"
#include "io/runtime/runtime_loads.h"

/* In bytes. */
#define CHECK_EVERY (512u << 10) /* of growth, so a smaller store always opens */
#define LEFT_MIN (UINT64_C(6) << 20) /* for the next chunks, and for the rest of the process */

void load_guard_init(struct load_guard *guard, uint64_t limit)
{
	uint64_t of_system = u64_min(memory_limit_of_cgroup(""), memory_limit_of_host(""));

	*guard = (struct load_guard){.resident_max = limit > 0 ? u64_min(limit, of_system) : of_system};
}

/* A load that fills free areas of the heap takes nothing from the system, however little is left. */
bool load_guard_allows(struct load_guard *guard, uint64_t state_size)
{
	uint64_t before = guard->left;

	guard->checked = u64_min(guard->checked, state_size);
	if (guard->resident_max == 0 || state_size < guard->checked + CHECK_EVERY)
		return true;
	guard->checked = state_size;
	guard->left = memory_left(guard->resident_max);
	return guard->left >= u64_min(LEFT_MIN, before);
}

static struct blob *read_chunk(void *source, uint32_t number)
{
	struct guarded_load *load = source;
	uint64_t size = state_memory(&load->state);

	runtime_loads_charge(&load->charged, size);
	if (load_guard_allows(&load->guard, size))
		return image_chunk(&load->inner, number);
	load->stopped_at = size;
	return NULL;
}

struct image guarded_load_begin(struct guarded_load *load, const struct image *image, const struct state *state)
{
	struct image view = *image;

	load->inner = *image;
	load->state = *state;
	view.chunk = NULL;
	view.read_chunk = read_chunk;
	view.source = load;
	return view;
}

void guarded_load_end(struct guarded_load *load)
{
	runtime_loads_charge(&load->charged, 0);
}
