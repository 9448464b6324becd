/* sim_files.h - a simulated directory for a follower. It reuses inodes at once, and can change between any two calls. */
#ifndef SIM_SIM_FILES_H
#define SIM_SIM_FILES_H

#include "client/logfiles/follower.h"

#define SIM_FILES_MAX 128
#define SIM_PATH_SIZE 48

struct sim_file {
	char path[SIM_PATH_SIZE]; /* empty: deleted */
	struct buffer content;
	uint64_t born, modified, renamed;
	unsigned handles;
	enum file_writers writers;
	int open_error, read_error; /* errno; 0: none */
	bool is_gzip; /* a complete archive, which has `content` when it is unpacked */
	bool is_unpacked;
	bool is_damaged; /* an archive whose `content` is only its readable part */
	size_t synced; /* its size when the follower last required a sync */
	bool was_written; /* an event is pending */
};

/* Zero-initialised is empty. */
struct sim_files {
	struct sim_file file[SIM_FILES_MAX]; /* by inode */
	uint64_t clock;
	uint64_t device;
	uint64_t calls; /* of the follower */
	uint64_t unpacks;
	bool lacks_birth_times;
	bool was_renamed; /* an event is pending */
	void (*interrupt)(void *context); /* called before each operation; NULL: nothing */
	void *context;
};

extern const struct file_system_ops sim_files_ops;

void sim_files_fini(struct sim_files *files); /* asserts that no file is open */
struct sim_file *sim_files_find(struct sim_files *files, const char *path); /* NULL: none */
struct sim_file *sim_files_create(struct sim_files *files, const char *path);
void sim_files_rename(struct sim_files *files, struct sim_file *file, const char *path); /* "" deletes it */
void sim_files_append(struct sim_files *files, struct sim_file *file, struct bytes data);
void sim_files_resize(struct sim_files *files, struct sim_file *file, size_t size);
void sim_files_send_events(struct sim_files *files, struct follower *follower);

#endif
