/*
 * program_path.h - finds the file of a program without running it.
 */
#ifndef OS_PROGRAM_PATH_H
#define OS_PROGRAM_PATH_H

#include <limits.h>

bool program_path_is_executable(const char *path); /* false: errno says why */
bool program_path_search(const char *name, char out[PATH_MAX]); /* in the directories of PATH */
bool program_path_beside_us(const char *name, char out[PATH_MAX]); /* in the directory of this process's program */

#endif
