/*
 * input_format.c - see input_format.h.
 */
#include "program/values/input_format.h"

#include <string.h>

#include "program/options/options.h"

struct input_format input_format_parse(const char *format, const char *separator, bool has_header)
{
	struct input_format result = {.has_header = has_header};

	if (format && strcmp(format, "dump") == 0)
		result.kind = INPUT_DUMP;
	else if (format && strcmp(format, "ls") == 0)
		result.kind = INPUT_LS;
	else if (format && strcmp(format, "csv") != 0)
		usage_error("--format '%s': the formats are dump, ls and csv", format);
	else if (format || separator)
		result.kind = INPUT_CSV;
	if (separator && result.kind != INPUT_CSV)
		usage_error("--separator needs --format csv");
	if (has_header && result.kind == INPUT_DUMP)
		usage_error("--header cannot be combined with --format dump");
	if (separator && (strcmp(separator, "tab") == 0 || strcmp(separator, "\\t") == 0))
		separator = "\t";
	if (separator && (strlen(separator) != 1 || strchr("\"\r\n", separator[0])))
		usage_error("--separator '%s': use tab, or one ASCII character other than a quote", separator);
	if (separator)
		result.separator = separator[0];
	return result;
}
