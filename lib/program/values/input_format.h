/*
 * input_format.h - the options of `load` that name the format of its input: --format, --separator and --header.
 */
#ifndef CMD_INPUT_FORMAT_H
#define CMD_INPUT_FORMAT_H

/* Zero-initialised: the first line decides. */
struct input_format {
	enum { INPUT_DETECT, INPUT_DUMP, INPUT_LS, INPUT_CSV } kind;
	char separator;                  /* CSV; 0: the first row decides */
	bool has_header;
};

/* The texts are the values of the options, or NULL. Exits with a usage error if they are invalid. */
struct input_format input_format_parse(const char *format, const char *separator, bool has_header);

#endif
