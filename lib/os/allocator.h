/*
 * allocator.h - settings of glibc's malloc. With another C library, these functions do nothing.
 */
#ifndef OS_ALLOCATOR_H
#define OS_ALLOCATOR_H

void allocator_tune(void); /* keeps freed pages for reuse; call it once, before any thread starts */
void allocator_trim(void); /* returns free pages to the kernel */

#endif
