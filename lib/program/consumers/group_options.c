/* group_options.c - see group_options.h. */
#include "program/consumers/group_options.h"

#include <string.h>

#include "streams/records/criterion_text.h"

void group_options_criteria(const char *prefix, const struct texts *where, struct buffer *out)
{
	struct criterion criterion[CRITERIA_MAX];
	struct buffer room[CRITERIA_MAX] = {{0}};
	char mistake[CRITERION_MISTAKE_SIZE];
	size_t count = 0;

	if (where->count + (prefix != NULL) > CRITERIA_MAX)
		usage_error("--prefix and --where: at most %d conditions are allowed", CRITERIA_MAX);
	if (prefix)
		criterion[count++] = (struct criterion){.kind = CRITERION_PREFIX, .value = bytes_of_text(prefix)};
	for (size_t i = 0; i < where->count; i++)
		if (!criterion_parse(bytes_of_text(where->text[i]), &room[i], &criterion[count++], mistake))
			usage_error("--where: %s", mistake);
	if (!criterion_check_together(criterion, count, mistake))
		usage_error("--where: %s", mistake);
	if (count > 0 && criteria_encode(criterion, count, out) != OK)
		usage_error("--prefix and --where: the conditions are longer than %d bytes", CRITERIA_SIZE_MAX);
	for (size_t i = 0; i < where->count; i++)
		buffer_fini(&room[i]);
}

struct group_mode group_options_order(bool is_total, const char *field)
{
	struct group_mode mode = {.order = is_total ? ORDER_TOTAL : ORDER_NONE};

	if (!field)
		return mode;
	if (!*field || strlen(field) > GROUP_FIELD_MAX)
		usage_error("--order-by: FIELD must have 1 to %d bytes", GROUP_FIELD_MAX);
	mode.order = ORDER_BY_KEY;
	memcpy(mode.field, field, strlen(field) + 1);
	return mode;
}
