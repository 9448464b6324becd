/*
 * field_survey.h - which of a filter's fields the records have had, so that a consumer can warn of a mistyped name.
 *
 * The producer surveys the records that it filters, and reports the result when field_survey_is_news holds.
 */
#ifndef STREAMS_FIELD_SURVEY_H
#define STREAMS_FIELD_SURVEY_H

#include "streams/records/criteria.h"

#define FIELD_SURVEY_ENOUGH 100 /* records without a field that justify a warning before the end of a read */

/* Zero-initialised is empty and valid. */
struct field_survey {
	uint8_t records; /* the count stops at FIELD_SURVEY_ENOUGH */
	uint8_t found; /* bit i: a record had the field of criteria_at(i) */
};

void field_survey_add(struct field_survey *survey, const struct criteria *criteria,
	struct bytes record); /* criteria: or NULL */
void field_survey_merge(struct field_survey *survey, struct field_survey other);
bool field_survey_is_news(struct field_survey survey, struct field_survey reported);
/* Returns a condition whose field no record has had, or NULL. is_final: no further record will be surveyed. */
const struct criterion *field_survey_missing(struct field_survey survey, const struct criteria *criteria, bool is_final);

#endif
