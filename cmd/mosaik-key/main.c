/*
 * mosaik-key - secret keys, the peer ids that belong to them, and names of networks that nobody guesses.
 *
 * At most one thing goes to stdout: the peer id or, if there is no file to keep the secret in, the secret. So the
 * output of each form can be piped on as it is.
 */
#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "core/base/crypto.h"
#include "core/base/memory.h"
#include "core/base/one_line.h"
#include "program/formats/json_put.h"
#include "cmd/mosaik-key/settings.h"
#include "program/options/exit.h"
#include "program/options/key_file.h"
#include "program/options/printed.h"
#include "program/options/secret_output.h"
#include "mesh/tickets/jwt.h"
#include "io/keys/key.h"
#include "io/locate/mdns_child.h"

#define SECRET_INPUT_SIZE 256   /* 64 digits, also in UTF-16, and room to notice that there are more */

static void print_line(const char *text)
{
	if (printf("%s\n", text) < 0 || fflush(stdout) != 0)
		fail(EXIT_IO, "stdout", NULL, "cannot write to stdout: %s", strerror(errno));
	if (printed_whole(EXIT_YES) != EXIT_YES)
		exit(EXIT_IO);
}

static void print_peer_id(const struct keypair *pair)
{
	char text[ID_TEXT_SIZE];

	id_format(&pair->public_key, text);
	print_line(text);
}

static void print_secret(const struct keypair *pair)
{
	struct id seed;   /* used only to format hex digits */
	char text[ID_TEXT_SIZE];

	static_assert(sizeof seed.byte == sizeof pair->seed, "a seed has the size of an id");
	memcpy(seed.byte, pair->seed, sizeof seed.byte);
	id_format(&seed, text);
	text[sizeof text - 1] = '\n';
	int status = secret_output_print(bytes_of(text, sizeof text), SECRET_AMONG_TEXT);
	memory_wipe(&seed, sizeof seed);
	memory_wipe(text, sizeof text);
	if (status != EXIT_YES)
		exit(printed_end(status));
}

/*
 * Makes a secret and writes it to a new file or, without a path, to stdout. Returns whether there is a file. lost: the
 * hint for somebody whose file exists.
 */
static bool generate(const char *path, const char *lost, struct keypair *pair)
{
	enum error error;

	key_random(pair);
	if (!path || strcmp(path, "-") == 0) {
		print_secret(pair);
		return false;
	}
	error = key_save(path, pair);
	if (error == ERROR_SYSTEM && errno == EEXIST)
		fail(EXIT_IO, "exists", (const char *const[]){lost, NULL}, "'%s' exists, and was not overwritten", path);
	if (error != OK)
		fail(EXIT_IO, "key", error == ERROR_SYSTEM ? key_file_hints(errno) : NULL, "cannot write '%s': %s", path,
			error == ERROR_SYSTEM ? strerror(errno) : error_name(error));
	return true;
}

/* Refuses anything but 64 digits and white space: a seed text would be hashed, and so would a typing mistake. */
static void read_secret(struct keypair *pair)
{
	uint8_t input[SECRET_INPUT_SIZE];
	struct bytes line = one_line(input, fread(input, 1, sizeof input, stdin));
	char text[ID_TEXT_SIZE] = "";
	struct id seed;

	if (ferror(stdin))
		fail(EXIT_IO, "stdin", NULL, "cannot read stdin: %s", strerror(errno));
	if (line.size < sizeof text)
		memcpy(text, line.data, line.size);
	if (!feof(stdin) || id_from_hex(text, &seed) != OK)
		fail(EXIT_DATA, "key", NULL, "stdin is not a secret key (64 hex digits)");
	key_from_seed_text(text, pair);
	memory_wipe(input, sizeof input);
	memory_wipe(text, sizeof text);
	memory_wipe(&seed, sizeof seed);
}

static void load(const char *path, struct keypair *pair)
{
	enum error error = key_load(path, pair);

	if (error == ERROR_SYSTEM)
		fail(EXIT_IO, "key", NULL, "cannot read '%s': %s", path, strerror(errno));
	if (error == ERROR_NOT_ALLOWED)
		fail(EXIT_REFUSED, "key-mode",
			(const char *const[]){"make yourself the file's owner with chown, and run chmod 600 on it", NULL},
			"key file '%s' is readable by other users, or belongs to another user", path);
	if (error != OK)
		fail(EXIT_DATA, "key", NULL, "'%s' is not a key file (64 hex digits)", path);
}

/* ---- tickets ---- */

static void put_name(struct buffer *out, const char *claim, const char *name)
{
	if (*name == '\0' || !bytes_are_utf8(bytes_of_text(name)))
		usage_error("--iss and --aud need a non-empty UTF-8 name");
	json_put_text(out, claim, name);
}

static void put_audiences(struct buffer *out, const struct texts *audiences)
{
	if (audiences->count > 1)
		json_put_open(out, "aud", '[');
	for (size_t i = 0; i < audiences->count; i++)
		put_name(out, audiences->count > 1 ? NULL : "aud", audiences->text[i]);
	if (audiences->count > 1)
		json_put_close(out, "]");
}

static void print_ticket(const struct key_settings *settings, const struct keypair *issuer, const struct id *subject)
{
	struct buffer claims = {0}, token = {0};
	char text[ID_TEXT_SIZE];
	time_t now = time(NULL);

	json_put_open(&claims, NULL, '{');
	if (settings->issuer)
		put_name(&claims, "iss", settings->issuer);
	id_format(subject, text);
	json_put_text(&claims, "sub", text);
	put_audiences(&claims, &settings->audiences);
	json_put_number(&claims, "iat", (uint64_t)now);
	json_put_number(&claims, "exp", (uint64_t)(now + settings->expires / 1000));
	json_put_close(&claims, "}");
	jwt_sign(issuer, buffer_bytes(&claims), &token);
	if (token.size > ENTRY_TICKET_MAX)
		usage_error("the ticket is larger than the %u bytes that a peer can present", ENTRY_TICKET_MAX);
	buffer_append(&token, bytes_of("", 1));
	print_line((const char *)token.data);
	buffer_fini(&claims);
	buffer_fini(&token);
}

/* ---- subcommands ---- */

void gen_run(const struct key_settings *settings, char **operand, struct keypair *pair)
{
	(void)settings;
	if (generate(operand[0], "move the file away first; a lost key cannot be recovered", pair))
		print_peer_id(pair);
}

void pub_run(const struct key_settings *settings, char **operand, struct keypair *pair)
{
	(void)settings;
	if (strcmp(operand[0], "-") == 0)
		read_secret(pair);
	else
		load(operand[0], pair);
	print_peer_id(pair);
}

void network_run(const struct key_settings *settings, char **operand, struct keypair *pair)
{
	(void)settings;
	(void)generate(operand[0], "move the file away first; no node can join a network without its secret", pair);
}

void ticket_run(const struct key_settings *settings, char **operand, struct keypair *pair)
{
	struct id subject = options_peer(operand[1]);

	load(operand[0], pair);
	print_ticket(settings, pair, &subject);
}

/*
 * The environment may already name the file that `network` is about to create, so only `code` gets the common options. If
 * another subcommand has one on its command line, they stay, so that it is refused like any option that does not apply.
 */
static struct command command_for(int argc, char **argv)
{
	struct command chosen = command;
	struct key_settings typed = settings_defaults;
	const struct common *common = &typed.common;
	const size_t size = ((size_t)argc + 1) * sizeof *argv;
	char **words = memcpy(memory_new(size), argv, size); /* parsing reorders them */
	const int first = options_parse_words(&command, argc, words, &typed);
	const struct key_row *verb = (const void *)options_find_subcommand(&command, words[first]);

	if ((!verb || verb->run != code_run) && !common->network_text && !common->network_file && common->peers.count == 0 &&
		!common->bind_text && !common->no_local && !common->discover && !common->quiet && common->verbose == 0)
		chosen.common = NULL;
	options_free(&command, &typed);
	memory_free(words);
	return chosen;
}

int main(int argc, char **argv)
{
	struct key_settings settings = settings_defaults;
	const bool is_mdns_child = argc == 2 && strcmp(argv[1], MDNS_CHILD_ARGUMENT) == 0;
	const struct command chosen = is_mdns_child ? command : command_for(argc, argv);
	int first = options_parse(&chosen, argc, argv, &settings), count = argc - first - 1;
	const struct key_row *verb = (const void *)options_subcommand(&command, argv[first]);
	struct keypair pair;

	if (count > verb->operands_max)
		usage_error("unexpected operand '%s'%s", argv[first + 1 + verb->operands_max],
			verb->operands_max > 0 ? "; give only one file" : "");
	if (count < verb->operands_min)
		usage_error("%s needs %s", verb->row.name, verb->needs);
	verb->run(&settings, argv + first + 1, &pair);
	memory_wipe(&pair, sizeof pair);
	options_free(&chosen, &settings);
	return EXIT_YES;
}
