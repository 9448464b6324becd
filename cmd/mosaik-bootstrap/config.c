/*
 * config.c - see config.h.
 *
 * An invalid option exits the process that parses it, and a running node must survive an invalid file. On a reload, a forked
 * child therefore parses the text first. The node parses the same text only if the child succeeds. --check uses a child
 * too, so that every error has the same exit status.
 *
 * The checks exit at the first error, and name its line. They write no file, take no lock and open no socket. Each line is
 * first parsed alone. Values are then checked only where they apply, because a later line or the command line may override
 * them. The line of such a value is found by searching the file for it.
 */
#include "cmd/mosaik-bootstrap/config.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "core/base/memory.h"
#include "core/base/text.h"
#include "cmd/mosaik-bootstrap/advertise.h"
#include "cmd/mosaik-bootstrap/exporter.h"
#include "cmd/mosaik-bootstrap/settings.h"
#include "cmd/mosaik-bootstrap/serve_line.h"
#include "program/options/discover.h"
#include "program/options/key_file.h"
#include "program/options/options.h"
#include "program/options/network_file.h"
#include "program/options/state_directory.h"
#include "program/session/refusal.h"
#include "io/keys/key.h"
#include "io/locate/resolve.h"
#include "io/locate/tunnel.h"
#include "mesh/discovery/group_name.h"
#include "node/node_card.h"
#include "io/os/file.h"
#include "io/os/host.h"
#include "io/os/program_path.h"
#include "io/runtime/bearer.h"
#include "io/runtime/validators.h"

#define FILE_SIZE_MAX (1u << 20)
#define RELOAD_CHECK_MAX 5 /* seconds; the node waits for the check, which blocks if a file is a FIFO without a writer */
#define NAME_SIZE 32
#define OPTION "--config"
#define PLACE_SIZE 1024
#define EXAMPLE_SECRET "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"
#define NO_BREAK_SPACE "\xC2\xA0"
#define ZERO_WIDTH_SPACE "\xE2\x80\x8B"
#define CURLY_QUOTE "\xE2\x80\x9C"
#define CURLY_APOSTROPHE "\xE2\x80\x98"

enum config_occasion { CONFIG_START, CONFIG_CHECK };

struct config_checker {
	const char *path;
	const struct word_list *words;
	enum config_occasion occasion;
	const struct common *common;   /* complete, after options_parse; NULL before that */
	const struct bootstrap_settings *settings; /* only with `common` */
	const struct bearer *bearer;   /* NULL: the daemon has no tickets */
	struct id_table stores;        /* of the serve lines so far, by kind and name */
	struct id_table keyed;         /* those with a key, by the id of their group */
	unsigned line;                 /* that `place` names; 0: none */
	char place[PLACE_SIZE];
};

/* ---- valid serve lines whose store would not be served ---- */

/* Returns false if the daemon has no key yet. */
static bool find_own_id(const struct bootstrap_settings *settings, struct id *out)
{
	const char *identity = settings->common.identity_path;
	char path[STATE_PATH_SIZE] = "";
	struct keypair pair;
	bool is_found = true;

	if (settings->data)
		snprintf(path, sizeof path, "%s/bootstrap.key", settings->data);
	else
		(void)state_path(&settings->common.network, "bootstrap.key", path);
	if (settings->seed)
		key_from_seed_text(settings->seed, &pair);
	else
		is_found = key_load(identity ? identity : path, &pair) == OK;
	if (is_found)
		*out = pair.public_key;
	memory_wipe(&pair, sizeof pair);
	return is_found;
}

static void collect_tickets(const struct config_checker *checker, struct ticket_set *out)
{
	struct bytes data;

	for (size_t i = 0; checker->bearer && (data = bearer_ticket(checker->bearer, i)).size > 0; i++)
		out->ticket[out->count++] = (struct card_ticket){
			ticket_id(i < checker->settings->common.tickets.count ? TICKET_JWT : TICKET_RAW, data),
			blob_copy(data)};
}

static void check_rules(const struct config_checker *checker, const struct store_line *line)
{
	msec wall = (msec)time(NULL) * 1000;
	struct id network = node_public_network(&checker->settings->common.network);
	struct admission admission = {0};
	char words[POLICY_WORDS_SIZE];
	struct id self = {{0}};
	bool has_key = find_own_id(checker->settings, &self);

	collect_tickets(checker, &admission.tickets);
	/* Each validator may take 5 s, which a reload cannot wait for. */
	if (admission_review(&admission, line->policy, &self, wall) == ADMISSION_PENDING && checker->settings->only_check &&
		has_key) {
		validators_run_queue(&network, wall);
		(void)admission_review(&admission, line->policy, &self, wall);
	}
	if (admission.state == ADMISSION_REFUSED) {
		admission_words(&admission, line->policy, "this node's", words);
		warn("%s '%s' would not be served: %s", line->kind, line->name, words);
	}
	admission_fini(&admission);
}

static void check_command(const char *name)
{
	char found[PATH_MAX];

	if (!strchr(name, '/') && !program_path_search(name, found))
		warn("the command '%s' is not in PATH", name);
	else if (strchr(name, '/') && !program_path_is_executable(name))
		warn("cannot run the command '%s': %s", name, strerror(errno));
}

/* These are warnings, because a ticket and a missing CMD can both be repaired while the daemon runs. */
static void warn_if_unserved(const struct config_checker *checker, const struct store_line *line)
{
	if (line->policy)
		check_rules(checker, line);
	if (line->argv)
		check_command(line->argv[0]);
	if (line->has_ambiguous_keep)
		warn("stream '%s' is served only if it exists: " SERVE_LINE_AMBIGUOUS_KEEP, line->name);
	/* A running daemon warns only if it has no data of the store. */
	if (checker->settings->only_check && checker->settings->requires_expect &&
		serve_line_lacks_expect(line, checker->settings->expect))
		warn("%s '%s' only joins existing replicas, because of require-expect; to create it, add --expect N",
			line->kind, line->name);
}

/* ---- places ---- */

/* Until the next call, messages name this line; 0: none. */
static void at_line(struct config_checker *checker, unsigned line)
{
	checker->line = line;
	snprintf(checker->place, sizeof checker->place, "'%.*s', line %u", PLACE_SIZE - 32, line ? checker->path : "", line);
	options_tell_place(line ? checker->place : NULL, checker->occasion == CONFIG_START ? EXIT_USAGE : EXIT_CONFIG);
}

/* Moves to the last line that gives the option this value. Returns whether the value is there at all. */
static bool at_option(struct config_checker *checker, const char *name, const char *value)
{
	const struct word_list *words = checker->words;
	unsigned line = 0;

	for (int i = 1; value && i < words->count; i++) {
		const char *found = words->line[i] > 0 ? words_value(words->owned[i], name) : NULL;

		if (found && strcmp(found, value) == 0)
			line = words->line[i];
	}
	at_line(checker, line);
	return value != NULL;
}

/* ---- lines ---- */

/* Returns what a shell would interpret, or an editor would hide, in a value; NULL if there is nothing. */
static const char *surprise_in(const char *value)
{
	if (value[0] == '"' || value[0] == '\'' || text_starts_with(bytes_of_text(value), CURLY_QUOTE) ||
		text_starts_with(bytes_of_text(value), CURLY_APOSTROPHE))
		return "the quotes are part of the value";
	if (value[0] == '~')
		return "'~' is not expanded; write the full path";
	if (value[0] == '$' || strstr(value, "/$") || strstr(value, "${"))
		return "variables are not expanded";
	if (value[0] == '#' || strstr(value, " #") || strstr(value, "\t#") || strstr(value, " ;") || strstr(value, " //"))
		return "the comment is part of the value; put it on a line of its own, after '#'";
	if (strstr(value, NO_BREAK_SPACE) || strstr(value, ZERO_WIDTH_SPACE))
		return "the value contains a no-break or zero-width space";
	if (!bytes_are_utf8(bytes_of_text(value)))
		return "the value is not valid UTF-8, and its bytes are used unchanged; save the file as UTF-8";
	return text_ends_with(bytes_of_text(value), "\\") ? "a backslash does not continue the line; join the lines" : NULL;
}

/* Editors and web pages turn "--" into U+2010 to U+2015, or into the minus sign U+2212. */
static bool starts_with_other_dash(const char *word)
{
	return (text_starts_with(bytes_of_text(word), "\xe2\x80") && (uint8_t)word[2] >= 0x90 && (uint8_t)word[2] <= 0x95) ||
		text_starts_with(bytes_of_text(word), "\xe2\x88\x92");
}

static bool takes_any_text(const char *option)
{
	return *option != '\0' && options_has_word("-k --key -T --types --sm-id --require-ticket", option);
}

static const char *surprise_in_serve(const char *value)
{
	const char *surprise = NULL;
	struct word_list words;

	words_begin(&words, "serve");
	(void)words_split(&words, value);
	for (int i = 1; i < words.count && !surprise && strcmp(words.word[i], "--") != 0; i++) {
		const char *word = words.word[i], *equals = word[0] == '-' ? strchr(word, '=') : NULL;

		surprise = word[0] == '#' ? "a word that starts with '#' is a name; put a space after '#' for a comment"
					  : surprise_in(equals ? equals + 1 : word);
		bool is_name = word[0] != '-' && !takes_any_text(words.word[i - 1]);

		if (is_name && (strpbrk(word, ",;") || text_starts_with(bytes_of_text(word), "//")))
			surprise = "',', ';' and '//' are part of a store's name; "
				   "separate names with spaces, and start a comment with ' # '";
		else if (starts_with_other_dash(word))
			surprise = "a word starts with a dash that is not ASCII, so it is a store's name; an option needs '--'";
	}
	words_fini(&words);
	return surprise;
}

/* The value is not printed, because it may be the network secret. */
static void warn_of_line(const char *word)
{
	const char *equals = strchr(word, '='), *surprise;

	if (!equals || tunnel_is_command(equals + 1))
		return;
	surprise = words_value(word, "serve") ? surprise_in_serve(equals + 1) : surprise_in(equals + 1);
	if (!surprise && words_value(word, "tag") && strchr(equals, ','))
		surprise = "the comma is part of the tag; write one line for each tag";
	if (surprise)
		warn("%.*s: %s", (int)(equals - word - 2), word + 2, surprise);
}

static void check_line(char *word)
{
	struct bootstrap_settings settings = settings_defaults;
	char name[] = "mosaik-bootstrap";
	char *argv[] = {name, word, NULL};

	(void)options_parse_words(&command, 2, argv, &settings);
	if (settings.only_check || settings.stdio || settings.detach)
		usage_error("%s works only on the command line", word);
	options_free(&command, &settings);
}

/* ---- values ---- */

static void check_addresses(struct config_checker *checker, const struct bootstrap_settings *settings)
{
	const struct common *common = &settings->common;
	struct address address;

	for (size_t i = 0; i < common->peers.count; i++) {
		const char *peer = common->peers.text[i];

		if (!at_option(checker, "peer", peer) || tunnel_is_command(peer))
			continue;
		options_refuse_link_local("peer", peer);
		if (!resolve_accepts(peer))
			usage_error("peer '%s' is not an address: HOST:PORT or PEERID@HOST:PORT", peer);
	}
	if (at_option(checker, "bind", common->bind_text)) {
		options_refuse_link_local("bind", common->bind_text);
		if (host_parse_bind(common->bind_text, &address) != OK)
			usage_error("bind '%s' is not an address: [HOST:]PORT, where HOST is numeric", common->bind_text);
	}
	if (at_option(checker, "advertise", settings->advertise) && advertise_is_name(settings->advertise) &&
		(strpbrk(settings->advertise, "@,") || !resolve_accepts(settings->advertise)))
		usage_error("advertise '%s' is not an address: HOST:PORT", settings->advertise);
	if (at_option(checker, "metrics", settings->metrics))
		(void)exporter_address(settings->metrics);
}

static void check_names(struct config_checker *checker, const struct common *common)
{
	/* options_parse checks these two wherever they come from. */
	if (!checker->common && at_option(checker, "network", common->network_text) && checker->line > 0)
		(void)options_id("network", common->network_text);
	/* It also refuses too many tags, whose lines would take quadratic time to find. */
	for (size_t i = 0; !checker->common && common->tags.count < NODE_LISTED_MAX && i < common->tags.count; i++)
		if (at_option(checker, "tag", common->tags.text[i]) && checker->line > 0)
			(void)options_id("tag", common->tags.text[i]);
	if (at_option(checker, "name", common->host_name))
		session_check_host_name(common->host_name);
	if (at_option(checker, "discover", common->discover))
		(void)discover_read(common->discover);
}

/* Does not open the file, which may be a FIFO that can be read only once. */
static void check_readable(struct config_checker *checker, const char *name, const char *path, const char *slug)
{
	if (at_option(checker, name, path) && access(path, R_OK) != 0)
		fail(EXIT_CONFIG, slug, NULL, "%s '%s': %s", name, network_file_shown(path), strerror(errno));
}

static void check_key(const char *path)
{
	struct keypair pair;

	key_file_load(path, &pair);
	memory_wipe(&pair, sizeof pair);
}

/* The daemon creates a missing directory. Permissions are not checked, because the service may run as another user. */
static void check_data(const char *path)
{
	struct stat about;

	if (strlen(path) + sizeof "/bootstrap.key" > STATE_PATH_SIZE)
		usage_error("data: the path is too long");
	if (stat(path, &about) == 0 ? !S_ISDIR(about.st_mode) : errno == ENOTDIR)
		usage_error("data '%s' is not a directory", path);
}

/* ---- serve lines ---- */

static void check_store(void *self, const struct store_line *taken)
{
	struct config_checker *checker = self;
	struct store_line line = *taken;
	struct id id = id_derive(&(struct id){{0}}, bytes_of_text(line.kind));

	id = id_derive(&id, bytes_of_text(line.name));
	if (id_table_get(&checker->stores, &id))
		usage_error("%s '%s' is given twice", line.kind, line.name);
	id_table_put(&checker->stores, &id, checker);
	if (checker->stores.count >= NODE_LISTED_MAX)
		usage_error("a node has at most %u stores", NODE_LISTED_MAX - 1);
	if (checker->common)
		refusal_require(checker->common, ACCESS_SERVE, &(struct access_target){line.kind, line.name});
	if (checker->common && line.key_path) {
		check_key(line.key_path);
		if (store_line_group(&line, checker->common, &id) && id_table_get(&checker->keyed, &id))
			usage_error("'%s' and an earlier store would be one store, because both use the key in '%s'; give each "
				    "its own key",
				line.name, line.key_path);
		id_table_put(&checker->keyed, &id, checker);
	}
	if (checker->common)
		warn_if_unserved(checker, &line);
	store_line_fini(&line);
}

/* The serve lines of the file come first, in their order. */
static void check_stores(struct config_checker *checker, const struct texts *serve)
{
	const struct word_list *words = checker->words;
	int at = 1;

	for (size_t i = 0; i < serve->count; i++, at++) {
		while (at < words->count && words->line[at] > 0 && !words_value(words->owned[at], "serve"))
			at++;
		at_line(checker, at < words->count ? words->line[at] : 0);
		serve_line_read(serve->text[i], check_store, checker);
	}
	id_table_fini(&checker->stores);
	id_table_fini(&checker->keyed);
}

/* Repeats the program's own check for each option that it limits, to name that option's line. */
static void check_ranges(struct config_checker *checker, const struct bootstrap_settings *settings)
{
	const struct word_list *words = checker->words;
	struct bootstrap_settings relay = settings_defaults, purge = settings_defaults;
	unsigned relay_line = 0, purge_line = 0;

	for (int i = 1; i < words->count && words->line[i] > 0; i++) {
		relay_line = words_value(words->owned[i], "relay") ? words->line[i] : relay_line;
		purge_line = words_value(words->owned[i], "purge-after") ? words->line[i] : purge_line;
	}
	relay.relay = settings->relay;
	purge.purge_after = settings->purge_after;
	at_line(checker, relay_line);
	command.check(&relay);
	at_line(checker, purge_line);
	command.check(&purge);
}

static void check_values(struct config_checker *checker, const struct bootstrap_settings *settings)
{
	check_addresses(checker, settings);
	check_names(checker, &settings->common);
	check_ranges(checker, settings);
	check_stores(checker, &settings->serve);
	if (checker->common && settings->has_pool) {
		at_line(checker, 0);
		refusal_require(checker->common, ACCESS_SERVE, &(struct access_target){REGISTRY_KIND, REGISTRY_NAME});
	}
	at_line(checker, 0);
}

/* The file and the command line may each have one address. */
static void check_one_bind(struct config_checker *checker)
{
	const struct word_list *words = checker->words;
	struct bootstrap_settings settings = settings_defaults;
	const char *first = NULL;
	struct word_list arguments;
	int i;

	for (i = 1; i < words->count && words->line[i] > 0; i++) {
		const char *address = words_value(words->owned[i], "bind");

		at_line(checker, words->line[i]);
		if (address && first && strcmp(address, first) != 0)
			options_refuse_second_bind(first);
		first = first ? first : address;
	}
	at_line(checker, 0);
	words_begin(&arguments, command.name);
	for (; i < words->count; i++)
		words_add(&arguments, bytes_of_text(words->owned[i]));
	options_check_one_bind(&command, arguments.count, arguments.word, &settings);
	options_free(&command, &settings);
	words_fini(&arguments);
}

/* Checks the options of the file `path` and of the command line, and warns of literal shell syntax. Reorders words->word. */
static void check_words(const char *path, struct word_list *words, enum config_occasion occasion)
{
	struct config_checker checker = {.path = path, .words = words, .occasion = occasion};
	struct bootstrap_settings settings = settings_defaults;
	int first;

	for (int i = 1; i < words->count && words->line[i] > 0; i++) {
		at_line(&checker, words->line[i]);
		check_line(words->owned[i]);
	}
	at_line(&checker, 0);
	first = options_parse_words(&command, words->count, words->word, &settings);
	if (first != words->count)
		usage_error("unexpected operand '%s'", words->word[first]);
	for (int i = 1; i < words->count && words->line[i] > 0 && !settings.common.quiet; i++) {
		at_line(&checker, words->line[i]);
		warn_of_line(words->owned[i]);
	}
	check_one_bind(&checker);
	check_readable(&checker, "network-file", settings.common.network_file, "network-file");
	check_readable(&checker, "identity", settings.common.identity_path, "key");
	for (size_t i = 0; i < settings.common.tickets.count; i++)
		check_readable(&checker, "ticket", settings.common.tickets.text[i], "ticket");
	for (size_t i = 0; i < settings.common.raw_tickets.count; i++)
		check_readable(&checker, "raw-ticket", settings.common.raw_tickets.text[i], "ticket");
	check_values(&checker, &settings);
	options_free(&command, &settings);
}

static void check_host_files(struct config_checker *checker, const struct bootstrap_settings *settings)
{
	struct buffer text = {0};

	(void)at_option(checker, "host-file", settings->common.host_file);
	host_access_check(&settings->common, settings->data);
	if (at_option(checker, "users-host-file", settings->users_host_file))
		host_access_read_shared(&settings->common, settings->users_host_file, &text);
	buffer_fini(&text);
}

/* ---- reading the file ---- */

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
	errno = file_read_path(path, FILE_SIZE_MAX, out);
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
	check_words(source->path, &words, occasion);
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

void config_warn_of_example_secret(const struct common *common)
{
	struct id example;

	if (id_from_hex(EXAMPLE_SECRET, &example) == OK && id_equal(&example, &common->network))
		warn("the network secret is the public example from an earlier package, so anyone can join this network; "
		     "create a new one with 'mosaik-key network'");
}

bool config_wants_check(int argc, char **argv)
{
	for (int i = 1; i < argc; i++)
		if (strcmp(argv[i], "--check") == 0)
			return true;
	return false;
}

/*
 * Also covers the values from the environment, and the content of keys and tickets. It changes the process as a start does, so
 * it runs only in a child. Returns the network.
 */
static struct id check_settings(const char *path, struct word_list *words)
{
	struct bootstrap_settings settings = settings_defaults;
	struct config_checker checker = {.path = path, .words = words, .occasion = CONFIG_CHECK, .common = &settings.common};
	struct bearer *bearer;

	(void)options_parse(&command, words->count, words->word, &settings);
	if (at_option(&checker, "identity", settings.common.identity_path))
		check_key(settings.common.identity_path);
	if (at_option(&checker, "data", settings.data))
		check_data(settings.data);
	check_host_files(&checker, &settings);
	at_line(&checker, 0);
	config_warn_of_example_secret(&settings.common);
	bearer = session_check_tickets(&settings.common);
	checker.settings = &settings;
	checker.bearer = bearer;
	check_values(&checker, &settings);
	bearer_close(bearer);
	return settings.common.network;
}

static void check_all(struct config_source *source)
{
	struct word_list words;

	read_checked(source, CONFIG_CHECK, &words);
	check_settings(source->path, &words);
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

static struct id check_in_daemon_child(struct config_source *source)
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
	return check_settings(source->path, &words);
}

static void try_reload(struct config_source *source)
{
	check_in_daemon_child(source);
	configure_stores(source);
}

pid_t config_start_check(const char *path, int argc, char **argv, const struct id *network)
{
	struct buffer text = {0};
	pid_t child = fork();

	if (child != 0)
		return child > 0 ? child : 0;
	int null = open("/dev/null", O_WRONLY | O_CLOEXEC);
	if (null < 0 || dup2(null, STDERR_FILENO) < 0)
		raise(SIGKILL); /* a lack of descriptors is no fault of the file */
	alarm(RELOAD_CHECK_MAX);
	if (!read_file(path, &text))
		_exit(EXIT_CONFIG);
	const struct id named = check_in_daemon_child(
		&(struct config_source){.path = path, .argc = argc, .argv = argv, .text = buffer_bytes(&text)});
	_exit(id_equal(&named, network) ? EXIT_YES : CONFIG_OTHER_NETWORK);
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
