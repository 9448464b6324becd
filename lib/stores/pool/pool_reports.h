/*
 * pool_reports.h - what a daemon reports to the planner: its room for copies, and the stores that it leads or cannot serve.
 *
 * The reports travel in the notes "pool reports 0", "pool reports 1" and so on, as words that spaces separate.
 * A reader skips the words, and the further numbers in a word, that it does not know.
 *
 *      r,DISK,MEMORY                   the room, in MiB
 *      lGENERATION,DISK,MEMORY         it leads a quorum of this store, which has that size. GENERATION has 16 hex digits
 *      fGENERATION                     it cannot serve this store
 */
#ifndef POOL_POOL_REPORTS_H
#define POOL_POOL_REPORTS_H

#include "core/base/table.h"
#include "mesh/discovery/pool_note.h"

/* In bytes. */
struct pool_size {
	uint64_t disk, memory;
};

enum pool_role { ROLE_IS_UNREPORTED, ROLE_LEADS, ROLE_CANNOT_SERVE };

struct pool_report {
	enum pool_role role;
	struct pool_size size; /* ROLE_LEADS */
};

/* Of one daemon. Zero-initialised: no room, and no store. */
struct pool_reports {
	struct pool_size room; /* that further copies may fill */
	struct number_table stores; /* struct pool_report, by generation */
};

void pool_reports_fini(struct pool_reports *reports); /* leaves them empty and valid */
void pool_reports_put(struct pool_reports *reports, uint64_t generation, struct pool_report report);
struct pool_report pool_reports_get(const struct pool_reports *reports, uint64_t generation); /* reports may be NULL */

struct id pool_reports_note_id(const struct id *peer, size_t page);
/* Writes the next note. *at: 0 for the first. Returns false if none is left. */
bool pool_reports_format(const struct pool_reports *reports, size_t *at, char out[POOL_NOTE_SIZE]);
void pool_reports_parse(struct bytes text, struct pool_reports *reports); /* adds the words of one note */
bool pool_reports_read(const struct card *card, struct pool_reports *reports); /* adds all notes; false: there are none */

bool pool_size_fits(struct pool_size size, struct pool_size room);
struct pool_size pool_size_sum(struct pool_size a, struct pool_size b); /* saturates */
/* Each change of a note sends the whole card to every node, so small changes keep the reported size. */
struct pool_size pool_size_to_report(struct pool_size reported, struct pool_size actual);

#endif
