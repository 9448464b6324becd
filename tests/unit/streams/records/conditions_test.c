/* The conditions of --where: their syntax, their meaning compared with a simple model, and their equality as sets. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/rng.h"
#include "core/base/text.h"
#include "core/wire/skill.h"
#include "streams/records/criterion_text.h"
#include "streams/records/field_survey.h"
#include "streams/records/wildcard.h"

#define COUNT(array) (sizeof(array) / sizeof *(array))
#define PICK(rng, array) (array)[rng_below(rng, COUNT(array))]
#define TEXT_MAX 256
#define FIELDS 3

static char mistake[CRITERION_MISTAKE_SIZE];
static struct buffer rooms[CRITERIA_MAX];

/* conditions: separated by semicolons. Returns their number, or 0 if one is refused. */
static size_t parse_all(const char *conditions, struct criterion criterion[CRITERIA_MAX])
{
	size_t count = 0;

	for (struct bytes rest = bytes_of_text(conditions); rest.size > 0; count++)
		if (!criterion_parse(text_take(&rest, ";"), &rooms[count], &criterion[count], mistake))
			return 0;
	return count;
}

static int free_rooms(void **state)
{
	(void)state;
	for (size_t i = 0; i < CRITERIA_MAX; i++)
		buffer_fini(&rooms[i]);
	return 0;
}

static struct criteria *filter_of(const char *conditions)
{
	struct criterion criterion[CRITERIA_MAX];
	struct criteria *criteria = NULL;
	struct buffer encoded = {0};
	size_t count = parse_all(conditions, criterion);

	if (count == 0)
		fail_msg("%s", mistake);
	assert_int_equal(criteria_encode(criterion, count, &encoded), OK);
	assert_int_equal(criteria_new(buffer_bytes(&encoded), &criteria), OK);
	assert_true(bytes_equal(criteria_bytes(criteria), buffer_bytes(&encoded)));
	buffer_fini(&encoded);
	return criteria;
}

static void expect(const char *conditions, const char *record, bool is_selected)
{
	struct criteria *criteria = filter_of(conditions);

	if (criteria_match(criteria, bytes_of_text(record)) != is_selected)
		fail_msg("%s must %s %s", conditions, is_selected ? "select" : "skip", record);
	criteria_free(criteria);
}

static void a_condition_splits_at_its_first_operator(void **state)
{
	static const struct {
		const char *text, *path, *value;
		enum criterion_kind kind;
	} rows[] = {{"a=b=c", "a", "b=c", CRITERION_FIELD}, {"a~b=c", "a", "b=c", CRITERION_WILDCARD},
		{"a!=\"\"", "a", "", CRITERION_NOT_EQUAL}, {"a<=1", "a", "1", CRITERION_AT_MOST},
		{"a>=1", "a", "1", CRITERION_AT_LEAST}, {"a<\"b>c\"", "a", "b>c", CRITERION_LESS},
		{"a b>\"~\"", "a b", "~", CRITERION_GREATER}, {"a.b~*<", "a.b", "*<", CRITERION_WILDCARD},
		{"a=\"\\u0041\\\\\\\"\"", "a", "A\\\"", CRITERION_FIELD}, {"\".a=\"!=b\\n", ".a=", "b\\n", CRITERION_NOT_EQUAL},
		{"a~\"[[:a:]]\"", "a", "[[:a:]]", CRITERION_WILDCARD}};
	char large[WILDCARD_SIZE_MAX + 3] = "a~";
	struct criterion parsed;

	(void)state;
	for (size_t i = 0; i < COUNT(rows); i++) {
		assert_true(criterion_parse(bytes_of_text(rows[i].text), rooms, &parsed, mistake));
		assert_int_equal(parsed.kind, rows[i].kind);
		assert_true(text_is(parsed.path, rows[i].path) && text_is(parsed.value, rows[i].value));
	}
	assert_false(criterion_parse(bytes_of(NULL, 0), rooms, &parsed, mistake));
	assert_true(criterion_parse(bytes_of(large, sizeof large - 1), rooms, &parsed, mistake));
	assert_false(criterion_parse(bytes_of(large, sizeof large), rooms, &parsed, mistake));
}

static bool is_accepted(const char *conditions)
{
	struct criterion criterion[CRITERIA_MAX];
	size_t count = parse_all(conditions, criterion);

	return count > 0 && criterion_check_together(criterion, count, mistake);
}

static void bare_text_that_could_be_a_mistake_is_refused(void **state)
{
	static const char *const refused[] = {"a", "a!", "=a", "!=a", "<=", ">1", "~a", "\"\"=1", "\"a\" =1", "a==b", "a!==b",
		".a=b", "$.a.b=c", "a = b", "a= b", "a> 1", "a=>1", "a=<1", "a=~b*", "a~=b", "a<>1", "a='b'", "'a'=b",
		"a~x[[:digit:]]*", "a>5 ", "a=5\r", "a>5k", "a>1,000", "a<=null", "a>", "a=", "a~", "a>2026-1-5", "a!~b", " =b",
		"a>1&&b=2", "a=1;a=2", "a=1;b=1;a!=1", "a>=1 and b=2", "a=1||a=2", "a<1 OR a>2", "a=1,b=2", "a=1 b=2",
		"a=1&b=2", "a!=1, b~x*", "a>\"x\" and b<\"y\"", "a>\"x", "a=\"\\x\"", "a>2026-01-05x", "a>2026-01-05T1",
		"a>0x10"};
	static const char *const accepted[] = {"a b=c d", "$ref=1", "a~\\\"b\"", "a~\\[:digit:]", "a=[[:digit:]]",
		"a=1;a=\"1\"", "a!=1;a!=2", "a=1;a!=2", "a=1;a~2", "a=1;b=2", "a=this and that", "a=1,2", "a=b=c,d",
		"a=YQ==", "a~1,b?2", "a>-.5e3", "a<2026-02", "a>=2026-01-31 12:00", "a<2026-01-31T12:00:00.5+01:00",
		"a>\" x, <y \""};

	(void)state;
	for (size_t i = 0; i < COUNT(refused); i++)
		if (is_accepted(refused[i]))
			fail_msg("%s is accepted", refused[i]);
	for (size_t i = 0; i < COUNT(accepted); i++)
		if (!is_accepted(accepted[i]))
			fail_msg("%s", mistake);
	assert_false(is_accepted(".a=b"));
	assert_true(text_ends_with(bytes_of_text(mistake), "write '\".a\"=b'"));
}

static void put_string(struct rng *rng, const char *text, FILE *out)
{
	fputc('"', out);
	for (; *text; text++) {
		unsigned char byte = (unsigned char)*text;
		bool is_escaped = byte < ' ' || strchr("\"\\;", byte) || (byte < 0x80 && rng_below(rng, 4) == 0);

		fprintf(out, is_escaped ? "\\u%04x" : "%c", byte);
	}
	fputc('"', out);
}

/* Writes `before`, the text as a JSON string, and `after`. */
static void surround(struct rng *rng, const char *before, const char *text, const char *after, char out[4 * TEXT_MAX])
{
	FILE *file = fmemopen(out, 4 * TEXT_MAX, "w");

	fputs(before, file);
	put_string(rng, text, file);
	fputs(after, file);
	fclose(file);
}

/* A bare value either means itself, or is refused with a quoted form that does. */
static void check_bare(const char *op, const char *value)
{
	char text[4 * TEXT_MAX];
	struct criterion parsed;

	snprintf(text, sizeof text, "a%s%s", op, value);
	if (!criterion_parse(bytes_of_text(text), rooms, &parsed, mistake)) {
		const char *advice = strstr(mistake, "meant, write '");

		assert_non_null(advice);
		advice += strlen("meant, write '");
		snprintf(text, sizeof text, "%.*s", (int)strcspn(advice, "'"), advice);
		assert_true(criterion_parse(bytes_of_text(text), rooms, &parsed, mistake));
	} else if (value[0] == '"') {
		return;
	}
	assert_true(text_is(parsed.path, "a") && text_is(parsed.value, value));
}

static void one_condition_selects_or_excludes_any_string(void **state)
{
	static const char *const pieces[] = {"=", "!", "<", ">", "~", "\"", "'", "\\", " ", ",", ";", "&", "|", "*", "[[:", ".",
		"a", "1", "e", "null", "\n", "\t", "\x01", "\x7f", "é", "😀", "\xff", "\\u0041", TEXT_BOM};
	char condition[4 * TEXT_MAX], record[4 * TEXT_MAX], other[4 * TEXT_MAX];

	(void)state;
	for (uint64_t seed = 1; seed <= 10000; seed++) {
		char value[TEXT_MAX] = "", longer[2 * TEXT_MAX];
		struct rng rng;

		rng_init(&rng, seed);
		for (size_t n = rng_below(&rng, 7), size = 0; n > 0; n--)
			size += (size_t)snprintf(value + size, sizeof value - size, "%s", PICK(&rng, pieces));
		snprintf(longer, sizeof longer, "%s%s", value, PICK(&rng, pieces));
		surround(&rng, "{\"a\":", value, "}", record);
		surround(&rng, "{\"a\":", longer, "}", other);
		for (int is_negated = 0; is_negated < 2; is_negated++) {
			surround(&rng, is_negated ? "a!=" : "a=", value, "", condition);
			expect(condition, record, !is_negated);
			expect(condition, other, is_negated);
			check_bare(is_negated ? "!=" : "=", value);
		}
	}
	expect("a=\"x\\u0000\"", "{\"a\":\"x\\u0000\"}", true);
	expect("a!=\"x\\u0000\"", "{\"a\":\"x\"}", true);
}

static void a_condition_on_an_array_holds_for_any_element(void **state)
{
	static const char record[] = "{\"a\":[ {\"b\":1}, [2], \"\\ud83d\", \"x\\u0079\" ,30,null ],\"none\":[ ],\"z\":4}";

	(void)state;
	expect("a=xy", record, true);
	expect("a=30", record, true);
	expect("a=null", record, true);
	expect("a~x?;a>29;a<31;a!=1;a!=2;a!=4", record, true);
	expect("a=1", record, false);
	expect("a=2", record, false);
	expect("a>30", record, false);
	expect("a!=xy", record, false);
	expect("none~*", record, false);
	expect("none=\"\"", record, false);
	expect("none!=1", record, true);
	expect("a=2", "{\"a\":[1],2}", false);
	expect("a=cut", "{\"a\":[1,\"cut", false);
}

static void an_object_counts_as_a_missing_field(void **state)
{
	static const struct {
		const char *record;
		bool is_missing;
	} rows[] = {{"{\"a\":{\"b\":1}}", true}, {"{\"a\":[{\"b\":1}]}", true}, {"{\"a\":[]}", false},
		{"{\"a\":[{},2]}", false}};
	struct criteria *criteria = filter_of("a=1");

	(void)state;
	for (size_t i = 0; i < COUNT(rows); i++) {
		struct field_survey survey = {0};

		field_survey_add(&survey, criteria, bytes_of_text(rows[i].record));
		assert_int_equal(field_survey_missing(survey, criteria, true) != NULL, rows[i].is_missing);
	}
	criteria_free(criteria);
}

static void cases_beyond_the_model(void **state)
{
	(void)state;
	expect("n>9007199254740992", "{\"n\":9007199254740993}", true);
	expect("n=10", "{\"n\":10.0}", true);
	expect("n!=10", "{\"n\":1e1}", false);
	expect("n=10", "{\"n\":\"10.0\"}", false);
	expect("n=9007199254740993", "{\"n\":9007199254740992}", false);
	expect("n<1e-400;n>0", "{\"n\":1e-401}", true);
	expect("n>=.5;n<=+00.50", "{\"n\":5e-1}", true);
	expect("at>=2026-01-31;at<2026-02", "{\"at\":\"2026-01-31T12:00:00Z\"}", true);
	expect("a!=1", "no JSON", true);
	expect("a~*", "{\"a\":\"cut", false);
	expect("a~?[à-ë]", "\xEF\xBB\xBF{\"a\":\"\\ud83d\\ude00é\"}", true);
	expect("a~x?y\\\\", "{\"a\":\"x\\ud83dy\\\\\"}", true);
	expect("a~x?y", "{\"a\":\"x\\u0000y\"}", true);
	expect("a~[x\\", "{\"a\":\"[x\\\\\"}", true);
}

/* ---- the model ---- */

struct model_value {
	enum { ABSENT, STRING, LITERAL, CONTAINER } type;
	char text[TEXT_MAX];
};

/* A double represents the order of all these numbers exactly. */
static void draw_text(struct rng *rng, char text[TEXT_MAX])
{
	static const char *const signs[] = {"", "", "-"}, *const wholes[] = {"0", "1", "2", "10", "15", "100"};
	static const char *const fractions[] = {"", "", ".0", ".5", ".50", ".05"};
	static const char *const exponents[] = {"", "", "", "e1", "E+2", "e-1"};
	static const char *const words[] = {"", "a", "b", "ab", "-", "true", "null", "1", "*", "\""};

	if (rng_below(rng, 2) == 0) {
		const char *sign = PICK(rng, signs), *whole = PICK(rng, wholes), *fraction = PICK(rng, fractions);

		snprintf(text, TEXT_MAX, "%s%s%s%s", sign, whole, fraction, PICK(rng, exponents));
	} else {
		const char *first = PICK(rng, words);

		snprintf(text, TEXT_MAX, "%s%s", first, rng_below(rng, 2) == 0 ? PICK(rng, words) : "");
	}
}

static void draw_pattern(struct rng *rng, char text[TEXT_MAX])
{
	static const char *const parts[] = {"*", "*", "*", "?", "a", "b", "0", "1", "[ab]", "[!a]", "[0-5]", "[]a-]", "\\*"};
	int size = 0;

	text[0] = '\0';
	for (uint64_t n = rng_below(rng, 5); n > 0; n--)
		size += snprintf(text + size, TEXT_MAX - (size_t)size, "%s", PICK(rng, parts));
}

static bool is_number(const char *text, double *out)
{
	char *end;

	*out = strtod(text, &end);
	return end != text && *end == '\0';
}

static void draw_member(struct rng *rng, const char *name, struct model_value *value, FILE *out)
{
	double number;

	draw_text(rng, value->text);
	value->type = rng_below(rng, 8) == 0 ? ABSENT : rng_below(rng, 8) == 0 ? CONTAINER : STRING;
	if (value->type == STRING && rng_below(rng, 2) == 0 &&
		(is_number(value->text, &number) || strcmp(value->text, "true") == 0 || strcmp(value->text, "null") == 0))
		value->type = LITERAL;
	fprintf(out, "\"%s\":%s", value->type == ABSENT ? "other" : name, rng_below(rng, 2) == 0 ? " " : "");
	if (value->type == CONTAINER)
		fputs(rng_below(rng, 2) == 0 ? "[[1]]" : "{\"a\":1}", out);
	else if (value->type == LITERAL)
		fputs(value->text, out);
	else
		put_string(rng, value->text, out);
}

static bool model_matches(const struct model_value *field, const char *op, const char *value, bool is_quoted)
{
	bool is_scalar = field->type == STRING || field->type == LITERAL;
	int order = strcmp(field->text, value);
	double left, right;

	if ((*op == '=' || *op == '!') && field->type == LITERAL && is_number(value, &right) && is_number(field->text, &left))
		order = (left > right) - (left < right);
	if (*op == '=' || *op == '!')
		return (is_scalar && order == 0) == (*op == '=');
	if (*op == '~')
		return is_scalar && fnmatch(value, field->text, 0) == 0;
	if (!is_quoted && is_number(value, &right)) {
		if (!is_scalar || !is_number(field->text, &left))
			return false;
		order = (left > right) - (left < right);
	} else if (field->type != STRING) {
		return false;
	}
	return order == 0 ? op[1] == '=' : (order < 0) == (*op == '<');
}

static bool check_seed(uint64_t seed)
{
	static const char *const names[FIELDS] = {"a", "b", "c"}, *const paths[FIELDS] = {"a", "b", "in.c"};
	static const char *const before[FIELDS] = {"{", ",", ",\"in\":{"},
				 *const ops[] = {"=", "!=", "<", "<=", ">", ">=", "~"};
	char record[4 * TEXT_MAX], conditions[10 * TEXT_MAX], value[TEXT_MAX], quoted[4 * TEXT_MAX];
	FILE *out = fmemopen(record, sizeof record, "w");
	struct model_value field[FIELDS];
	bool is_selected = true;
	struct rng rng;
	int size = 0;

	rng_init(&rng, seed);
	for (size_t i = 0; i < FIELDS; i++) {
		fputs(before[i], out);
		draw_member(&rng, names[i], &field[i], out);
	}
	fputs("}}", out);
	fclose(out);
	for (uint64_t n = 1 + rng_below(&rng, 2); n > 0; n--) {
		size_t i = rng_below(&rng, FIELDS);
		const char *op = PICK(&rng, ops);

		(*op == '~' ? draw_pattern : draw_text)(&rng, value);
		const char *operand = rng_below(&rng, 8) == 0 ? field[i].text : value;
		double number;
		bool is_quoted = !is_number(operand, &number) || rng_below(&rng, 2) == 0;

		surround(&rng, "", operand, "", quoted);
		size += snprintf(conditions + size, sizeof conditions - (size_t)size, "%s%s%s;", paths[i], op,
			is_quoted ? quoted : operand);
		is_selected &= model_matches(&field[i], op, operand, is_quoted);
	}
	expect(conditions, record, is_selected);
	return is_selected;
}

static void filters_agree_with_the_model(void **state)
{
	size_t selected = 0;

	(void)state;
	for (uint64_t seed = 1; seed <= 50000; seed++)
		selected += check_seed(seed);
	assert_in_range(selected, 5000, 45000);
}

/* ---- sets, versions and surveys ---- */

static void filters_are_sets(void **state)
{
	struct criteria *one = filter_of("a=1;b>2"), *swapped = filter_of("b>2;a=1;b>2"), *other = filter_of("a=1;b>=2");
	struct criteria *stored[] = {criteria_placeholder(one), criteria_placeholder(swapped), criteria_placeholder(other)};

	(void)state;
	assert_true(criteria_equal(one, swapped) && criteria_equal(stored[0], stored[1]));
	assert_false(criteria_equal(one, other) || criteria_equal(one, NULL) || criteria_equal(stored[0], stored[2]));
	assert_true((criteria_compare(one, other) < 0) == (criteria_compare(other, swapped) > 0));
	assert_int_equal(criteria_needs(criteria_bytes(swapped)), SKILL_V0_7);
	assert_int_equal(criteria_needs(criteria_bytes(stored[0])), 0);
	for (size_t i = 0; i < COUNT(stored); i++)
		criteria_free(stored[i]);
	criteria_free(one);
	criteria_free(swapped);
	criteria_free(other);
}

static void equality_keeps_its_encoding(void **state)
{
	struct criteria *criteria = filter_of("b=2;a=1");

	(void)state;
	assert_true(text_is(criteria_bytes(criteria), "\x82\x83\x02\x41\x62\x41\x32\x83\x02\x41\x61\x41\x31"));
	assert_int_equal(criteria_needs(criteria_bytes(criteria)), 0);
	criteria_free(criteria);
}

static void a_survey_finds_the_field_that_no_record_has(void **state)
{
	struct criteria *criteria = filter_of("b!=1;a=1");
	struct field_survey survey = {0}, reported = {0};
	size_t reports = 0;

	(void)state;
	assert_null(field_survey_missing(survey, criteria, true));
	for (size_t i = 0; i < 1000; i++) {
		assert_int_equal(field_survey_missing(reported, criteria, false) != NULL, i >= FIELD_SURVEY_ENOUGH);
		field_survey_add(&survey, criteria, bytes_of_text("{\"a\":[]}"));
		if (field_survey_is_news(survey, reported)) {
			field_survey_merge(&reported, survey);
			reports++;
		}
		assert_true(text_is(field_survey_missing(reported, criteria, true)->path, "b"));
	}
	assert_int_equal(reports, 2);
	field_survey_add(&survey, criteria, bytes_of_text("{\"b\":null}"));
	assert_true(field_survey_is_news(survey, reported));
	assert_null(field_survey_missing(survey, criteria, true));
	criteria_free(criteria);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_condition_splits_at_its_first_operator),
		cmocka_unit_test(bare_text_that_could_be_a_mistake_is_refused),
		cmocka_unit_test(one_condition_selects_or_excludes_any_string),
		cmocka_unit_test(a_condition_on_an_array_holds_for_any_element),
		cmocka_unit_test(an_object_counts_as_a_missing_field),
		cmocka_unit_test(cases_beyond_the_model),
		cmocka_unit_test(filters_agree_with_the_model),
		cmocka_unit_test(filters_are_sets),
		cmocka_unit_test(equality_keeps_its_encoding),
		cmocka_unit_test(a_survey_finds_the_field_that_no_record_has),
	};

	return cmocka_run_group_tests(tests, NULL, free_rooms);
}
