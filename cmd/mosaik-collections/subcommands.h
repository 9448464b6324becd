/*
 * subcommands.h - the subcommands of the collection programs. Each returns the exit status, or exits.
 */
#ifndef CMD_COLLECTION_SUBCOMMANDS_H
#define CMD_COLLECTION_SUBCOMMANDS_H

#include "cmd/mosaik-collections/collection_client.h"
#include "program/kinds/repair.h"

typedef int collection_run(const struct collection_invocation *invocation);

collection_run collection_create_run;
collection_run collection_destroy_run;
collection_run collection_info_run, collection_edit_run, collection_scale_run;
collection_run collection_adopt_run;
collection_run collection_serve_run;
collection_run collection_recover_run;
collection_run collection_resolve_run;
collection_run collection_declare_dead_run;
collection_run collection_drop_run;
collection_run collection_verb_run;
collection_run collection_watch_run;
collection_run collection_wait_run;
collection_run collection_status_run;
collection_run collection_members_run;
collection_run collection_patient_run;         /* take, and get of a once, with -w */
collection_run collection_update_run;
collection_run collection_load_run;            /* also for verbs that take keys, with - */
collection_run collection_dump_run;
collection_run collection_txn_run;             /* map */
collection_run collection_while_run;           /* map, set: put and add --while */
collection_run collection_job_run;             /* pqueue: take -- CMD */
collection_run collection_work_run;            /* pqueue */
collection_run collection_add_run;             /* pqueue: add with - */
collection_run collection_retry_run;           /* pqueue */
collection_run collection_held_run;            /* pqueue: ls and len of the jobs that are not ready */
collection_run collection_result_run;          /* pqueue */
collection_run collection_pause_run;           /* pqueue: pause -w */
int collection_count_selections(const struct job_selection *selection);   /* the options that collection_held_run needs */
collection_run collection_delete_prefix_run;   /* map, set: del and rm with --prefix */
collection_run collection_tail_run;            /* vec */
collection_run collection_subset_run;          /* set; STORE is compared with another set */
int collection_dump_archive(enum collection_kind kind, const struct collection_settings *settings);   /* dump --archive */

struct repair collection_repair(const struct collection_invocation *invocation); /* borrows from the invocation */

/* After a full pqueue has refused a push: reports the failed jobs that occupy it, if there are any. */
void collection_explain_full(struct remote *remote, const struct collection_settings *settings,
	const struct collection_shape *shape, uint64_t refused);

#endif
