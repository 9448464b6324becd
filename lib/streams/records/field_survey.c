/* field_survey.c - see field_survey.h. */
#include "streams/records/field_survey.h"

#include "streams/records/json_field.h"

static_assert(CRITERIA_MAX <= 8, "`found` has a bit for each condition");

static bool is_missing(struct field_survey survey, const struct criteria *criteria, size_t index)
{
	return !(survey.found >> index & 1) && criteria_at(criteria, index)->kind != CRITERION_PREFIX;
}

void field_survey_add(struct field_survey *survey, const struct criteria *criteria, struct bytes record)
{
	bool is_needed = false;

	for (size_t i = 0; i < criteria_count(criteria); i++) {
		if (!is_missing(*survey, criteria, i))
			continue;
		is_needed = true;
		if (json_field_is_comparable(criteria_skip_bom(record), criteria_at(criteria, i)->path))
			survey->found |= (uint8_t)(1U << i);
	}
	if (is_needed && survey->records < FIELD_SURVEY_ENOUGH)
		survey->records++;
}

void field_survey_merge(struct field_survey *survey, struct field_survey other)
{
	survey->found |= other.found;
	if (other.records > survey->records)
		survey->records = other.records;
}

bool field_survey_is_news(struct field_survey survey, struct field_survey reported)
{
	return survey.found != reported.found ||
		(survey.records != reported.records && (reported.records == 0 || survey.records == FIELD_SURVEY_ENOUGH));
}

const struct criterion *field_survey_missing(struct field_survey survey, const struct criteria *criteria, bool is_final)
{
	if (survey.records < (is_final ? 1 : FIELD_SURVEY_ENOUGH))
		return NULL;
	for (size_t i = 0; i < criteria_count(criteria); i++)
		if (is_missing(survey, criteria, i))
			return criteria_at(criteria, i);
	return NULL;
}
