/*
 * options_network.c - takes the network's name, and keeps it to ourselves.
 *
 * Whoever has the name is a member. So messages show only the beginning of a long name, or the path of the file that
 * holds it. The name of -n is overwritten in argv, which everybody on the host can read; and what the commands that we
 * run inherit is the path of a file, not what it holds.
 */
#include "cmd/options/options_internal.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/memory.h"
#include "cmd/options/network_file.h"

#define LONG_NAME OPTIONS_SHORT_SIZE   /* bytes: people do not type such names, so they are secrets */
#define SHOWN 10                       /* bytes, as of a peer's id */
#define PATH_SIZE 4096

void options_shorten(const char *name, char out[OPTIONS_SHORT_SIZE])
{
	size_t size = strlen(name), kept = SHOWN;

	if (size < LONG_NAME) {
		memcpy(out, name, size + 1);
		return;
	}
	while (kept > 0 && ((unsigned char)name[kept] & 0xC0) == 0x80)
		kept--;   /* not in the middle of a character */
	memcpy(out, name, kept);
	memcpy(out + kept, "...", sizeof "...");
}

void options_hide(const char *secret)
{
	memset((char *)(uintptr_t)secret, 'x', strlen(secret));
}

/*
 * $(cat FILE) leaves the carriage return that Windows puts at the end of a line, as does a file of variables. It is no part
 * of an id; in a name it counts, and options_id tells the user. Returns the name; digits: room for it.
 */
static const char *without_end(const char *said, char digits[ID_TEXT_SIZE])
{
	size_t size = strlen(said), kept = size;
	struct id id;

	while (kept > 0 && strchr(" \t\r\n", said[kept - 1]))
		kept--;
	if (kept == size || kept != ID_TEXT_SIZE - 1)
		return said;
	memcpy(digits, said, kept);
	digits[kept] = '\0';
	return id_from_hex(digits, &id) == OK ? digits : said;
}

/* Any text is a valid secret, so a path that was given as one would select another network without an error. */
static void warn_of_path(const char *name, bool is_said)
{
	struct stat about;

	if (stat(name, &about) == 0 && (S_ISREG(about.st_mode) || S_ISFIFO(about.st_mode)))
		warn("'%s' is a file, but %s takes the network secret itself; to read the file, use %s", name,
			is_said ? "-n" : "MOSAIK_NETWORK", is_said ? "--network-file" : "MOSAIK_NETWORK_FILE");
}

static void take_name(struct common *common, bool is_said)
{
	char digits[ID_TEXT_SIZE];
	const char *said = common->network_text, *name = without_end(said, digits);
	size_t size = strlen(name) + 1;
	struct id literal;

	common->network = options_id("network", name);
	common->network_is_word = id_from_hex(name, &literal) != OK;
	if (common->network_is_word)
		warn_of_path(name, is_said);
	if (size <= LONG_NAME)
		return;
	common->network_name = memory_new(size + OPTIONS_SHORT_SIZE);
	memcpy(common->network_name, name, size);
	options_shorten(name, common->network_name + size);
	common->network_text = common->network_name + size;
	if (is_said)
		options_hide(said);
	memory_wipe(digits, sizeof digits);
}

/* A command that calls our programs joins the same network, also from another folder. */
static void hand_on(const char *path)
{
	char folder[PATH_SIZE], whole[2 * PATH_SIZE];
	struct stat about;

	unsetenv("MOSAIK_NETWORK");      /* they would count before the file */
	unsetenv("MOSAIK_NETWORK_ID");
	if (stat(path, &about) != 0 || !S_ISREG(about.st_mode))
		return;   /* a FIFO gives its name only once */
	if (*path != '/' && getcwd(folder, sizeof folder) && snprintf(whole, sizeof whole, "%s/%s", folder, path) < (int)sizeof whole)
		path = whole;
	setenv("MOSAIK_NETWORK_FILE", path, 1);
}

void options_take_network(struct common *common, bool from_file, bool is_said)
{
	if (!from_file) {
		take_name(common, is_said);
		return;
	}
	common->network = network_file_read(common->network_file, &common->network_is_word);
	common->network_text = common->network_file;
	hand_on(common->network_file);
}

/* Would a shell take it as one word, and as it stands? */
static bool is_plain_word(const char *text)
{
	return text[strspn(text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_./:@+,=%")] == '\0';
}

void options_network_words(const struct common *common, char out[OPTIONS_NETWORK_SIZE])
{
	const char *text = common->network_text;
	bool is_file = text == common->network_file;
	bool is_whole = !common->network_name && is_plain_word(text) && strlen(text) < OPTIONS_NETWORK_SIZE - sizeof "--network-file ";

	if (is_file)
		snprintf(out, OPTIONS_NETWORK_SIZE, "--network-file %s", is_whole ? text : "FILE");
	else
		snprintf(out, OPTIONS_NETWORK_SIZE, "-n %s", is_whole ? text : "NAME");
}

void options_drop_network(struct common *common)
{
	if (common->network_name)
		memory_wipe(common->network_name, strlen(common->network_name));
	memory_free(common->network_name);
	common->network_text = common->network_name = NULL;
}
