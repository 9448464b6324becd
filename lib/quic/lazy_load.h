/*
 * lazy_load.h - ngtcp2 and GnuTLS are opened when the first of their functions is called.
 *
 * With what they need themselves they are half of the libraries of a program, and most of the time of a short command, which
 * often ends without a connection. For every function that net/ calls, lazy_load.awk writes a jump through a place in memory:
 *
 *      gnutls_init  ->  place  ->  first: late_open fills all places, then goes on to the function
 *                              ->  gnutls_init in the library, from then on
 *
 * That is what the linker does for each function of a library, and it costs as much. No source knows of it. On other machines than
 * x86-64, and with sanitizers, the libraries are linked like all others.
 */
#ifndef QUIC_LAZY_LOAD_H
#define QUIC_LAZY_LOAD_H

extern void *late_place[];           /* in pages of their own, which cannot be written to once they are filled */
extern const char late_names[];      /* of the functions, in the same order; behind the last one is an empty one */

extern const char late_library[];    /* the file to open: the others are below it */

/* Ends the process with CHECK_REFUSED if a library is missing, or a descriptor or memory for it. */
void late_open(void);

#endif
