/*
 * The six collection programs. They are hard links to one executable, whose name selects the collection. The file `names` lists
 * them for the Makefile and the lints.
 */
#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cmd/mosaik-collections/collection_command.h"

static const char *const map_examples[] = {
	"mosaik map create users -T str:u64",
	"mosaik map put users alice 17",
	"mosaik map get users alice",
	NULL,
};

static const char *const set_examples[] = {
	"mosaik set create online -T str",
	"mosaik set add online alice bob",
	"mosaik set has online alice && echo yes",
	NULL,
};

static const char *const vec_examples[] = {
	"mosaik vec create log -T json",
	"mosaik vec push log '{\"event\":\"start\"}'",
	"mosaik vec ls log",
	NULL,
};

static const char *const cell_examples[] = {
	"mosaik cell create config -T json",
	"echo '{\"debug\":true}' | mosaik cell set config -",
	"mosaik cell get config",
	NULL,
};

static const char *const once_examples[] = {
	"mosaik once create chief -T str",
	"mosaik once set chief \"$(uname -n)\" && echo elected",
	"mosaik once get chief",
	NULL,
};

static const char *const pqueue_examples[] = {
	"mosaik pqueue create jobs",
	"seq 3 | mosaik pqueue add jobs -",
	"mosaik pqueue work jobs --idle 1s --arg -- echo job",
	NULL,
};

static const struct collection_program programs[] = {
	{COLLECTION_MAP, "mosaik-map", map_examples, "create get put del ls incr cas watch load dump info destroy"},
	{COLLECTION_SET, "mosaik-set", set_examples, "create add rm has ls len watch load dump info destroy"},
	{COLLECTION_VEC, "mosaik-vec", vec_examples, "create push pop get ls len tail load dump info destroy"},
	{COLLECTION_CELL, "mosaik-cell", cell_examples, "create get set cas update watch info destroy"},
	{COLLECTION_ONCE, "mosaik-once", once_examples, "create set get wait info destroy"},
	{COLLECTION_PQUEUE, "mosaik-pqueue", pqueue_examples,
		"create add push work result ls len failed retry rm pause resume info destroy"},
};

static bool equals(const char *file, const char *program)
{
	return strcmp(file, program) == 0;
}

static bool contains(const char *file, const char *program)
{
	return strstr(file, program) != NULL;
}

/* Runs the program that matches the file name, and exits. Returns if there is none. */
static void run_matching(const char *file, bool (*matches)(const char *file, const char *program), int argc, char **argv)
{
	for (size_t i = 0; i < sizeof programs / sizeof *programs; i++)
		if (matches(file, programs[i].name))
			exit(collection_main(&programs[i], argc, argv));
}

int main(int argc, char **argv)
{
	const char *file = program_invocation_short_name;
	char path[PATH_MAX] = "";

	run_matching(file, equals, argc, argv);
	/* A user's symbolic link can have any name, such as mosaik-settings. A copy can be called mosaik-map.old. */
	if (readlink("/proc/self/exe", path, sizeof path - 1) > 0)
		file = basename(path);
	run_matching(file, contains, argc, argv);
	usage_error("the name of this file must contain mosaik-map, mosaik-set, mosaik-vec, mosaik-cell, mosaik-once or "
		    "mosaik-pqueue; use a symbolic link for another name");
}
