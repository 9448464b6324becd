/* criterion_text.c - see criterion_text.h. */
#include "streams/records/criterion_text.h"

#include "core/base/text.h"
#include "streams/records/wildcard.h"

/* An operator comes before those that are a part of it. */
static const struct {
	const char *text;
	enum criterion_kind kind;
} operators[] = {
	{"!=", CRITERION_NOT_EQUAL},
	{"<=", CRITERION_AT_MOST},
	{">=", CRITERION_AT_LEAST},
	{"=", CRITERION_FIELD},
	{"<", CRITERION_LESS},
	{">", CRITERION_GREATER},
	{"~", CRITERION_WILDCARD},
};

const char *criterion_parse(struct bytes text, struct criterion *out)
{
	struct bytes value = text;

	text_take(&value, text_has(text, '=') ? "=" : "<>~");
	struct bytes head = bytes_of(text.data, text.size - value.size);

	for (size_t i = 0; i < sizeof operators / sizeof *operators; i++) {
		if (!text_ends_with(head, operators[i].text))
			continue;
		head.size -= bytes_of_text(operators[i].text).size;
		*out = (struct criterion){operators[i].kind, head, value};
		if (out->kind == CRITERION_WILDCARD && value.size > WILDCARD_SIZE_MAX)
			return "has a pattern of more than 256 bytes";
		if (out->kind == CRITERION_LESS && text_starts_with(value, ">"))
			return "has <>, which is not an operator; write != for 'not equal'";
		return head.size > 0 ? NULL : "has no field before its operator";
	}
	return "is not FIELD=VALUE, and has none of the operators != < <= > >= ~";
}

static const char *reversed_operator_warning(struct bytes value)
{
	/* Without an operand, the character cannot be meant as an operator. */
	switch (value.size > 1 ? value.data[0] : 0) {
	case '>':
		return "the > is part of the value; write FIELD>=... to compare, or FIELD~>... if the value starts with >";
	case '<':
		return "the < is part of the value; write FIELD<=... to compare, or FIELD~<... if the value starts with <";
	case '~':
		return "the ~ is part of the value; write FIELD~... for a pattern, or FIELD~~... if the value starts with ~";
	default:
		return NULL;
	}
}

const char *criterion_warning(const struct criterion *criterion)
{
	if (text_trim(criterion->path, TEXT_SPACE).size < criterion->path.size)
		return "the spaces are part of the field's name";
	if (text_starts_with(criterion->path, "."))
		return "the leading dot is part of the field's name";
	if (text_starts_with(criterion->value, "="))
		return "the second = is part of the value";
	if (criterion->kind != CRITERION_FIELD && text_starts_with(criterion->value, " "))
		return "the space after the operator is part of the value";
	return criterion->kind == CRITERION_FIELD ? reversed_operator_warning(criterion->value) : NULL;
}
