/*
 * stage_marks.h - chooses a stage's mark among those of its target.
 *
 * A restore can rename the source, and with it the mark. It keeps the source's first run, and starts a run with a higher count.
 * So of a group's marks with that first run, the latest has the highest count, and then the highest number.
 */
#ifndef STAGE_STAGE_MARKS_H
#define STAGE_STAGE_MARKS_H

#include "streams/replica/stream_mark.h"

struct stage_identity {
	struct bytes group; /* its name; borrowed */
	uint64_t run, first_run; /* of the source; 0: they are not known yet */
};

enum stage_choice : uint8_t {
	STAGE_CHOICE_OWN, /* also if it is missing */
	STAGE_CHOICE_OTHER, /* another name has a later one */
	STAGE_CHOICE_UNCLEAR /* it is missing, and another one may or may not be this stage's */
};

/* The marks that these return borrow their names from `marks`. A missing one has the number 0. */
struct stream_mark stage_marks_find(struct stream_marks marks, struct bytes name);
bool stage_marks_may_be_outdated(const struct stage_identity *identity, struct stream_mark own);
/* `marks` are all of the target's, and `own` may be outdated. *other is the mark that the result refers to. */
enum stage_choice stage_marks_choose(const struct stage_identity *identity, struct stream_marks marks, struct stream_mark own,
	struct stream_mark *other);

#endif
