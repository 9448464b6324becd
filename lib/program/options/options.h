/*
 * options.h - a command is a struct, and its options are rows of a table; the common options are one shared table.
 *
 * A row says where its value goes and how to read it. So one table serves the parser, -h, the environment, and the
 * hidden --list-options, with which tests compare man pages and completions.
 *
 * A value comes from the command line, otherwise from the program's own environment variable (MOSAIK_BOOTSTRAP_WAIT),
 * otherwise from the shared one (MOSAIK_WAIT). An empty variable counts as not set. Repeatable options on the command
 * line replace those in the environment. A program's own OPTION_TEXT names something to act on, so a second, different
 * value is a usage error. For other options the last value applies, so that a wrapper's defaults can be overridden. Long options cannot be abbreviated: a script that says --net would change
 * its meaning as soon as there is a --net-something.
 */
#ifndef CMD_OPTIONS_H
#define CMD_OPTIONS_H

#include <stdbool.h>
#include <stddef.h>

#include "consensus/state/store_settings.h"
#include "core/base/log.h"
#include "core/base/time.h"
#include "program/formats/framing.h"
#include "program/options/secret_strength.h"
#include "program/options/subcommand.h"

enum option_kind {
	OPTION_FLAG,         /* bool */
	OPTION_TEXT,         /* const char * */
	OPTION_TEXTS,        /* struct texts: repeatable; separated by white space or commas in the environment */
	OPTION_PEERS,        /* the same, except that a comma inside PEERID@HOST:PORT,HOST:PORT does not separate */
	OPTION_NUMBER,       /* uint64_t */
	OPTION_POSITIVE,     /* uint64_t, at least 1; a default of 0 means "not given" */
	OPTION_POSITIVE_OR_INF,   /* the same, or inf = UINT64_MAX */
	OPTION_SIZE,         /* uint64_t: 64K 1M 2G */
	OPTION_LIMIT,        /* uint64_t: a size of at least 64K, or none = UINT64_MAX; a default of 0 means "not given" */
	OPTION_DURATION,     /* msec: 250ms 5s 2m 1h inf; bare = seconds; inf = MSEC_NEVER */
	OPTION_FRAMING,      /* enum framing */
	OPTION_VARIANT_1,    /* an enum that two flags share: this flag raises it to 1, */
	OPTION_VARIANT_2,    /* and this one to 2. Neither has an environment variable */
	OPTION_COUNT,        /* unsigned: repeatable flag (-v) */
	OPTION_OPTIONAL_DURATION   /* msec, value optional: --stats[=DUR] */
};

struct texts {
	char **text;                 /* released by options_free */
	size_t count;
};

struct option_row {
	char letter;                 /* 0: no short form */
	const char *name;            /* without dashes; NULL ends a table */
	enum option_kind kind;
	size_t offset;               /* into the command's settings struct */
	const char *value;           /* placeholder in help: "NAME"; NULL for flags */
	const char *environment;     /* variables, separated by spaces, of which the first that is set counts; NULL: none */
	const char *help;            /* lines of up to 51 columns */
};

static inline bool option_is_flag(const struct option_row *row)
{
	return row->kind == OPTION_FLAG || row->kind == OPTION_COUNT || row->kind == OPTION_VARIANT_1 || row->kind == OPTION_VARIANT_2;
}

/* Whether the row has only a name, which refers to an option of setting_options.h. */
static inline bool option_is_setting(const struct option_row *row)
{
	return row->kind == OPTION_FLAG && row->offset == 0;
}

/* Evaluates to the offset of the field. Does not compile if the field has another type. */
#define OPTION_FIELD(settings, field, type) \
	(offsetof(settings, field) + \
		0 * sizeof(char[__builtin_types_compatible_p(type, __typeof__(((settings *)0)->field)) ? 1 : -1]))

/* The options of a store's settings, as they were given; see setting_options.h. */
struct setting_words {
	struct texts texts[SETTINGS];
	bool lan, wan;
};

struct access;
struct host_config;
struct transfer;

/* Settings shared by every program; the first member of its own settings struct. */
struct common {
	const char *network_text;    /* for messages: the path of its file, or options_network_hash; never the secret */
	const char *network_file;    /* --network-file */
	char *network_name;          /* the secret of -n or its variable; released by options_free; NULL: it is in a file */
	struct id network;           /* of -n or --network-file */
	enum secret_strength secret_strength;
	const struct host_config *host_config;   /* NULL unless it names this network; see host_config.h */
	const char *host_file;       /* the daemon's --host-file; NULL: see host_access.h */
	bool ignores_host_file;      /* set by a program: the session reads no host file, stores no policy, and uses `access` */
	struct access *access;       /* borrowed by the session; NULL: it presents no certificate */
	struct transfer *transfer;   /* NULL unless the network exists for one pipe; see session/transfer.h */
	const char *second_option;   /* that names this network, if it is not the process's own; see session/second_network.h */
	struct texts peers;          /* -p */
	struct texts tags;           /* -t */
	const char *identity_path;   /* -i */
	const char *bind_text;       /* -b; NULL: the program's default */
	struct texts tickets;        /* --ticket */
	struct texts raw_tickets;    /* --raw-ticket */
	struct texts rules;          /* --require-ticket of a store or group: see rule_policy */
	uint64_t memory_limit;       /* --memory-limit of a program that serves: see OPTION_LIMIT */
	struct setting_words store;
	bool no_local;
	const char *discover;        /* "mdns", "dht", both with a comma, or "none"; NULL: as "none" */
	unsigned ways;               /* enum discover_way: what that means */
	bool no_names;
	const char *host_name;       /* --name; "": none; NULL: not given */
	bool hides_host;             /* MOSAIK_NO_NAMES, also for programs that take no --no-names, as their names have to be known */
	msec timeout;                /* -W */
	msec wait;                   /* -w */
	enum framing framing;        /* -F, -0, -j */
	bool json;                   /* -j */
	bool null;                   /* -0 */
	const char *columns;         /* -o */
	bool quiet;                  /* -q */
	unsigned verbose;            /* -v; for this and -q see options_log_level */
	uint64_t ready_fd;           /* UINT64_MAX: none */
	msec stats;                  /* period; MSEC_NEVER: off */
	bool has_network, has_timeout, has_wait;   /* given by option or environment */
	int behind;                  /* how many of the last operands came after "--" */
	uint64_t said[2];            /* one bit for each option on the command line, for options_was_typed */
	uint64_t active[2];          /* the same for each option that is in effect; see struct option_modes */
};

/* Returns whether -w was given and is not "inf". */
static inline bool common_waits_bounded(const struct common *common)
{
	return common->has_wait && common->wait != MSEC_NEVER;
}

/* Defaults for initialisers: no wait, lines, no descriptor, no statistics. */
#define COMMON_DEFAULTS(deadline) \
	{.timeout = (deadline), .framing = FRAMING_LINES, .ready_fd = UINT64_MAX, .stats = MSEC_NEVER}

/* Replaces the text of an option in the help for some subcommands. The first note that matches applies. */
struct help_note {
	const char *programs;                  /* names without "mosaik-", separated by blanks; NULL: any */
	const char *subcommands;               /* separated by blanks; "": the program itself; NULL ends a table */
	const char *subject;                   /* "--from", or "--from VERSION" to rename its value too */
	const char *text;                      /* one line of up to 50 columns; NULL: the option is left out */
};

/*
 * The modes in which some options apply. Each list is separated by blanks. A mode is the long name of another option, CMD for
 * words after "--", or an upper-case word that the program passes to options_enter_mode.
 *
 * An option is in effect if the command line or a variable gives it, whatever its value. The exception is a flag, number or
 * duration that is off or 0 by default, and is set to that.
 */
struct option_modes {
	const char *options;                   /* long names; NULL ends a table */
	const char *only_with;                 /* all of these modes are required; NULL: none */
	const char *not_with;                  /* each of these modes is refused; NULL: none */
	const char *subcommands;               /* to which the row is limited; NULL: all */
	const char *advice;                    /* the reason or the remedy, for the message; NULL: none */
};

struct command {
	const char *name;                      /* "mosaik-produce" */
	const char *usage;                     /* one line after the name: "[options] STREAM" */
	const char *const *examples;           /* lines, ending with NULL; tests/cmd/help_examples.bats pastes them */
	const char *everyday;                  /* the subcommands that -h describes, in that order; NULL: all */
	const char *frequent;                  /* long names of the options that -h describes; NULL: its own, and a few common ones */
	const struct option_row *options;      /* its own rows; may be NULL */
	const struct subcommand *subcommands;  /* NULL: none */
	size_t subcommand_size;                /* of a row of that table; 0: it is only a struct subcommand */
	const struct option_modes *modes;      /* NULL: options are limited only by the rows of the subcommands */
	const struct help_note *notes;         /* NULL: none */
	const char *common;                    /* long names of the common options that it takes: "network peer no-local" */
	const char *kinds;                     /* of the stores whose settings are options (setting_options.h); NULL: none */
	const char *framings;                  /* names of the framings that it takes; NULL: all */
	bool framing_of_input;                 /* -F says how stdin is framed; -j beside it is about stdout alone */
	const char *environment_prefix;        /* e.g. "MOSAIK_BOOTSTRAP_"; NULL: none */
	/* Called before variables are read. It may replace operands, and returns the index of the first. NULL: none. */
	int (*read_operands)(void *settings, int argc, char **argv, int first);
	void (*check)(const void *settings);   /* called last: calls usage_error for invalid values; NULL: nothing to check */
	const char *operand_option;            /* long name of an option that is refused twice, whatever its kind or value; NULL: none */
	const char *operand_hint;              /* how to give several of them */
	bool network_optional;                 /* takes -n, but can do without: see options_require_network */
	bool stop_at_operand;                  /* the rest of the line belongs to another program */
};

/*
 * Parses argv and the environment into settings, which the caller has filled with defaults; common must be the first
 * member. Options and operands may be mixed; scanning stops at "--", or at the first operand if `stop_at_operand`.
 * argv is reordered so that the operands come last. Returns the index of the first operand. Answers -h, --help, -V,
 * --version and --list-options itself and exits. After a mistake it prints two lines and exits with 64. An option that does
 * not apply to the subcommand or mode is such a mistake, because ignoring it would not do what the user asked for.
 */
int options_parse(const struct command *command, int argc, char **argv, void *settings);
/* The same for words inside an option's value, which have options of their own; the process is left as it is. */
int options_parse_inner(const struct command *command, int argc, char **argv, void *settings);
/* Like options_parse_inner, but neither reads nor changes the environment, and checks neither modes nor values. */
int options_parse_words(const struct command *command, int argc, char **argv, void *settings);
/* Like options_parse_words, for words from one source. Exits with a usage error if they have two different bind addresses. */
void options_check_one_bind(const struct command *command, int argc, char **argv, void *settings);
_Noreturn void options_refuse_second_bind(const char *first);
/* Exits with status 64 if the address in `text`, the value of `option`, is link-local. */
void options_refuse_link_local(const char *option, const char *text);
void options_free(const struct command *command, void *settings);   /* frees the lists */

/*
 * For a subcommand that runs a command: returns the words of that command, which are the last of its `count`
 * operands. The first `own` operands, including the subcommand's name, belong to the subcommand itself. Returns NULL
 * if there is no command. A word that is there without "--" before it is a usage error.
 */
char **options_command_words(const struct common *common, int count, char **operand, int own);

/* Returns the contacts of the host's configuration file, borrowed. There are none if the command has -p. */
struct texts options_contacts(const struct common *common);
/* For commands with network_optional, to be called once it is clear that a network is needed. */
void options_require_network(const struct common *common);
/*
 * For a variable that only some subcommands read: its value counts as that of `option`, which must be repeatable,
 * unless the option was given.
 */
void options_read_variable(const struct command *command, void *settings, const char *option, const char *name);
/* Returns the level that -q, -v and MOSAIK_LOG ask for. */
enum log_level options_log_level(const struct common *common);
/*
 * Returns the id that a name stands for. If the name looks like a mistyped id, exits with 64; `kind` is for the error line.
 * Warns of white space at the end, such as the carriage return of a line that Windows wrote.
 */
struct id options_id(const char *kind, const char *name);
/* Exits with 64 if one of the tags is such a name, or if a node cannot have so many. */
void options_check_tags(const struct texts *tags);
/* Copies a name for a message: of a long one, which may be a secret, only the beginning. */
#define OPTIONS_SHORT_SIZE 32
void options_shorten(const char *name, char out[OPTIONS_SHORT_SIZE]);
/*
 * Writes what to type to name the same network, for hints: "--network-file net", or a placeholder for a secret or a long path.
 */
#define OPTIONS_NETWORK_SIZE 96
void options_network_words(const struct common *common, char out[OPTIONS_NETWORK_SIZE]);
/* Writes the hash that names a network in messages and in mosaik-status. */
void options_network_hash(const struct id *network, char out[ID_SHORT_SIZE]);
/* Writes a bind address with the same host and port 0. Returns false if it is too long. */
#define OPTIONS_ADDRESS_SIZE 256
bool options_any_port(const char *bind, char out[OPTIONS_ADDRESS_SIZE]);
/* Appends the peers of a list in the form of MOSAIK_PEERS. */
void options_split_peers(const char *list, struct texts *peers);
void options_free_texts(struct texts *texts);
/* Overwrites the value of an option where it stands, since others can read our command line. It cannot be used any more. */
void options_hide(const char *secret);
/* Returns a peer's id, given alone or at the front of a token PEERID@HOST:PORT. Exits with 64 for anything else. */
struct id options_peer(const char *text);
/*
 * Returns the row of command->subcommands with the name `word`, or with its synonym. Exits with 64 if word is NULL or unknown (and
 * suggests the nearest name).
 */
const struct subcommand *options_subcommand(const struct command *command, const char *word);
/* For a mode that the operands choose: exits with 64 if an option does not apply in it. phrase: "with several streams". */
void options_enter_mode(const struct command *command, const struct common *common, const char *word, const char *phrase);
/* For such a mode with few options: exits with 64 if the command line has any other. allowed: long names. */
void options_allow_only(const struct command *command, const struct common *common, const char *allowed, const char *phrase);
/* Returns whether the option with this long name was on the command line. */
bool options_was_typed(const struct command *command, const struct common *common, const char *option);
/* Returns that row without any check; NULL if there is none, or if `word` is NULL. */
const struct subcommand *options_find_subcommand(const struct command *command, const char *word);
/* Returns the row after this one, or the first one for NULL. Returns NULL at the end of the table. */
const struct subcommand *options_next_subcommand(const struct command *command, const struct subcommand *row);
/* Returns the verb that `word` stands for where no verb has that name: del for rm, rm for del, put for set; otherwise NULL. */
const char *options_synonym(const char *word);

/* Reads "500ms", "1h30m" and so on, into msec; ERROR_BAD_TEXT. */
enum error options_duration(const char *text, msec *out);
enum error options_size(const char *text, uint64_t *out);

/* ---- telling the user ---- */

/*
 * Prints `mosaik-produce: error[no-peer]: words` and, on a terminal or with -v, up to four lines of hints. Then exits
 * with `status`.
 */
_Noreturn __attribute__((format(printf, 4, 5)))
void fail(int status, const char *slug, const char *const *hints, const char *format, ...);
/* The same without the exit, for programs that must close things first. */
__attribute__((format(printf, 3, 4)))
void report(const char *slug, const char *const *hints, const char *format, ...);
__attribute__((format(printf, 1, 2)))
void warn(const char *format, ...);      /* one line, unless -q was given */
__attribute__((format(printf, 1, 2)))
void inform(const char *format, ...);    /* the same for a fact that need not be a mistake */
/* is_open: the last line written has no newline yet, and whatever is printed next overwrites it. */
void options_tell_over(bool is_open);
void options_tell_clear(void);           /* wipes such a line */
/* Prints two lines, what is wrong and "try: mosaik-X -h", and exits with 64. */
_Noreturn __attribute__((format(printf, 1, 2)))
void usage_error(const char *format, ...);

/*
 * Until it is called with NULL, errors and warnings begin with `place`, such as "'mosaik.conf', line 3", which is borrowed. A usage
 * error then points to the manual of the configuration file, and exits with `status`.
 */
void options_tell_place(const char *place, int status);

/* Returns whether one of the words, which stand between blanks, is this one. */
bool options_has_word(const char *words, const char *word);

#endif
