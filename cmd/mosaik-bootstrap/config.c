/*
 * config.c - see config.h.
 *
 * An invalid option exits the process that parses it, and a running node must survive an invalid file. On a reload, a forked
 * child therefore parses the text first. The node parses the same text only if the child succeeds.
 */
#include "cmd/mosaik-bootstrap/config.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cmd/mosaik-bootstrap/settings.h"
#include "os/file.h"

#define FILE_SIZE_MAX (1u << 20)
#define OPTION "--config"

const char *config_path(int argc, char **argv)
{
	const char *path = getenv("MOSAIK_CONFIG");

	for (int i = 1; i < argc; i++) {
		if (strncmp(argv[i], OPTION "=", sizeof OPTION) == 0)
			path = argv[i] + sizeof OPTION;
		else if (strcmp(argv[i], OPTION) == 0 && i + 1 < argc)
			path = argv[++i];
	}
	return path && *path != '\0' ? path : NULL;
}

/* Returns false, with errno set, if the file cannot be read. */
static bool read_file(const char *path, struct buffer *out)
{
	int error = file_read_path(path, FILE_SIZE_MAX, out);

	errno = out->size == FILE_SIZE_MAX ? EFBIG : error;
	return errno == 0;
}

static void add_arguments(struct word_list *out, int argc, char **argv)
{
	for (int i = 1; i < argc; i++)
		words_add(out, bytes_of_text(argv[i]));
}

static void parse(const char *path, struct bytes text, struct word_list *out)
{
	unsigned bad_line = words_of_file(out, text);

	if (bad_line > 0)
		fail(EXIT_CONFIG, "config", NULL,
			"'%s', line %u: invalid option; write NAME VALUE, as on the command line but without --", path,
			bad_line);
}

void config_read(const char *path, int argc, char **argv, struct word_list *out)
{
	struct buffer text = {0};

	if (!read_file(path, &text))
		fail(EXIT_CONFIG, "config", NULL, "'%s': %s", path, strerror(errno));
	words_begin(out, argv[0]);
	parse(path, buffer_bytes(&text), out);
	buffer_fini(&text);
	add_arguments(out, argc, argv);
}

/* ---- reloading ---- */

struct config_source {
	const char *path;
	int argc;
	char **argv;
	struct bytes text;
	struct stores *stores;
};

/* Passes the --serve lines to stores_configure. An invalid option exits the process. */
static void configure_stores(const struct config_source *source)
{
	struct bootstrap_settings settings = settings_defaults;
	struct word_list words;

	words_begin(&words, source->argv[0]);
	parse(source->path, source->text, &words);
	add_arguments(&words, source->argc, source->argv);
	if (options_parse_inner(&command, words.count, words.word, &settings) != words.count)
		usage_error("'%s' contains an operand; only options are allowed", source->path);
	stores_configure(source->stores, &settings.serve);
	options_free(&command, &settings);
	words_fini(&words);
}

/* Validates the text by parsing it in a forked child. */
static bool is_valid(const struct config_source *source)
{
	int status = 0;
	pid_t child = fork();

	if (child == 0) {
		configure_stores(source);
		_exit(EXIT_YES);
	}
	while (child > 0 && waitpid(child, &status, 0) < 0 && errno == EINTR)
		continue;
	return child > 0 && WIFEXITED(status) && WEXITSTATUS(status) == EXIT_YES;
}

void config_reload(const char *path, int argc, char **argv, struct stores *stores)
{
	struct buffer text = {0};
	struct config_source source = {.path = path, .argc = argc, .argv = argv, .stores = stores};
	bool is_read = read_file(path, &text);

	source.text = buffer_bytes(&text);
	if (!is_read)
		warn("cannot reload '%s': %s; nothing was changed", path, strerror(errno));
	else if (text.size == 0 || !is_valid(&source))
		warn("'%s' is %s: nothing was changed", path, text.size == 0 ? "empty" : "invalid");
	else
		configure_stores(&source);
	buffer_fini(&text);
	stores_apply(stores);
}
