/* Helpers that programs written for DAOS expect. */
#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <pthread.h>
#include <string.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>
#include <gurt/debug.h>
#include <gurt/fault_inject.h>
#include <gurt/list.h>
#include <gurt/types.h>

/* @declarations */

#ifndef container_of
#define container_of(pointer, type, member) d_list_entry(pointer, type, member)
#endif
#ifndef ARRAY_SIZE
#define ARRAY_SIZE(array) (sizeof(array) / sizeof((array)[0]))
#endif
#ifndef MIN
#define MIN(a, b) (((a) < (b)) ? (a) : (b))
#endif
#ifndef MAX
#define MAX(a, b) (((a) > (b)) ? (a) : (b))
#endif
#ifndef likely
#define likely(condition)   __builtin_expect(!!(condition), 1)
#define unlikely(condition) __builtin_expect(!!(condition), 0)
#endif
#if !defined(min) && !defined(__cplusplus)
#define min(a, b) MIN(a, b)
#endif
#if !defined(max) && !defined(__cplusplus)
#define max(a, b) MAX(a, b)
#endif
#define D_ALIGNUP(size, alignment) (((size) + (alignment) - 1) / (alignment) * (alignment))

/* These assign to their first argument: NULL on failure. Memory is zeroed, except by those that end in _NZ. */
#define D_ALLOC(ptr, size)          ((ptr) = (__typeof__(ptr))calloc(1, size))
#define D_ALLOC_NZ(ptr, size)       ((ptr) = (__typeof__(ptr))malloc(size))
#define D_ALLOC_ARRAY(ptr, count)   ((ptr) = (__typeof__(ptr))calloc(count, sizeof(*(ptr))))
#define D_ALLOC_PTR(ptr)            D_ALLOC(ptr, sizeof(*(ptr)))
#define D_ALLOC_PTR_NZ(ptr)         D_ALLOC_NZ(ptr, sizeof(*(ptr)))
#define D_STRNDUP(ptr, text, size)  ((ptr) = d_strndup(text, size))
#define D_REALLOC_NZ(ptr, old, size) ((ptr) = (__typeof__(ptr))realloc(old, size))
#define D_REALLOC(ptr, old, old_size, size) ((ptr) = (__typeof__(ptr))d_realloc_zeroed(old, old_size, size))
#define D_ALLOC_ARRAY_NZ(ptr, count) D_ALLOC_ARRAY(ptr, count)
#define D_REALLOC_ARRAY(ptr, old, old_count, count) D_REALLOC(ptr, old, (old_count) * sizeof(*(ptr)), (count) * sizeof(*(ptr)))
#define D_STRNDUP_S(ptr, literal)   D_STRNDUP(ptr, literal, sizeof(literal))
#define D_ASPRINTF(ptr, ...)        (asprintf(&(ptr), __VA_ARGS__) < 0 ? (void)((ptr) = NULL) : (void)0)
#define D_FREE(ptr)                 (free(ptr), (void)((ptr) = NULL))

#define D_GOTO(label, assignment) do { (void)(assignment); goto label; } while (0)

#define D_MUTEX_INIT(mutex, attributes) (pthread_mutex_init(mutex, attributes) == 0 ? 0 : -DER_NOMEM)
#define D_MUTEX_DESTROY(mutex)          pthread_mutex_destroy(mutex)
#define D_MUTEX_LOCK(mutex)             pthread_mutex_lock(mutex)
#define D_MUTEX_UNLOCK(mutex)           pthread_mutex_unlock(mutex)

static inline void *
d_realloc_zeroed(void *old, size_t old_size, size_t size)
{
	char *memory = (char *)realloc(old, size);

	if (memory != NULL && size > old_size)
		memset(memory + old_size, 0, size - old_size);
	return memory;
}

static inline int
d_sgl_init(d_sg_list_t *sgl, unsigned int count)
{
	sgl->sg_nr     = count;
	sgl->sg_nr_out = 0;
	sgl->sg_iovs   = count > 0 ? (d_iov_t *)calloc(count, sizeof(d_iov_t)) : NULL;
	return count > 0 && sgl->sg_iovs == NULL ? -DER_NOMEM : 0;
}

static inline void
d_sgl_fini(d_sg_list_t *sgl, bool frees_buffers)
{
	if (sgl == NULL || sgl->sg_iovs == NULL)
		return;
	while (frees_buffers && sgl->sg_nr > 0)
		free(sgl->sg_iovs[--sgl->sg_nr].iov_buf);
	free(sgl->sg_iovs);
	memset(sgl, 0, sizeof(*sgl));
}

static inline int
d_gettime(struct timespec *now)
{
	return clock_gettime(CLOCK_MONOTONIC, now) == 0 ? 0 : d_errno2der(errno);
}

static inline int64_t
d_timediff_ns(const struct timespec *from, const struct timespec *to)
{
	return (int64_t)(to->tv_sec - from->tv_sec) * NSEC_PER_SEC + (to->tv_nsec - from->tv_nsec);
}
