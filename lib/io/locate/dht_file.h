/*
 * dht_file.h - the DHT cache (dht/dht_cache.h) as a locked file in the network's runtime directory.
 */
#ifndef LOCATE_DHT_FILE_H
#define LOCATE_DHT_FILE_H

#include "mesh/dht/dht_cache.h"

struct dht_file {
	int fd;
	struct id scope;
	struct dht_cache cache; /* empty if the file is new, damaged or of another scope */
};

/* Locks and reads the file. Returns false if it is unusable, or stays locked for 50 ms; the caller then works without it. */
bool dht_file_open(struct dht_file *file, const struct id *network, const struct id *scope);
void dht_file_close(struct dht_file *file); /* writes the cache back and unlocks the file */

#endif
