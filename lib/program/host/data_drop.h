/*
 * data_drop.h - `drop`: deletes this host's copy of a collection or a plain group.
 */
#ifndef CMD_MEMBER_DATA_DROP_H
#define CMD_MEMBER_DATA_DROP_H

#include "program/host/participant_data.h"
#include "disk/raftlog/store_label.h"

struct data_drop {
	const struct common *common;
	const char *data; /* NULL: the directory of the host's daemon */
	const char *kind, *name;
	const char *key_path; /* may be NULL, as may the next two */
	const char *types;
	const char *id;       /* a prefix */
	struct id unlabelled; /* the id that follows from the command line alone */
	/* Computes the id of a store that has this label, in our network and with our key. Returns false if there is none. */
	bool (*group_of)(const void *self, const struct store_label *label, struct id *out);
	const void *self;
};

/* Blocks. On failure, prints an error and exits. */
void data_drop(const struct data_drop *drop);
/* Blocks; any thread may call it. The last stream of a directory takes the reserve with it. Returns 0 or errno. */
int data_drop_files(const char *directory, const struct id *group);

#endif
