/* stage_marks.c - see stage_marks.h. */
#include "client/stage/stage_marks.h"

#include "streams/protocol/persisted_log.h"

struct stream_mark stage_marks_find(struct stream_marks marks, struct bytes name)
{
	struct stream_mark mark;

	do
		mark = stream_marks_take(&marks);
	while (mark.number > 0 && !bytes_equal(mark.name, name));
	return mark;
}

bool stage_marks_may_be_outdated(const struct stage_identity *identity, struct stream_mark own)
{
	bool is_reset = own.number > 0 && own.run == 0;

	return !is_reset && stream_run_count(own.run) < stream_run_count(identity->run);
}

static bool is_later(struct stream_mark mark, struct stream_mark other)
{
	uint64_t count = stream_run_count(mark.run), other_count = stream_run_count(other.run);

	return count > other_count || (count == other_count && mark.number > other.number);
}

enum stage_choice stage_marks_choose(const struct stage_identity *identity, struct stream_marks marks, struct stream_mark own,
	struct stream_mark *other)
{
	bool may_be_renamed = own.number == 0 && identity->run != identity->first_run;
	enum stage_choice choice = STAGE_CHOICE_OWN;

	*other = own;
	for (struct stream_mark mark = stream_marks_take(&marks); mark.number > 0; mark = stream_marks_take(&marks)) {
		struct bytes source = stream_mark_source_of(mark.name, identity->group);

		if (source.size == 0 || (mark.first_run != 0 && mark.first_run != identity->first_run))
			continue;
		/* After a second @, the group may be another one. */
		bool is_certain = mark.first_run != 0 && !memchr(source.data, '@', source.size);

		if (!is_certain && may_be_renamed) {
			*other = mark;
			return STAGE_CHOICE_UNCLEAR;
		}
		if (is_certain && is_later(mark, *other)) {
			*other = mark;
			choice = STAGE_CHOICE_OTHER;
		}
	}
	return choice;
}
