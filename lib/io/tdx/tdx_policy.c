/*
 * tdx_policy.c - see tdx_policy.h.
 */
#include "io/tdx/tdx_policy.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "core/base/encoding.h"
#include "core/base/memory.h"
#include "core/base/text.h"
#include "io/tdx/tdx_tcb.h"

#define DAY INT64_C(86400)
#define LIFETIME_MAX (366 * DAY)
#define BLANKS " \t\r"
#define BIT(number) (UINT64_C(1) << (number))

/* Bits of the attributes. Without SEPT_VE_DISABLE, the host can inject exceptions at accesses to private memory. */
enum { ATTRIBUTE_LASS = 27, ATTRIBUTE_SEPT_VE_DISABLE = 28, ATTRIBUTE_PKS = 30, ATTRIBUTE_KEY_LOCKER = 31 };

struct policy_reader {
	struct tdx_policy *policy;
	struct tdx_policy_problem *problem;
	size_t capacity;
	uint64_t listed_attributes;
	bool has_collateral, has_lifetime;
};

static bool reject(struct policy_reader *reader, const char *keyword, const char *text)
{
	(void)snprintf(reader->problem->text, sizeof reader->problem->text, "'%.32s' %s", keyword, text);
	return false;
}

static bool read_measurement(struct policy_reader *reader, const char *keyword, const char *value, uint8_t *out)
{
	if (strncasecmp(value, "0x", 2) == 0)
		value += 2;
	return (strlen(value) == (size_t)2 * TDX_MEASUREMENT_SIZE && bytes_get_hex(bytes_of_text(value), out)) ||
		reject(reader, keyword, "needs 96 hex digits");
}

static bool read_register(struct policy_reader *reader, size_t index, const char *value)
{
	const char *name = tdx_quote_register(index)->name;
	struct tdx_policy *policy = reader->policy;
	struct tdx_measurements *set;

	if (index == 0) {
		if (policy->set_count == TDX_POLICY_SETS_MAX)
			return reject(reader, name, "starts too many sets; the limit is 256");
		policy->set = memory_grow(policy->set, &reader->capacity, policy->set_count + 1, sizeof *policy->set);
		policy->set[policy->set_count++] = (struct tdx_measurements){.line = reader->problem->line};
	}
	if (policy->set_count == 0)
		return reject(reader, name, "must follow an mrtd line, which starts a set of measurements");
	set = &policy->set[policy->set_count - 1];
	if (set->given & 1u << index)
		return reject(reader, name, "appears twice in one set; start the next set with an mrtd line");
	set->given |= 1u << index;
	return read_measurement(reader, name, value, set->value[index]);
}

static bool read_lifetime(struct policy_reader *reader, const char *value)
{
	static const struct {
		const char *name;
		int64_t seconds;
	} units[] = {{"", 1}, {"s", 1}, {"m", 60}, {"h", 3600}, {"d", DAY}};
	char *unit;
	long long count = strtoll(value, &unit, 10);

	if (reader->has_lifetime)
		return reject(reader, "lifetime", "appears twice");
	reader->has_lifetime = true;
	for (size_t i = 0; i < sizeof units / sizeof units[0]; i++) {
		if (strcmp(unit + strspn(unit, BLANKS), units[i].name) == 0 && count > 0 &&
			count <= LIFETIME_MAX / units[i].seconds) {
			reader->policy->lifetime = count * units[i].seconds;
			return true;
		}
	}
	return reject(reader, "lifetime", "needs a duration from 1s to 366d, such as 90m or 24h");
}

static bool read_statuses(struct policy_reader *reader, char *value)
{
	char *rest;

	for (char *word = strtok_r(value, BLANKS ",", &rest); word; word = strtok_r(NULL, BLANKS ",", &rest)) {
		enum tdx_status status = tdx_status_of(bytes_of_text(word));

		if (status >= TDX_STATUS_REVOKED)
			return reject(reader, word, "is not a TCB status that can be allowed, such as SWHardeningNeeded");
		reader->policy->statuses |= 1u << status;
	}
	return true;
}

static bool read_attribute(struct policy_reader *reader, const char *value)
{
	struct tdx_policy *policy = reader->policy;
	char *end;
	long number = strtol(value, &end, 10);
	const char *word = end + strspn(end, BLANKS);
	bool is_required = strcasecmp(word, "require") == 0, is_allowed = is_required || strcasecmp(word, "allow") == 0;

	if (number < 1 || number > 63 || (!is_allowed && strcasecmp(word, "refuse") != 0))
		return reject(reader, "attribute", "needs a bit from 1 to 63, and then require, allow or refuse");
	if (reader->listed_attributes & BIT(number))
		return reject(reader, "attribute", "appears twice for this bit");
	reader->listed_attributes |= BIT(number);
	policy->required_attributes = (policy->required_attributes & ~BIT(number)) | (is_required ? BIT(number) : 0);
	policy->allowed_attributes = (policy->allowed_attributes & ~BIT(number)) | (is_allowed ? BIT(number) : 0);
	return true;
}

static bool read_setting(struct policy_reader *reader, const char *keyword, char *value)
{
	struct tdx_policy *policy = reader->policy;

	for (size_t i = 0; i < TDX_REGISTER_COUNT; i++)
		if (strcasecmp(keyword, tdx_quote_register(i)->name) == 0)
			return read_register(reader, i, value);
	if (strcasecmp(keyword, "mrservicetd") == 0)
		return read_measurement(reader, keyword, value, buffer_extend(&policy->service_tds, TDX_MEASUREMENT_SIZE));
	if (strcasecmp(keyword, "attribute") == 0)
		return read_attribute(reader, value);
	if (strcasecmp(keyword, "lifetime") == 0)
		return read_lifetime(reader, value);
	if (strcasecmp(keyword, "allow") == 0)
		return read_statuses(reader, value);
	if (strcasecmp(keyword, "root") == 0) {
		if (policy->root)
			return reject(reader, keyword, "appears twice");
		policy->root = memory_copy_text(value);
		return true;
	}
	if (strcasecmp(keyword, "collateral") != 0)
		return reject(reader, keyword,
			"is not a keyword; use mrtd, rtmr0 to rtmr3, collateral, lifetime, allow or attribute");
	if (reader->has_collateral)
		return reject(reader, keyword, "appears twice");
	reader->has_collateral = true;
	policy->collateral = strcmp(value, "none") == 0 ? NULL : memory_copy_text(value);
	return true;
}

/* Removes a comment and the blanks around the rest. */
static char *trimmed(char *line)
{
	size_t size = 0;

	line += strspn(line, BLANKS);
	while (line[size] != '\0' && !(line[size] == '#' && (size == 0 || isblank((unsigned char)line[size - 1]))))
		size++;
	while (size > 0 && strchr(BLANKS, line[size - 1]))
		size--;
	line[size] = '\0';
	return line;
}

static bool read_line(struct policy_reader *reader, char *line)
{
	char *keyword = trimmed(line), *end = keyword + strcspn(keyword, BLANKS "=:"), *value = end + strspn(end, BLANKS "=:");
	size_t size = strlen(value);

	if (*keyword == '\0')
		return true;
	*end = '\0';
	if (size >= 2 && (*value == '"' || *value == '\'') && value[size - 1] == *value) {
		value[size - 1] = '\0';
		value++;
	}
	return *value == '\0' ? reject(reader, keyword, "needs a value") : read_setting(reader, keyword, value);
}

static bool is_complete(struct policy_reader *reader)
{
	const struct tdx_policy *policy = reader->policy;

	for (size_t i = 0; i < policy->set_count; i++) {
		reader->problem->line = policy->set[i].line;
		for (size_t index = 0; index < TDX_REGISTERS_REQUIRED; index++)
			if (!(policy->set[i].given & 1u << index))
				return reject(reader, tdx_quote_register(index)->name,
					"is missing from this set; mrtd alone covers only the firmware");
	}
	reader->problem->line = 0;
	if (policy->set_count == 0)
		return reject(reader, "mrtd", "is missing; list at least one set of measurements");
	return reader->has_collateral || reject(reader, "collateral", "is missing; give a directory, or none");
}

bool tdx_policy_parse(struct bytes file, struct tdx_policy *out, struct tdx_policy_problem *problem)
{
	struct policy_reader reader = {.policy = out, .problem = problem};
	struct buffer copy = {0};
	bool is_valid;
	char *rest;

	*out = (struct tdx_policy){.lifetime = DAY, .statuses = 1u << TDX_UP_TO_DATE};
	out->required_attributes = BIT(ATTRIBUTE_SEPT_VE_DISABLE);
	out->allowed_attributes = out->required_attributes | BIT(ATTRIBUTE_LASS) | BIT(ATTRIBUTE_PKS) |
		BIT(ATTRIBUTE_KEY_LOCKER);
	*problem = (struct tdx_policy_problem){0};
	is_valid = encoding_decode(file, &copy, NULL) == OK && !text_has(buffer_bytes(&copy), '\0');
	if (!is_valid)
		(void)snprintf(problem->text, sizeof problem->text, "the file is not UTF-8 text");
	*buffer_extend(&copy, 1) = '\0';
	rest = (char *)copy.data;
	for (char *cr = strchr(rest, '\r'); cr; cr = strchr(cr + 1, '\r'))
		if (cr[1] != '\n')
			*cr = '\n';
	while (is_valid && rest) {
		problem->line++;
		is_valid = read_line(&reader, strsep(&rest, "\n"));
	}
	buffer_fini(&copy);
	return is_valid && is_complete(&reader);
}

void tdx_policy_fini(struct tdx_policy *policy)
{
	memory_free(policy->set);
	buffer_fini(&policy->service_tds);
	memory_free(policy->collateral);
	memory_free(policy->root);
	*policy = (struct tdx_policy){0};
}

static bool set_matches(const struct tdx_measurements *set, const struct tdx_quote *quote)
{
	for (size_t i = 0; i < TDX_REGISTER_COUNT; i++)
		if ((set->given & 1u << i) &&
			memcmp(set->value[i], quote->body + tdx_quote_register(i)->offset, TDX_MEASUREMENT_SIZE) != 0)
			return false;
	return true;
}

bool tdx_policy_matches(const struct tdx_policy *policy, const struct tdx_quote *quote)
{
	for (size_t i = 0; i < policy->set_count; i++)
		if (set_matches(&policy->set[i], quote))
			return true;
	return false;
}

uint64_t tdx_policy_wrong_attributes(const struct tdx_policy *policy, const struct tdx_quote *quote)
{
	return (quote->attributes & ~policy->allowed_attributes) | (policy->required_attributes & ~quote->attributes);
}

bool tdx_policy_allows_service_td(const struct tdx_policy *policy, const struct tdx_quote *quote)
{
	static const uint8_t none[TDX_MEASUREMENT_SIZE];

	for (size_t at = 0; at < policy->service_tds.size; at += TDX_MEASUREMENT_SIZE)
		if (memcmp(quote->service_td, policy->service_tds.data + at, TDX_MEASUREMENT_SIZE) == 0)
			return true;
	return memcmp(quote->service_td, none, TDX_MEASUREMENT_SIZE) == 0;
}
