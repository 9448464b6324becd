/* fuzz_criterion_text.c - a condition of --where on the first line, applied to the record that follows. */
#include "core/base/check.h"
#include "core/base/text.h"
#include "streams/records/criterion_text.h"
#include "streams/records/field_survey.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct bytes record = bytes_of(data, size), text = text_take(&record, "\n");
	struct field_survey survey = {0};
	struct criteria *criteria = NULL;
	struct buffer encoded = {0}, room = {0};
	char mistake[CRITERION_MISTAKE_SIZE];
	struct criterion parsed;

	if (criterion_parse(text, &room, &parsed, mistake) && criteria_encode(&parsed, 1, &encoded) == OK) {
		enum error error = criteria_new(buffer_bytes(&encoded), &criteria);

		ASSERT(error == OK && criterion_check_together(&parsed, 1, mistake));
		field_survey_add(&survey, criteria, record);
		bool is_match = criteria_match(criteria, record);

		ASSERT(!is_match || parsed.kind <= CRITERION_NOT_EQUAL || !field_survey_missing(survey, criteria, true));
	}
	criteria_free(criteria);
	buffer_fini(&encoded);
	buffer_fini(&room);
	return 0;
}
