/*
 * key_file.h - loads a secret key from a file, or ends the process with one line that says why that failed.
 */
#ifndef CMD_KEY_FILE_H
#define CMD_KEY_FILE_H

#include "core/base/crypto.h"

/*
 * Loads a key file of mosaik-key. *out is secret: memory_wipe when done. Exit 77: others can read the file; 78: it is
 * missing, or holds no key.
 */
void key_file_load(const char *path, struct keypair *out);

/* Whether it can be loaded. Returns EXIT_YES; or else the exit status, and the user was told why not. */
int key_file_try(const char *path);

/*
 * For a key that is kept from run to run: loads it, or creates it, and locks it for as long as *lock stays open. Ends
 * the process as key_file_load does if the file holds no key or others can read it. Returns false if the key cannot
 * be kept; errno says why. EWOULDBLOCK: another process has locked the key, ENOLCK: its file system has no locks; *out is
 * the key then.
 */
bool key_file_keep(const char *path, struct keypair *out, int *lock);

/* For `fail`, after an errno of key_save or key_file_keep: what to do about it, or NULL. */
const char *const *key_file_hints(int reason);

/* As key_load, but first restores mode 0600, with a warning, if mounting a volume has opened the file to the volume's group. */
enum error key_file_read(const char *path, struct keypair *out);
/* Returns a descriptor with an exclusive lock, or -1 with errno set. EWOULDBLOCK: it is held. ENOLCK: there are no locks. */
int key_file_lock(const char *path);

#endif
