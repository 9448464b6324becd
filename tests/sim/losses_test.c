/*
 * losses_test.c - checks that a loss stays visible until it is dismissed.
 *
 * A producer with a follower reports to three servers. The oracle numbers the losses, and knows which of them each report
 * includes. A dismissal excuses only those of the report that the operator has seen.
 */
#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#include "client/publish/spool_holders.h"
#include "client/survey/dismissal.h"
#include "core/base/minmax.h"
#include "core/base/rng.h"
#include "tests/sim/seed_runner.h"

#define SERVERS 3
#define OWNER SERVERS /* the index of the producer's table */
#define MESSAGES 12 /* in flight; a new one replaces a random one */
#define FAULT_STEPS 400
#define STEPS_MAX (FAULT_STEPS + 16)
#define STEP_TIME 500 /* msec */
#define FIRST_WALL 1700000000000
#define STREAM "logs"

enum { RECORDS, GAPS, TALLIES };
enum { TORN, REFUSED, DAMAGED, APPLIED, STALE, EVENT_KINDS };
static const char *const event_name[EVENT_KINDS] = {"crashes between two writes", "writes refused by a full disk",
	"damaged files", "dismissals at the producer", "dismissals of an earlier epoch"};

struct loss_message {
	enum { MESSAGE_NONE, MESSAGE_POST, MESSAGE_DISMISS } kind;
	struct report_backlog row;
	struct report_dismissal dismissal;
};

struct loss_world {
	struct rng rng;
	uint64_t *count;
	const char *failure;
	size_t step;

	struct {
		bool exists;
		uint8_t content[COUNTER_SIZE_MAX];
		size_t size;
	} file[COUNTER_FILES];
	bool is_full, is_running;
	uint64_t writes_left; /* until the producer crashes */
	struct spool spool;
	struct spool_losses losses;
	bool wants_update;
	enum { UPDATE_NONE, UPDATE_BEGUN, UPDATE_WRITTEN } update_phase;
	struct losses_update update;
	struct spool_holders holders;
	struct holder_table table[SERVERS + 1];
	struct buffer stored[SERVERS];
	struct loss_message message[MESSAGES];

	struct {
		uint64_t total, excused;
		uint64_t found, in_update; /* not in `total` yet */
		uint64_t reported[STEPS_MAX]; /* `total` in the report of that step */
	} oracle[TALLIES];
};

static msec now_of(const struct loss_world *world)
{
	return FIRST_WALL + (msec)world->step * STEP_TIME;
}

static size_t draw(struct loss_world *world, size_t bound)
{
	return rng_below(&world->rng, bound);
}

static void require(struct loss_world *world, bool condition, const char *failure)
{
	if (!condition && !world->failure)
		world->failure = failure;
}

/* ---- the disk ---- */

static struct spool_counter read_file(void *self, enum counter_file file)
{
	const struct loss_world *world = self;

	if (!world->file[file].exists)
		return (struct spool_counter){.state = COUNTER_MISSING};
	return spool_counter_decode(file, bytes_of(world->file[file].content, world->file[file].size));
}

static bool survives_write(struct loss_world *world)
{
	if (world->is_running && world->writes_left-- == 0) {
		world->is_running = false;
		world->count[TORN]++;
	}
	return world->is_running;
}

static bool write_file(void *self, enum counter_file file, struct spool_counter counter)
{
	struct loss_world *world = self;
	bool fits = !world->is_full || world->file[file].size > 0;

	world->count[REFUSED] += !fits;
	if (!fits || !survives_write(world))
		return false;
	world->file[file].exists = true;
	world->file[file].size = spool_counter_encode(file, counter, world->file[file].content).size;
	return true;
}

static void remove_file(void *self, enum counter_file file)
{
	struct loss_world *world = self;

	if (!survives_write(world))
		return;
	world->file[file].exists = false;
	world->file[file].size = 0;
}

static void damage_file(struct loss_world *world)
{
	enum counter_file file = (enum counter_file)draw(world, COUNTER_FILES);

	if (world->is_running || read_file(world, file).state != COUNTER_VERIFIED)
		return;
	if (draw(world, 2))
		world->file[file].size = draw(world, 2);
	else
		world->file[file].content[draw(world, world->file[file].size)] ^= (uint8_t)(1u << draw(world, 8));
	world->oracle[RECORDS].total++;
	world->count[DAMAGED]++;
}

static void toggle_space(struct loss_world *world)
{
	world->is_full = !world->is_full;
}

static struct spool_journal_state journal_state(void *self)
{
	return (struct spool_journal_state){.is_full = ((const struct loss_world *)self)->is_full};
}

/* ---- the producer ---- */

static bool find_row(const struct loss_world *world, size_t node, size_t tally, struct report_backlog *out)
{
	return (node != OWNER || world->is_running) &&
		holders_find(&world->table[node], now_of(world),
			tally == GAPS ? &world->holders.follower_id : &world->holders.spool_id, out);
}

static void post(struct loss_world *world, size_t node)
{
	struct loss_message message = {.kind = MESSAGE_POST};

	for (size_t tally = 0; tally < TALLIES && find_row(world, node, tally, &message.row); tally++) {
		message.row.age = msec_max(message.row.age, node != OWNER);
		message.row.name = message.row.label = message.row.detail = bytes_of(NULL, 0);
		world->message[draw(world, MESSAGES)] = message;
	}
}

static void defer(void *self)
{
	((struct loss_world *)self)->wants_update = true;
}

/* A loss that a crash interrupts is found again by the next run, so the oracle counts it only after the write. */
static void advance_update(struct loss_world *world)
{
	if (!world->is_running)
		return;
	if (world->update_phase == UPDATE_BEGUN) {
		spool_losses_run_update(&world->update);
		world->update_phase = UPDATE_WRITTEN;
	} else if (world->update_phase == UPDATE_WRITTEN) {
		spool_losses_end_update(&world->losses, &world->update);
		world->update_phase = UPDATE_NONE;
		for (size_t tally = 0; tally < TALLIES; tally++)
			world->oracle[tally].total += world->oracle[tally].in_update;
	} else if (world->wants_update) {
		spool_losses_begin_update(&world->losses, &world->update);
		world->update_phase = UPDATE_BEGUN;
		world->wants_update = false;
		for (size_t tally = 0; tally < TALLIES; tally++) {
			world->oracle[tally].in_update = world->oracle[tally].found;
			world->oracle[tally].found = 0;
		}
	}
}

static void flush_updates(struct loss_world *world)
{
	while (world->is_running && (world->wants_update || world->update_phase != UPDATE_NONE))
		advance_update(world);
}

static void report(struct loss_world *world, enum report_fate fate, uint64_t lost)
{
	if (fate == FATE_LEFT) {
		flush_updates(world);
		world->losses.defer = NULL;
	}
	if (!world->is_running)
		return;
	world->spool.lost = lost;
	world->oracle[RECORDS].found += lost;
	spool_holders_update(&world->holders, now_of(world), &(struct spool_observation){now_of(world), .fate = fate});
	for (size_t tally = 0; tally < TALLIES; tally++)
		world->oracle[tally].reported[world->step] = world->oracle[tally].total;
	post(world, OWNER);
}

static void start(struct loss_world *world)
{
	static const struct spool_counter_ops files = {read_file, write_file, remove_file};
	static const struct spool_journal_ops journal = {.state = journal_state};

	if (world->is_running)
		return;
	/* The number in a damaged file is gone, but the spool must show at least one loss. */
	if (read_file(world, COUNTER_LOST).state == COUNTER_DAMAGED)
		world->oracle[RECORDS].excused = world->oracle[RECORDS].total++;
	if (read_file(world, COUNTER_GAPS).state == COUNTER_DAMAGED)
		world->oracle[GAPS].excused = world->oracle[GAPS].total;
	world->oracle[RECORDS].found = world->oracle[GAPS].found = 0;
	world->update_phase = UPDATE_NONE;
	world->wants_update = false;
	holders_fini(&world->table[OWNER]);
	world->table[OWNER] = (struct holder_table){0};
	world->is_running = true;
	world->spool = (struct spool){.ops = &journal, .journal = world};
	world->losses = (struct spool_losses){.ops = &files, .files = world, .owner = world};
	world->holders = (struct spool_holders){&world->table[OWNER], &world->spool, &world->losses,
		id_hash(bytes_of_text(STREAM)), id_hash(bytes_of_text("spool")), .has_follower = true};
	(void)spool_losses_open(&world->losses, now_of(world));
	spool_holders_open(&world->holders, now_of(world), false);
	world->losses.defer = defer;
	report(world, FATE_PRESENT, 0);
}

static void lose_records(struct loss_world *world)
{
	report(world, FATE_PRESENT, draw(world, 3));
}

static void find_gap(struct loss_world *world)
{
	if (world->is_running)
		spool_losses_add_gap(&world->losses, false);
	world->oracle[GAPS].found++;
}

static void stop(struct loss_world *world)
{
	if (draw(world, 2))
		report(world, FATE_LEFT, 0);
	world->is_running = false;
}

static void plan_crash(struct loss_world *world)
{
	world->writes_left = draw(world, 4);
}

/* ---- the servers and the operator ---- */

/* The message stays, so it can arrive again, at any node. */
static void deliver(struct loss_world *world)
{
	const struct loss_message *message = &world->message[draw(world, MESSAGES)];
	size_t node = draw(world, 2) ? OWNER : draw(world, SERVERS);
	struct report_backlog row;

	if (message->kind == MESSAGE_POST)
		holders_merge(&world->table[draw(world, SERVERS)], now_of(world), &message->row);
	if (message->kind != MESSAGE_DISMISS)
		return;
	if (node == OWNER && world->is_running && holders_find(&world->table[OWNER], 0, &message->dismissal.group, &row))
		world->count[row.epoch == message->dismissal.epoch ? APPLIED : STALE]++;
	holders_dismiss(&world->table[node], &message->dismissal);
}

static void share(struct loss_world *world)
{
	post(world, draw(world, SERVERS));
}

/* A server restarts from its last write, which may be old. */
static void restart_server(struct loss_world *world)
{
	size_t node = draw(world, SERVERS);
	msec now = now_of(world);

	if (world->stored[node].size == 0 || draw(world, 2)) {
		buffer_clear(&world->stored[node]);
		holders_encode(&world->table[node], now, now, &world->stored[node]);
	}
	holders_fini(&world->table[node]);
	world->table[node] = (struct holder_table){0};
	require(world, holders_decode(&world->table[node], now, now, buffer_bytes(&world->stored[node])) == OK,
		"a server cannot read its table");
}

static uint64_t included_in(const struct loss_world *world, size_t tally, uint64_t version)
{
	return world->oracle[tally].reported[(version - FIRST_WALL) / STEP_TIME];
}

static bool decide_dismissal(struct loss_world *world, size_t node, size_t tally, struct report_dismissal *out)
{
	struct overview overview = {0};
	struct report_backlog row;

	if (!find_row(world, node, tally, &row))
		return false;
	backlogs_add(&overview.backlogs, &(struct id){{1}}, &row);
	bool is_sent = dismissal_of_backlog(&overview, (struct dismissal_request){.name = STREAM}, overview.backlogs.row,
			       out) == DISMISSAL_SEND;

	if (is_sent)
		world->oracle[tally].excused = u64_max(world->oracle[tally].excused, included_in(world, tally, row.version));
	backlogs_fini(&overview.backlogs);
	return is_sent;
}

static void dismiss(struct loss_world *world)
{
	struct loss_message message = {.kind = MESSAGE_DISMISS};
	size_t node = draw(world, SERVERS + 1);

	if (decide_dismissal(world, node, draw(world, TALLIES), &message.dismissal))
		world->message[draw(world, MESSAGES)] = message;
}

/* Returns the count that `status` prints if it reaches the nodes from `first` to `last`, and checks it. */
static uint64_t check_view(struct loss_world *world, size_t tally, size_t first, size_t last)
{
	struct backlogs view = {0};
	struct report_backlog row;
	uint64_t included = 0;

	for (size_t node = first; node <= last; node++) {
		if (!find_row(world, node, tally, &row))
			continue;
		backlogs_add(&view, &(struct id){{(uint8_t)node}}, &row);
		included = u64_max(included, included_in(world, tally, row.version));
	}
	backlogs_sum(&view);
	uint64_t shown = view.count > 0 ? view.row[0].lost : 0;

	require(world, shown + world->oracle[tally].excused >= included, "a loss is hidden, although it was not dismissed");
	backlogs_fini(&view);
	return shown;
}

/* ---- a run ---- */

static void take_step(struct loss_world *world, void (*action)(struct loss_world *world))
{
	struct report_backlog row;
	uint64_t before[SERVERS][TALLIES] = {{0}};

	for (size_t node = 0; action != restart_server && node < SERVERS; node++)
		for (size_t tally = 0; tally < TALLIES; tally++)
			before[node][tally] = find_row(world, node, tally, &row) ? row.version : 0;
	world->step++;
	action(world);
	for (size_t tally = 0; tally < TALLIES; tally++) {
		for (size_t node = 0; node < SERVERS; node++) {
			require(world, (find_row(world, node, tally, &row) ? row.version : 0) >= before[node][tally],
				"a late report has replaced a newer one");
			(void)check_view(world, tally, node, node);
		}
		(void)check_view(world, tally, 0, OWNER);
	}
}

static void dismiss_all(struct loss_world *world)
{
	struct report_dismissal dismissal;

	for (size_t tally = 0; tally < TALLIES; tally++)
		if (decide_dismissal(world, OWNER, tally, &dismissal))
			holders_dismiss(&world->table[OWNER], &dismissal);
	report(world, FATE_PRESENT, 0);
	flush_updates(world);
	world->step++;
	report(world, FATE_PRESENT, 0);
	require(world, holders_are_settled(&world->table[OWNER]), "a dismissal is not confirmed");
}

static void end_faults(struct loss_world *world)
{
	world->is_full = false;
	world->writes_left = UINT64_MAX;
	take_step(world, stop);
	take_step(world, start);
	take_step(world, dismiss_all);
	take_step(world, stop);
	take_step(world, start);
	for (size_t tally = 0; tally < TALLIES; tally++)
		require(world, check_view(world, tally, 0, OWNER) == 0, "a loss has returned after a confirmed dismissal");
}

static const char *run_seed(uint64_t seed, bool is_verbose, uint64_t *count)
{
	static const struct {
		const char *name;
		void (*run)(struct loss_world *world);
		size_t percent; /* of its draws that take effect */
	} actions[] = {{"deliver", deliver, 100}, {"start", start, 30}, {"lose", lose_records, 25}, {"gap", find_gap, 15},
		{"dismiss", dismiss, 20}, {"share", share, 5}, {"stop", stop, 8}, {"plan a crash", plan_crash, 5},
		{"restart a server", restart_server, 3}, {"damage", damage_file, 8}, {"fill or free", toggle_space, 3},
		{"write", advance_update, 100}};
	struct loss_world world = {.writes_left = UINT64_MAX};

	world.count = count;
	rng_init(&world.rng, seed);
	take_step(&world, start);
	world.is_full = draw(&world, 2);
	while (world.step < FAULT_STEPS && !world.failure) {
		size_t n = draw(&world, sizeof actions / sizeof *actions);

		if (draw(&world, 100) >= actions[n].percent)
			continue;
		take_step(&world, actions[n].run);
		if (is_verbose)
			printf("%zu %s: running=%d full=%d lost=%" PRIu64 " gaps=%" PRIu64 "\n", world.step, actions[n].name,
				world.is_running, world.is_full, world.losses.records.count, world.losses.gaps.count);
	}
	end_faults(&world);
	for (size_t node = 0; node <= OWNER; node++)
		holders_fini(&world.table[node]);
	for (size_t node = 0; node < SERVERS; node++)
		buffer_fini(&world.stored[node]);
	return world.failure;
}

static const struct seed_runner runner = {run_seed, 200, event_name, EVENT_KINDS};

static void the_default_seeds_pass(void **state)
{
	char name[] = "losses_test", *argv[] = {name, NULL};

	(void)state;
	assert_int_equal(seed_runner_main(&runner, 1, argv), 0);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(the_default_seeds_pass)};

	return argc > 1 ? seed_runner_main(&runner, argc, argv) : cmocka_run_group_tests(tests, NULL, NULL);
}
