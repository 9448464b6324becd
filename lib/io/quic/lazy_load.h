/*
 * lazy_load.h - loads ngtcp2 and GnuTLS on the first call to one of their functions.
 *
 * Loading them takes most of the run time of a short command, which often needs no QUIC connection. For each function that
 * keys/ and quic/ call, lazy_load.awk generates a stub that jumps through a table, like the linker's PLT. The table first
 * points to code that calls lazy_load_open, and afterwards into the libraries.
 *
 * Only x86-64 builds without sanitizers use the stubs. Other builds link the libraries normally.
 */
#ifndef QUIC_LAZY_LOAD_H
#define QUIC_LAZY_LOAD_H

extern void *lazy_load_table[];          /* in pages of its own; read-only once it is filled */
extern const char lazy_load_names[];     /* the function names in table order, followed by an empty string */
extern const char lazy_load_library[];   /* for dlopen; it depends on the other libraries */

/* Fills the table. Exits with status CHECK_REFUSED if a library cannot be loaded. */
void lazy_load_open(void);

#endif
