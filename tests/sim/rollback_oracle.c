/* rollback_oracle.c - see rollback_oracle.h. */
#include "tests/sim/rollback_oracle.h"

#include "core/base/minmax.h"
#include "stores/collections/collection.h"
#include "stores/collections/map_wire.h"
#include "stores/collections/sequence.h"
#include "stores/collections/set_wire.h"
#include "stores/collections/vec_wire.h"
#include "consensus/state/log_state.h"
#include "consensus/state/snapshot.h"

#define WRITE_MARK UINT64_C(0xa55a575249540000) /* plus the number of the write */
#define TRIM_DELAY 50 /* writes that may overtake an order to trim */
#define HINT_EVERY 200 /* msec, as in a real store */

static struct rollback_world *world_of(const struct stream_host *host)
{
	return (struct rollback_world *)host->world;
}

static size_t number_of(const struct stream_host *host)
{
	return (size_t)(host - host->world->host);
}

/* ---- the kinds ---- */

static struct state new_collection(enum collection_kind kind)
{
	return collection_new(&(struct collection_shape){.kind = kind, .type = {TYPE_BYTES, TYPE_BYTES, TYPE_BYTES}});
}

static struct state new_map(void)
{
	return new_collection(COLLECTION_MAP);
}

static struct state new_set(void)
{
	return new_collection(COLLECTION_SET);
}

static struct state new_vec(void)
{
	return new_collection(COLLECTION_VEC);
}

static void put_pair(struct buffer *out, struct bytes value)
{
	map_put(out, value, value);
}

static void add_key(struct buffer *out, struct bytes value)
{
	struct buffer keys = {0};

	sequence_put(&keys, value);
	set_add_many(out, buffer_bytes(&keys));
	buffer_fini(&keys);
}

static const struct {
	struct state (*new_state)(void);
	void (*encode)(struct buffer *out, struct bytes value);
} kinds[ROLLBACK_KINDS] = {{stream_state_new, NULL}, {new_map, put_pair}, {new_set, add_key}, {new_vec, vec_push_front},
	{log_state_new, buffer_append}};

/* ---- finding writes ---- */

static void add_value(struct write_set *set, uint64_t value)
{
	if (value - WRITE_MARK < ROLLBACK_WRITES)
		set->has[value - WRITE_MARK] = true;
}

static void add_bytes(struct write_set *set, struct bytes bytes)
{
	for (size_t at = 0; at + sizeof(uint64_t) <= bytes.size; at++)
		if (bytes.data[at] == WRITE_MARK >> 56)
			add_value(set, bytes_get_be64(bytes.data + at));
}

static void add_set(struct write_set *set, const struct write_set *other)
{
	for (size_t write = 0; write < ROLLBACK_WRITES; write++)
		set->has[write] |= other->has[write];
}

static void add_state(struct write_set *set, const struct state *state)
{
	void *frozen = state->ops->freeze(state->self);
	struct buffer items = {0};

	for (uint64_t cursor = 0; state->ops->items(frozen, &cursor, MIB, &items);)
		continue;
	add_bytes(set, buffer_bytes(&items));
	buffer_fini(&items);
	state->ops->thaw(frozen);
}

static void add_journal(struct write_set *set, const struct sim_record_journal *journal, uint64_t first, uint64_t end)
{
	for (uint64_t offset = u64_max(first, journal->first); offset < u64_min(end, journal->status.synced); offset++)
		add_value(set, journal->value[offset]);
}

static void add_entries(struct write_set *set, const struct image *image, uint64_t first)
{
	for (size_t i = 0; i < image->count; i++)
		if (image->entry[i].head.index >= first)
			add_bytes(set, blob_bytes(image->entry[i].payload));
}

static void note_offset(struct rollback_world *world, uint64_t write, uint64_t offset)
{
	if (world->lowest_offset[write] == 0 || offset < world->lowest_offset[write])
		world->lowest_offset[write] = offset + 1;
}

static bool is_trimmed(const struct rollback_world *world, size_t write)
{
	return world->lowest_offset[write] != 0 && write <= world->trimmed_up_to[world->lowest_offset[write] - 1];
}

/* Returns whether the result is that of an APPEND that has stored its record. */
static bool note_result(struct rollback_world *world, uint64_t write, struct bytes encoded)
{
	struct stream_result result;

	if (stream_result_decode(encoded, &result) != OK || result.kind != STREAM_APPLIED || result.added == 0)
		return false;
	note_offset(world, write, result.next - 1);
	return true;
}

static void add_records(struct rollback_world *world, struct write_set *set, const struct applied *applied)
{
	struct bytes commands = applied->command.commands, results = applied->results, encoded, result;
	struct stream_command command;

	while (session_command_next(&commands, &encoded) && session_command_next(&results, &result))
		if (stream_command_decode(encoded, &command) == OK && command.kind == STREAM_APPEND &&
			note_result(world, command.batch.first, result))
			set->has[command.batch.first] = true;
}

/* ---- what a disk owes ---- */

/* Returns the index and chain of the last entry that the disk knows to be committed. */
static struct entry_head committed_head(const struct image *image)
{
	for (size_t i = 0; i < image->count; i++)
		if (image->entry[i].head.index > image->meta.index &&
			chain_equal(&image->entry[i].head.chain, &image->committed))
			return image->entry[i].head;
	return (struct entry_head){.index = image->meta.index, .chain = image->meta.chain};
}

/* A journal also owes what it has copied ahead of the log, up to a torn write. */
static uint64_t end_of_copy(const struct stream_host *host, uint64_t end)
{
	for (end = u64_max(end, host->journal.first); end < host->journal.status.synced && host->journal.value[end] != 0;)
		end++;
	return end;
}

static void update_owed(struct stream_host *host)
{
	struct rollback_world *world = world_of(host);
	struct write_set *owed = &world->owed[number_of(host)];
	struct state state = kinds[world->kind].new_state();
	struct blob *chunk;
	struct image image = stream_sim_image(host, &chunk);
	uint64_t commit = committed_head(&image).index;
	struct replica replica;
	struct applied applied;

	replica_init(&replica, &state);
	enum error error = snapshot_restore_image(&image, &replica);

	ASSERT(error == OK);
	replica.lineage = image.hard.lineage;
	for (size_t i = 0; i < image.count && replica.index < commit; i++) {
		if (image.entry[i].head.index <= replica.index)
			continue;
		replica_apply(&replica, &image.entry[i], NULL, &applied);
		if (world->kind == 0 && applied.has_commands && !applied.refused && applied.verdict == SESSION_NEW)
			add_records(world, owed, &applied);
	}
	if (world->kind == 0)
		add_journal(owed, &host->journal, 0, end_of_copy(host, stream_state_summary(&replica.state)->extents.next));
	else
		add_state(owed, &replica.state);
	replica_fini(&replica);
}

/* Moves what the disk owes to another set. */
static void release_owed(struct stream_host *host, struct write_set *to)
{
	struct write_set *owed = &world_of(host)->owed[number_of(host)];

	update_owed(host);
	add_set(to, owed);
	*owed = (struct write_set){0};
}

void rollback_before_restore(struct rollback_world *world, struct stream_host *host)
{
	struct blob *chunk;
	struct image image = stream_sim_image(host, &chunk);

	release_owed(host, &world->restored);
	add_entries(&world->restored, &image, 0);
}

/* ---- changes to a disk ---- */

static void note_parents(struct rollback_world *world, const struct image *image, const struct persist *persist)
{
	const struct snapshot_meta *meta = persist->has_meta ? &persist->meta : &image->meta;
	struct entry_head parent = {.index = meta->index, .chain = meta->chain};

	for (size_t i = 0; persist->count > 0 && i < image->count; i++)
		if (image->entry[i].head.index + 1 == persist->entry[0].head.index && image->entry[i].head.index > meta->index)
			parent = image->entry[i].head;
	for (size_t i = 0; i < persist->count; parent = persist->entry[i++].head) {
		uint64_t key = bytes_get_be64(persist->entry[i].head.chain.byte);

		if (parent.index + 1 == persist->entry[i].head.index && !number_table_get(&world->parents, key))
			number_table_put(&world->parents, key, memcpy(memory_new(sizeof parent), &parent, sizeof parent));
	}
}

static bool contradicts(const struct rollback_world *world, const struct snapshot_meta *meta,
	const struct entry_head *committed)
{
	const struct entry_head *head = &(struct entry_head){.index = meta->index, .chain = meta->chain};

	while (head && head->index > committed->index)
		head = number_table_get(&world->parents, bytes_get_be64(head->chain.byte));
	return head && head->index == committed->index && committed->index > 0 && !chain_equal(&head->chain, &committed->chain);
}

/* The journal of a stream may be set aside after the Raft store has been erased. */
static void check_erasure(struct stream_host *host)
{
	struct rollback_world *world = world_of(host);
	struct write_set erased = {0}, kept = world->archive[number_of(host)];
	bool is_ordered = id_table_get(&world->discarded, &host->store.hard.lineage) != NULL;

	stream_sim_log(host, "erases its store; ordered:", is_ordered);
	world->count[is_ordered ? ROLLBACK_ERASURES_ORDERED : ROLLBACK_ERASURES_UNASKED]++;
	release_owed(host, &erased);
	add_set(&world->promised, &erased);
	add_journal(&kept, &host->journal, 0, UINT64_MAX);
	for (size_t write = 0; write < ROLLBACK_WRITES; write++)
		stream_sim_require(host->world, !erased.has[write] || kept.has[write] || is_trimmed(world, write) || is_ordered,
			"a member erases a committed write that it has not archived");
}

static void on_persist(struct stream_host *host, const struct persist *persist)
{
	struct rollback_world *world = world_of(host);
	struct blob *chunk;
	struct image image = stream_sim_image(host, &chunk);
	struct entry_head committed = committed_head(&image);
	bool has_snapshot = persist->has_meta && persist->meta.index > 0;
	/* After a crash, a member drops the entries that its stored snapshot has already replaced. */
	bool drops_leftover = !persist->has_meta && image.count > 0 &&
		image.entry[image.count - 1].head.index < image.meta.index;

	note_parents(world, &image, persist);
	if (has_snapshot && contradicts(world, &persist->meta, &committed)) {
		stream_sim_log(host, "installs a snapshot that contradicts its index", committed.index);
		release_owed(host, &world->lagging);
	} else if (!has_snapshot && !drops_leftover && persist->truncate_from > 0 &&
		persist->truncate_from <= committed.index) {
		check_erasure(host);
	}
	if (persist->truncate_from > 0)
		add_entries(&world->unaware, &image, u64_max(persist->truncate_from, committed.index + 1));
	if (has_snapshot && persist->meta.index > committed.index)
		add_entries(&world->unaware, &image, committed.index + 1);
	if (persist->has_hard && !id_is_zero(&image.hard.lineage) && persist->hard.incarnation == image.hard.incarnation &&
		persist->truncate_from != 1 && !id_equal(&persist->hard.lineage, &image.hard.lineage)) {
		stream_sim_log(host, "forks to history", persist->hard.lineage.byte[ID_SIZE - 1]);
		world->count[ROLLBACK_FORKS]++;
	}
}

static void on_batch(struct stream_host *host, struct stream_batch batch)
{
	for (uint64_t i = 0; i < batch.count; i++)
		note_offset(world_of(host), stream_sim_next_value(&batch.records) - WRITE_MARK, batch.first + i);
}

static void on_journal(struct stream_host *host, enum journal_change change, uint64_t first)
{
	update_owed(host);
	world_of(host)->count[ROLLBACK_TAILS] += change == JOURNAL_TAIL_IS_ARCHIVED;
	if (change != JOURNAL_IS_CUT)
		add_journal(&world_of(host)->archive[number_of(host)], &host->journal, first, UINT64_MAX);
}

/* ---- facts and clients ---- */

static bool append_part(void *self, struct bytes part)
{
	buffer_append(self, part);
	return true;
}

static void read_archive(struct stream_host *host)
{
	struct rollback_world *world = world_of(host);
	struct state state = kinds[world->kind].new_state();
	struct buffer file = {0};
	struct archive archive;
	struct replica replica;

	replica_init(&replica, &state);
	stream_sim_require(host->world,
		archive_write(group_archive(host->group), append_part, &file) &&
			archive_open(buffer_bytes(&file), &archive) == OK && archive_restore(&archive, &replica) == OK,
		"an archive cannot be read");
	stream_sim_log(host, "archives position", replica.position);
	add_state(&world->archive[number_of(host)], &replica.state);
	replica_fini(&replica);
	buffer_fini(&file);
}

static void on_fact(struct stream_host *host, const struct group_fact *fact)
{
	struct rollback_world *world = world_of(host);
	uint64_t write = fact->ticket - WRITE_MARK;

	stream_sim_require(host->world, fact->kind != GROUP_HALTED || fact->reason == ERROR_STALE, "a member has halted");
	host->has_halted |= fact->kind == GROUP_HALTED;
	world->count[ROLLBACK_INSTALLS] += fact->kind == GROUP_RESTORED;
	if (fact->kind == GROUP_LEADER && id_equal(&fact->peer, &host->id))
		stream_sim_log(host, "leads in term", fact->term);
	if (fact->kind == GROUP_ARCHIVE && group_is_archiving(host->group))
		read_archive(host);
	if (fact->kind == GROUP_RESULT && fact->reason == OK && write < ROLLBACK_WRITES &&
		(world->kind != 0 || note_result(world, write, blob_bytes(fact->bytes)))) {
		world->confirmed.has[write] = true;
		world->last_confirmed = u64_max(world->last_confirmed, write);
	}
}

static void on_event(struct stream_host *host, const struct stream_event *event)
{
	(void)host;
	(void)event;
}

/* After a restore, two leaders can have the same term, so honest members can break the protocol. */
static void on_refusal(struct stream_host *host)
{
	stream_sim_log(host, "refuses a message", 0);
}

void rollback_write(struct rollback_world *world, struct stream_host *host)
{
	struct buffer encoded = {0}, room = {0};
	uint8_t value[sizeof(uint64_t)];

	if (!stream_sim_is_active(host) || world->writes + 1 == ROLLBACK_WRITES)
		return;
	uint64_t write = ++world->writes;

	if (world->kind == 0) {
		stream_sim_put_sized_record(&world->sim, &encoded, WRITE_MARK + write);
		struct stream_batch batch = {write, 1, .records = buffer_bytes(&encoded)};

		stream_sim_draw_form(&world->sim, &batch, &room);
		stream_sim_propose(host, WRITE_MARK + write,
			&(struct stream_command){.kind = STREAM_APPEND, .id = host->id, .confirmed = write, .batch = batch});
	} else {
		bytes_put_be64(value, WRITE_MARK + write);
		kinds[world->kind].encode(&encoded, bytes_of(value, sizeof value));
		group_propose(host->group, world->sim.now, WRITE_MARK + write, buffer_bytes(&encoded));
		host->has_input = true;
	}
	buffer_fini(&encoded);
	buffer_fini(&room);
}

void rollback_trim(struct rollback_world *world, struct stream_host *host, uint64_t first)
{
	for (uint64_t offset = 0; offset < first; offset++)
		world->trimmed_up_to[offset] = world->writes + TRIM_DELAY;
	stream_sim_trim(host, first);
}

static void run_clients(struct stream_world *sim)
{
	struct chain committed;

	if (sim->has_input && rng_below(&sim->rng, 5) == 0)
		rollback_write((struct rollback_world *)sim, &sim->host[rng_below(&sim->rng, sim->hosts)]);
	for (struct stream_host *host = sim->host; host < sim->host + sim->hosts; host++)
		if ((sim->now + (msec)number_of(host) * 4 * STREAM_SIM_STEP) % HINT_EVERY == 0 && stream_sim_is_active(host) &&
			group_committed(host->group, &committed))
			host->store.committed = committed;
}

/* ---- the interface ---- */

void rollback_init(struct rollback_world *world, size_t kind)
{
	static const struct stream_sim_oracle oracle = {run_clients, on_fact, on_event, on_refusal, on_persist, on_batch,
		on_journal};

	world->kind = kind;
	world->sim.oracle = &oracle;
	world->sim.new_store = kind == 0 ? NULL : kinds[kind].new_state;
}

void rollback_fini(struct rollback_world *world)
{
	number_table_free_all(&world->parents);
	id_table_fini(&world->discarded);
}

/* Returns the counter for a confirmed write that is gone, or ROLLBACK_COUNTERS if nothing explains the loss. */
static enum rollback_counter exemption_of(const struct rollback_world *world, size_t write)
{
	if (world->lagging.has[write])
		return ROLLBACK_EXEMPT_LAGGING;
	if (world->unaware.has[write])
		return ROLLBACK_EXEMPT_UNAWARE;
	return world->restored.has[write] ? ROLLBACK_EXEMPT_RESTORED : ROLLBACK_COUNTERS;
}

void rollback_judge(struct rollback_world *world, const struct stream_host *server)
{
	struct write_set served = {0}, archived = {0};

	add_journal(&served, &server->journal, 0, UINT64_MAX);
	add_state(&served, group_state(server->group));
	for (size_t i = 0; i < world->sim.hosts; i++) {
		release_owed(&world->sim.host[i], &world->promised);
		add_set(&archived, &world->archive[i]);
	}
	for (size_t write = 0; write < ROLLBACK_WRITES; write++) {
		enum rollback_counter fate = ROLLBACK_COUNTERS;

		if (served.has[write])
			fate = ROLLBACK_SERVED;
		else if (archived.has[write])
			fate = ROLLBACK_ARCHIVED;
		else if (is_trimmed(world, write))
			fate = ROLLBACK_TRIMMED;
		else if (!world->promised.has[write])
			fate = exemption_of(world, write);
		if (!world->confirmed.has[write])
			continue;
		world->count[ROLLBACK_CONFIRMED]++;
		if (fate != ROLLBACK_COUNTERS)
			world->count[fate]++;
		else
			stream_sim_log(server, "lacks write", write);
		stream_sim_require(&world->sim, fate != ROLLBACK_COUNTERS, "a confirmed write is neither served nor archived");
	}
}
