/*
 * advice.h - quotes a command that a message advises, so that it can be pasted into a shell.
 *
 *      ADVICE("mosaik %s destroy %s --force", "map", "conf")      'mosaik map destroy conf --force'
 *      ADVICE("mosaik %s destroy %s --force", "map", "a b;c")     'mosaik map destroy a\ b\;c --force'
 *      ADVICE("mosaik %s destroy %s --force", "map", "-x")        'mosaik map destroy --force -- -x'
 */
#ifndef WIRE_ADVICE_H
#define WIRE_ADVICE_H

#define ADVICE_SIZE 768

/* The text is valid until the end of the enclosing block. */
#define ADVICE(...) advice_command((char[ADVICE_SIZE]){0}, __VA_ARGS__)

/*
 * Returns `out`, with the command in single quotes. The only conversion is %s, whose argument may come from the network and
 * stays one word of the shell. An argument with a control character, or one that does not fit, becomes the word NAME.
 * A %s that follows an option is that option's value, so put the operand before the options.
 */
__attribute__((format(printf, 2, 3))) const char *advice_command(char out[ADVICE_SIZE], const char *format, ...);
/* The same with an array, which has a word for each %s. */
const char *advice_command_of(char out[ADVICE_SIZE], const char *format, const char *const *words);

#endif
