/*
 * allocator_sparse.h - keeps the large, mostly untouched blocks of libraries out of resident memory.
 */
#ifndef ALLOCATOR_ALLOCATOR_SPARSE_H
#define ALLOCATOR_ALLOCATOR_SPARSE_H

struct allocator_sparse {
	bool is_active;
	void **held; /* free areas of the heap, each of which starts with a pointer to the next */
};

/*
 * Between these two calls, blocks of 1 MiB or more get their own mappings, so they are resident only where they are used.
 * That is for libraries that allocate far more than they touch. It can fail if another thread frees a large area meanwhile.
 * Any thread may call them, and waits up to 0.5 s for each other. The first returns the argument of the second.
 */
struct allocator_sparse allocator_sparse_begin(void);
void allocator_sparse_end(struct allocator_sparse sparse);

#endif
