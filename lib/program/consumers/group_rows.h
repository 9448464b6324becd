/* group_rows.h - the rows of `groups` and `failed`, for mosaik-stream and the gateway. */
#ifndef CMD_CONSUMERS_GROUP_ROWS_H
#define CMD_CONSUMERS_GROUP_ROWS_H

#include "client/group/consumer_admin.h"
#include "program/stdio/listing.h"

#define RECORD_ROW_KEY 8 /* the indexes of those columns */
#define RECORD_ROW_DATA 9
#define RECORD_ROW_COLUMNS 11 /* with the end of the table */

/* The last column of a listing of records. The caller must read a record to fill in these two. */
enum record_row_end { ROW_ENDS_WITH_CAUSE, ROW_ENDS_WITH_KEY, ROW_ENDS_WITH_DATA };

extern const struct column group_rows_columns[];
/* The columns of failed or delayed records. */
void group_rows_record_columns(bool is_delayed, enum record_row_end end, struct column out[RECORD_ROW_COLUMNS]);

/* These three describe admin->group. */
bool group_rows_lists_record(const struct consumer_admin *admin, const struct checkpoint_record *record, bool is_delayed);
void group_rows_put(const struct consumer_admin *admin, struct listing *listing);
/* Sets the cells of one of its records, without ending the row. Returns false if the listing omits that record. */
bool group_rows_fill_record(const struct consumer_admin *admin, const struct checkpoint_record *record, bool is_delayed,
	struct listing *listing);

#endif
