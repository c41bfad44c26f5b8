/* A test is a function. `tests POOL NAME` runs one, and `tests` lists them; tests/test/bindings/c.long.test.ts does both. */
#ifndef CHECK_H
#define CHECK_H

#include <daos_fs_sys.h>
#include <daos_uns.h>

struct test {
	d_list_t    link;
	const char *name;
	void (*run)(void);
};

void test_register(struct test *test);

#define TEST(function)                                                                                                           \
	static void function(void);                                                                                               \
	__attribute__((constructor)) static void register_##function(void)                                                       \
	{                                                                                                                        \
		static struct test test = {.name = #function, .run = function};                                                  \
		test_register(&test);                                                                                            \
	}                                                                                                                        \
	static void function(void)

void check_equal(const char *file, int line, const char *expression, int64_t found, int64_t expected);

#define EQUAL(expression, expected) check_equal(__FILE__, __LINE__, #expression, (int64_t)(expression), (int64_t)(expected))
#define OK(call)                    EQUAL(call, 0)
#define HOLDS(condition)            EQUAL(!!(condition), true)

/* A list of one buffer, for the rest of the block. */
#define SGL(buffer, size) (&(d_sg_list_t){.sg_nr = 1, .sg_iovs = &(d_iov_t){(void *)(buffer), size, size}})
#define KEY(text)         ((daos_key_t){(void *)(text), strlen(text), strlen(text)})

/* Each test begins with the library initialized, the pool connected, and a POSIX container of its own mounted. */
extern const char   *pool_label;
extern char          container_label[];
extern daos_handle_t poh, coh;
extern dfs_t        *dfs;

daos_obj_id_t new_oid(enum daos_otype_t type);
daos_handle_t new_kv(void);
dfs_obj_t    *new_file(const char *name);
/* Bytes that differ at every offset at which a piece could be misplaced. The caller frees them. */
char         *pattern(size_t size);

#endif
