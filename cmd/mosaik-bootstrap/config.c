/*
 * config.c - see config.h.
 *
 * An invalid option exits the process that parses it, and a running node must survive an invalid file. On a reload, a forked
 * child therefore parses the text first. The node parses the same text only if the child succeeds. --check uses a child
 * too, so that every error has the same exit status.
 */
#include "cmd/mosaik-bootstrap/config.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/memory.h"
#include "cmd/mosaik-bootstrap/config_check.h"
#include "node/node_card.h"
#include "os/file.h"

#define FILE_SIZE_MAX (1u << 20)
#define RELOAD_CHECK_MAX 5 /* seconds; the node waits for the check, which blocks if a file is a FIFO without a writer */
#define NAME_SIZE 32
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

struct config_source {
	const char *path;   /* NULL: there is no file */
	int argc;
	char **argv;
	struct bytes text;
	struct stores *stores;
	struct runtime *runtime;   /* gets the tags; NULL: they are only checked */
};

/* Fills *out with the options of the text, and then with the arguments. An invalid line exits the process. */
static void collect(const struct config_source *source, struct word_list *out)
{
	unsigned bad_line;

	words_begin(out, source->argv[0]);
	bad_line = words_of_file(out, source->text);
	if (bad_line > 0)
		fail(EXIT_CONFIG, "config", NULL, "'%s', line %u: %s", source->path, bad_line, out->problem);
	for (int i = 1; i < source->argc; i++)
		words_add(out, bytes_of_text(source->argv[i]));
}

/* Checks a copy of the options, because parsing reorders them. */
static void check_text(const struct config_source *source, enum config_occasion occasion)
{
	struct word_list words;

	collect(source, &words);
	config_check_words(source->path, &words, occasion);
	words_fini(&words);
}

static void read_checked(struct config_source *source, enum config_occasion occasion, struct word_list *out)
{
	struct buffer text = {0};

	if (source->path && !read_file(source->path, &text))
		fail(EXIT_CONFIG, "config", NULL, "'%s': %s", source->path, strerror(errno));
	source->text = buffer_bytes(&text);
	check_text(source, occasion);
	collect(source, out);
	source->text = bytes_of(NULL, 0);
	buffer_fini(&text);
}

/* Parsing the options exports MOSAIK_NETWORK_FILE, which would replace a line that the file has lost since. */
static char **start_environment;

static void save_environment(void)
{
	size_t count = 0;

	while (environ[count])
		count++;
	start_environment = memory_new((count + 1) * sizeof *environ);
	memcpy(start_environment, environ, count * sizeof *environ);
}

/* The lines of one option that only a start applies. They may hold the network secret, so only their hash is stored. */
struct config_option {
	char name[NAME_SIZE];
	struct id hash;
};

static struct id_table start_options; /* hash of the name -> struct config_option * */

static void list_options(const struct word_list *words, struct id_table *out)
{
	for (int i = 1; i < words->count && words->line[i] > 0; i++) {
		const char *word = words->owned[i] + 2;
		struct bytes name = bytes_of(word, strcspn(word, "="));
		struct id key = id_hash(name);
		struct config_option *option = id_table_get(out, &key);

		if (bytes_equal(name, bytes_of_text("serve")) || bytes_equal(name, bytes_of_text("tag")))
			continue;
		if (!option) {
			option = memory_new(sizeof *option);
			snprintf(option->name, sizeof option->name, "%.*s", (int)name.size, word);
			id_table_put(out, &key, option);
		}
		option->hash = id_derive(&option->hash, bytes_of_text(word));
	}
}

void config_read(const char *path, int argc, char **argv, struct word_list *out)
{
	save_environment();
	read_checked(&(struct config_source){.path = path, .argc = argc, .argv = argv}, CONFIG_START, out);
	list_options(out, &start_options);
}

/* Returns whether a forked child that calls `run` exits with status 0. */
static bool succeeds_in_child(void (*run)(struct config_source *source), struct config_source *source)
{
	int status = 0;
	pid_t child = fork(), waited = -1;

	if (child == 0) {
		run(source);
		_exit(EXIT_YES);
	}
	while (child > 0 && (waited = waitpid(child, &status, 0)) < 0 && errno == EINTR)
		continue;
	if (waited < 0)
		report("system", NULL, "cannot check the configuration in a child process: %s", strerror(errno));
	else if (WIFSIGNALED(status))
		report("system", NULL, "the process that checks the configuration was ended by signal %d", WTERMSIG(status));
	return waited > 0 && WIFEXITED(status) && WEXITSTATUS(status) == EXIT_YES;
}

/* ---- --check ---- */

bool config_wants_check(int argc, char **argv)
{
	for (int i = 1; i < argc; i++)
		if (strcmp(argv[i], "--check") == 0)
			return true;
	return false;
}

/* Changes the process as a start does, so it runs only in a child. */
static void check_settings(const struct config_source *source, struct word_list *words)
{
	struct bootstrap_settings settings = settings_defaults;

	(void)options_parse(&command, words->count, words->word, &settings);
	config_check_settings(source->path, words, &settings);
}

static void check_all(struct config_source *source)
{
	struct word_list words;

	read_checked(source, CONFIG_CHECK, &words);
	check_settings(source, &words);
}

int config_check(const char *path, int argc, char **argv)
{
	struct config_source source = {.path = path, .argc = argc, .argv = argv};

	signal(SIGCHLD, SIG_DFL);
	return succeeds_in_child(check_all, &source) ? EXIT_YES : EXIT_CONFIG;
}

/* ---- reloading ---- */

void config_set_tags(struct runtime *runtime, const struct texts *tags)
{
	static const char *const fallback[] = {"bootstrap"};

	node_card_set_tags(runtime_node(runtime), runtime_now(runtime),
		tags->count > 0 ? (const char *const *)tags->text : fallback, tags->count > 0 ? tags->count : 1);
}

static void warn_of_restart(const struct config_source *source)
{
	struct id_table options = {0};
	struct word_list words;

	collect(source, &words);
	list_options(&words, &options);
	for (size_t i = 0; i < options.count; i++) {
		const struct config_option *option = options.slot[i].value;
		const struct config_option *before = id_table_get(&start_options, &options.slot[i].key);

		if (!before || !id_equal(&before->hash, &option->hash))
			warn("the option '%s' has changed; restart the daemon to apply it", option->name);
	}
	for (size_t i = 0; i < start_options.count; i++)
		if (!id_table_get(&options, &start_options.slot[i].key))
			warn("the option '%s' was removed; restart the daemon to apply that",
				((const struct config_option *)start_options.slot[i].value)->name);
	id_table_free_all(&options);
	words_fini(&words);
}

/* Passes the --serve lines to stores_configure, and applies the tags. An invalid option exits the process. */
static void configure_stores(const struct config_source *source)
{
	struct bootstrap_settings settings = settings_defaults;
	struct word_list words;

	collect(source, &words);
	(void)options_parse_inner(&command, words.count, words.word, &settings);
	options_check_tags(&settings.common.tags);
	stores_configure(source->stores, &settings.serve);
	if (source->runtime) {
		config_set_tags(source->runtime, &settings.common.tags);
		warn_of_restart(source);
	}
	options_free(&command, &settings);
	words_fini(&words);
}

/* The destructors of libraries would join threads that exist only in the parent, and crash. */
static void skip_destructors(void)
{
	_exit(EXIT_CONFIG);
}

static void try_reload(struct config_source *source)
{
	struct word_list words;

	if (atexit(skip_destructors) != 0)
		skip_destructors();
	source->runtime = NULL;   /* this is the child process */
	environ = start_environment;
	alarm(RELOAD_CHECK_MAX);
	check_text(source, CONFIG_CHECK);
	collect(source, &words);
	words_add(&words, bytes_of_text("--ready-fd=2")); /* the real one was closed after the start */
	check_settings(source, &words);
	configure_stores(source);
}

/* An editor that is saving the file may have written only a byte-order mark so far. */
static bool is_blank(struct bytes text)
{
	struct word_list words;
	bool blank;

	words_begin(&words, command.name);
	blank = words_of_file(&words, text) == 0 && !words.has_text;
	words_fini(&words);
	return blank;
}

void config_reload(const char *path, int argc, char **argv, struct stores *stores, struct runtime *runtime)
{
	struct buffer text = {0};
	struct config_source source = {.path = path, .argc = argc, .argv = argv, .stores = stores, .runtime = runtime};
	bool is_read = read_file(path, &text);

	source.text = buffer_bytes(&text);
	if (!is_read)
		warn("cannot reload '%s': %s; nothing was changed", path, strerror(errno));
	else if (is_blank(source.text) || !succeeds_in_child(try_reload, &source))
		warn("'%s' is %s: nothing was changed", path, is_blank(source.text) ? "empty" : "invalid");
	else
		configure_stores(&source);
	buffer_fini(&text);
	stores_apply(stores);
}
