/*
 * needs.h - what libuv aborts over when the system refuses it. It is asked for here first, so that the process ends with
 * a sentence (check_refused).
 */
#ifndef RUNTIME_NEEDS_H
#define RUNTIME_NEEDS_H

#include <stddef.h>

struct uv_loop_s;

void needs_loop(struct uv_loop_s *loop);   /* in place of uv_loop_init */
void needs_stores(size_t count);           /* before so many are opened: lets the process have more files, if the system does */

#endif
