/*
 * core_dump.h - keeps the network secret, keys and user data out of core dumps.
 *
 * Secrets are copied to the stack, to registers and into GnuTLS, so excluding single pages would not be enough.
 */
#ifndef OS_CORE_DUMP_H
#define OS_CORE_DUMP_H

/* Disables core dumps of this process and its forks. Call it before any secret is read. prlimit(1) can enable them again. */
void core_dump_disable(void);
/* Restores the limit that the process inherited. Call it directly before exec; it is safe after vfork. */
void core_dump_restore(void);

#endif
