/*
 * vote_settings.h - the options of `serve` and `join` that decide whether a replica votes, and how long its vote lasts.
 */
#ifndef CMD_OPTIONS_VOTE_SETTINGS_H
#define CMD_OPTIONS_VOTE_SETTINGS_H

struct vote_settings {
	bool never; /* --reader, --observer */
	bool in_memory; /* --in-memory; --data overrides it */
	bool is_kept; /* --keep-vote, which --data implies */
	bool leaves; /* --leave */
};

/* Exits with status 64 if the options conflict, or if a voter has no place for its data. data: --data, or NULL. */
void vote_settings_check(const struct vote_settings *vote, const char *data);
/* Whether the replica remains a voter after a clean stop. */
bool vote_settings_keeps_vote(const struct vote_settings *vote, const char *data);
/* Returns the factor of --reluctant[=N]; 0 if text is NULL. Exits with status 64 if it is invalid. */
unsigned vote_settings_reluctance(const char *text);

#endif
