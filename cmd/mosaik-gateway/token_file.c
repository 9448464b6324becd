/*
 * token_file.c - see token_file.h.
 */
#include "cmd/mosaik-gateway/token_file.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "core/base/encoding.h"
#include "io/os/file.h"
#include "program/options/exit.h"
#include "program/options/options.h"

#define FILE_MAX_MIB 16
#define PROBLEM_SIZE 512

/* Returns false, and writes the rest of a sentence that names the file, if it is invalid. *out needs token_list_fini. */
static bool load(const char *path, struct token_list *out, char problem[PROBLEM_SIZE])
{
	struct buffer content = {0}, text = {0};
	int reason = file_read_path(path, (size_t)FILE_MAX_MIB << 20, &content);
	struct token_fault fault = {.line = 0};
	bool is_valid = reason == 0 && encoding_decode(buffer_bytes(&content), &text, &fault.text) == OK &&
		token_list_parse(buffer_bytes(&text), out, &fault);
	struct stat status;

	buffer_fini_secret(&text);
	buffer_fini_secret(&content);
	if (reason == EFBIG)
		snprintf(problem, PROBLEM_SIZE, ": it is larger than %d MiB", FILE_MAX_MIB);
	else if (fault.line > 0)
		snprintf(problem, PROBLEM_SIZE, ", line %zu, word %zu: %s", fault.line, fault.word, fault.text);
	else if (!is_valid)
		snprintf(problem, PROBLEM_SIZE, ": %s", reason != 0 ? strerror(reason) : fault.text);
	else if (stat(path, &status) == 0 && (status.st_mode & (S_IROTH | S_IWOTH)))
		warn("every user can %s the token file '%s'; use chmod o-rw", status.st_mode & S_IWOTH ? "change" : "read",
			path);
	return is_valid;
}

void token_file_read(const char *path, struct token_list *out)
{
	char problem[PROBLEM_SIZE];

	if (!load(path, out, problem))
		fail(EXIT_CONFIG, "token", NULL, "token file '%s'%s", path, problem);
}

bool token_file_reload(const char *path, struct token_list *tokens)
{
	char problem[PROBLEM_SIZE] = ": only a regular file can be read again";
	struct token_list loaded = {.count = 0};
	struct stat status;

	/* Opening a pipe would block until it has a writer. */
	if ((stat(path, &status) == 0 && !S_ISREG(status.st_mode)) || !load(path, &loaded, problem)) {
		report("token", NULL, "token file '%s'%s; the previous tokens stay valid", path, problem);
		token_list_fini(&loaded);
		return false;
	}
	token_list_fini(tokens);
	*tokens = loaded;
	inform("reloaded '%s', which has %zu token%s", path, loaded.count, loaded.count == 1 ? "" : "s");
	return true;
}
