/*
 * participant_memory.c - see participant_memory.h.
 */
#include "program/host/participant_memory.h"

#include <inttypes.h>
#include <stdio.h>
#include <sys/resource.h>

#include "program/host/participant.h"
#include "program/host/participant_data.h"
#include "consensus/member/group_memory.h"
#include "consensus/member/group_overflow.h"
#include "consensus/member/group_role.h"
#include "consensus/member/group_settings.h"
#include "consensus/state/store_limits.h"
#include "core/base/minmax.h"
#include "io/os/memory_left.h"
#include "io/os/memory_limit.h"
#include "node/node_memory.h"
#include "stores/collections/collection.h"
#include "mesh/discovery/group_name.h"

#define FIND_EVERY 10000 /* msec; a container can be resized while it runs */
#define TOTALS_EVERY 20 /* msec */
#define NEW_STORE_ROOM (UINT64_C(4) << 20) /* bytes; the fixed cost of all stores that may be opened at once */
#define STORE_UNTOUCHED (UINT64_C(4) << 20) /* bytes: the lists of LMDB, and the stack of the thread that opened the store */

/* Unlike the other limits, a resource limit also counts pages that are never touched. */
static uint64_t find_limit(const struct session *session)
{
	uint64_t given = session->common->memory_limit, limit = given > 0 ? given : memory_limit_find();
	uint64_t untouched = u64_less(session->memory.stores_on_disk, 1) * STORE_UNTOUCHED; /* the headroom covers one */
	uint64_t resources = memory_limit_of_resources();

	return resources == UINT64_MAX ? limit : u64_max(u64_min(limit, u64_less(resources, untouched)), 1);
}

void participant_memory_refresh(struct session *session, msec now)
{
	struct session_memory *memory = &session->memory;
	struct node *node = runtime_node(session->runtime);

	if (now >= memory->find_at) {
		memory->limit = find_limit(session);
		runtime_set_memory_limit(session->runtime, memory->limit);
		memory->find_at = now + FIND_EVERY;
	}
	if (now >= memory->totals_at) {
		struct memory_totals totals = node_memory_totals(node);

		memory->warning = memory_budget_warning(totals.used, totals.budget, memory->warning);
		memory->largest = totals.largest;
		memory->totals_at = now + TOTALS_EVERY;
	}
}

/* ---- stores that do not fit ---- */

static uint64_t least_limit(const struct session *session)
{
	return u64_min(session->common->memory_limit > 0 ? session->common->memory_limit : UINT64_MAX, memory_limit_find());
}

uint64_t participant_memory_room(const struct session *session)
{
	return node_memory_kept_room(runtime_node(session->runtime), least_limit(session), 0);
}

void participant_memory_describe(const struct memory_shortage *shortage, char *out, size_t size)
{
	snprintf(out, size,
		"it needs at least %" PRIu64 " MiB of memory, and the limit of %" PRIu64 " MiB leaves %" PRIu64
		" MiB. Raise the memory limit",
		(shortage->needed >> 20) + 1, shortage->limit >> 20, u64_min(shortage->room, shortage->needed) >> 20);
}

int participant_memory_refuse(const struct participant *participant, enum shortage_phase phase, uint64_t needed)
{
	const struct participant_options *options = &participant->options;
	struct memory_shortage shortage = {phase, needed, least_limit(participant->session), 0, false};
	char text[ENTRY_NAME_MAX];

	shortage.room = node_memory_kept_room(runtime_node(participant->session->runtime), shortage.limit,
		phase == SHORTAGE_NEW ? 0 : needed);
	participant_memory_describe(&shortage, text, sizeof text);
	report("no-capacity", NULL, "%s is not served: %s; its data is unchanged", GROUP_LABEL(options->kind, options->name),
		text);
	if (options->shortage)
		*options->shortage = shortage;
	return EXIT_SYSTEM;
}

void participant_memory_note_enomem(const struct participant *participant)
{
	struct rlimit limit;

	if (!participant->options.shortage || getrlimit(RLIMIT_DATA, &limit) != 0 || limit.rlim_cur == RLIM_INFINITY)
		return;
	*participant->options.shortage = (struct memory_shortage){SHORTAGE_LOAD, memory_left(UINT64_MAX), limit.rlim_cur,
		participant_memory_room(participant->session), false};
}

int participant_memory_admit(const struct participant *participant)
{
	const struct participant_options *options = &participant->options;
	const struct session *session = participant->session;

	if (options->is_lock_group ||
		node_memory_kept_room(runtime_node(session->runtime), session->memory.limit, 0) >= NEW_STORE_ROOM)
		return EXIT_YES;
	struct id group = participant_group(session->common, options);

	if (options->data && participant_has_data(options, &group))
		return EXIT_YES;
	return participant_memory_refuse(participant, SHORTAGE_NEW, NEW_STORE_ROOM - 1);
}

int participant_memory_halted(const struct participant *participant)
{
	const struct group *group = participant->group;
	int status = participant_memory_refuse(participant,
		group_overflow_is_fetching(group) ? SHORTAGE_FETCH : SHORTAGE_GROWTH, state_memory(group_state(group)));

	if (participant->options.shortage)
		participant->options.shortage->has_no_vote = !group_role(group).is_voter;
	return status;
}

/* ---- warnings ---- */

/* The fault is "KIND 'NAME' BEFORE N% AFTER". Only its start is logged. */
struct warning {
	const char *topic, *before, *after;
};

static const struct warning budget_warning = {"memory", "is the largest store, and all stores take about",
	"of the memory budget. At 100%, writes that add data are refused. Delete data, or raise the memory limit"};
static const struct warning quota_warning = {"quota", "takes about",
	"of its quota. At 100%, writes that add data are refused. Delete data, or "};
static const struct warning disk_warning = {"disk space", "needs about",
	"of the disk space that it can use. At 100%, writes that add data are refused. Delete data, or free some space"};

/* A plain group has only the quota of each member. */
static void append_quota_advice(const struct participant *participant, char text[ENTRY_NAME_MAX])
{
	const size_t size = strlen(text);
	struct store_settings edit = {0};

	if (store_settings_of_kind(participant->options.kind) != 0) {
		const struct store_info info = group_settings_info(participant->group);

		edit = store_limits_raise(&info, SETTING_QUOTA, 0);
	}
	snprintf(text + size, ENTRY_NAME_MAX - size, "%s", edit.named ? "run " : "restart this replica with a higher --quota");
	if (edit.named)
		participant_faults_append_edit(participant, &edit, text);
}

/* Bytes. The content of a stream is not in memory. */
static uint64_t quota_use(const struct group *group)
{
	const struct state_ops *ops = group_state(group)->ops;

	return ops->size || !ops->describe ? group_memory_use(group).state : group_settings_info(group).bytes;
}

static void set_warning(const struct participant *participant, const struct warning *warning, unsigned percent, unsigned *last)
{
	if (percent == *last)
		return;
	char text[ENTRY_NAME_MAX];

	snprintf(text, sizeof text, "%s %u%% %s", warning->before, percent, warning->after);
	if (warning == &quota_warning && percent > 0)
		append_quota_advice(participant, text);
	if (*last == 0)
		warn("%s %s", GROUP_LABEL(participant->options.kind, participant->options.name), text);
	participant_faults_set(participant, warning->topic, percent > 0 ? text : NULL);
	*last = percent;
}

void participant_memory_open(struct participant *participant, msec now)
{
	participant->session->memory.stores_on_disk += participant->store != NULL;
	if (memory_limit_of_resources() != UINT64_MAX)
		participant->session->memory.find_at = now; /* the store has just mapped its file */
	participant_memory_refresh(participant->session, now);
	node_memory_set_quota(runtime_node(participant->session->runtime), &participant->id, participant->options.quota);
}

/* One fault stands for all stores of the process, including the lock group and the registry. */
static void report_full_disk(const struct participant *participant, bool is_full)
{
	struct session *session = participant->session;
	char text[ENTRY_NAME_MAX + 1];

	if (is_full == session->memory.is_disk_full)
		return;
	session->memory.is_disk_full = is_full;
	snprintf(text, sizeof text, "no space is left for the data in '%.200s'",
		session->common->no_names ? "--data"
			: session->data   ? session->data
					  : participant->options.data);
	if (is_full)
		warn("%s", text);
	node_set_fault(runtime_node(session->runtime), "free space",
		(struct node_fault){FAULT_DISK_FULL, .text = is_full ? text : NULL});
}

/* Only for collections. A stream has its reserve instead (disk_reserve.h). */
static void divide_disk(struct participant *participant)
{
	const struct group_disk *disk = group_disk(participant->group);
	struct participant_memory *own = &participant->memory;
	enum collection_kind kind;

	if (!disk->is_measured || collection_kind_from_name(bytes_of_text(participant->options.kind), &kind) != OK)
		return;
	uint64_t space = disk_budget_claim(&participant->session->memory.disk, &own->disk,
		(struct disk_claim){disk->used, group_memory_disk_need(participant->group)});

	group_memory_set_disk_space(participant->group, space);
	set_warning(participant, &disk_warning, memory_budget_warning(u64_min(own->disk.need, space), space, own->of_disk),
		&own->of_disk);
}

void participant_memory_turn(struct participant *participant, msec now)
{
	const struct session_memory *all = &participant->session->memory;
	struct participant_memory *own = &participant->memory;

	if (participant->session->leaving)
		return;
	participant_memory_refresh(participant->session, now);
	if (group_overflow_is_loading(participant->group) &&
		!load_guard_allows(&own->guard, state_memory(group_state(participant->group))))
		(void)group_overflow_halt(participant->group);
	set_warning(participant, &budget_warning,
		all->warning > 0 && id_equal(&all->largest, &participant->id) ? all->warning : 0, &own->of_budget);
	uint64_t quota = node_memory_quota(runtime_node(participant->session->runtime), &participant->id);

	set_warning(participant, &quota_warning,
		quota > 0 ? memory_budget_warning(quota_use(participant->group), quota, own->of_quota) : 0, &own->of_quota);
	divide_disk(participant);
	if (group_disk(participant->group)->is_measured)
		report_full_disk(participant, disk_budget_is_full(&all->disk, all->is_disk_full));
}

void participant_memory_close(struct participant *participant)
{
	participant->session->memory.stores_on_disk -= participant->store != NULL;
	if (participant->session->memory.stores_on_disk == 0)
		report_full_disk(participant, false);
	set_warning(participant, &budget_warning, 0, &participant->memory.of_budget);
	set_warning(participant, &quota_warning, 0, &participant->memory.of_quota);
	set_warning(participant, &disk_warning, 0, &participant->memory.of_disk);
	(void)disk_budget_claim(&participant->session->memory.disk, &participant->memory.disk, (struct disk_claim){0});
}
