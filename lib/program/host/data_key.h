/*
 * data_key.h - finds the node key that owns a store, among the keys that programs keep with their data.
 *
 * `serve` and `join` keep DATA/<group id>.key, named after the first store of the process. The daemon keeps DATA/bootstrap.key,
 * or DATA/../bootstrap.key if it runs without --data.
 */
#ifndef CMD_MEMBER_DATA_KEY_H
#define CMD_MEMBER_DATA_KEY_H

#include "disk/raftlog/store.h"

#define DATA_KEY_DAEMON "bootstrap.key"

/* Each returns false if there is no such file with the key of `owner`. They print nothing. */
bool data_key_of_serve(const char *data, const struct id *owner, char path[STORE_PATH_MAX]);
bool data_key_of_daemon(const char *data, const struct id *owner, char path[STORE_PATH_MAX]);

/* Returns whether `serve` or `join` keeps any key other than `ours` in the directory. */
bool data_key_has_other(const char *data, const struct id *ours);

#endif
