#include "check.h"

static D_LIST_HEAD(tests);

const char   *pool_label;
char          container_label[DAOS_PROP_MAX_LABEL_BUF_LEN];
daos_handle_t poh, coh;
dfs_t        *dfs;

void
test_register(struct test *test)
{
	d_list_add_tail(&test->link, &tests);
}

void
check_equal(const char *file, int line, const char *expression, int64_t found, int64_t expected)
{
	if (found == expected)
		return;
	fprintf(stderr, "%s:%d: %s is %" PRId64 ", not %" PRId64 "\n", file, line, expression, found, expected);
	_exit(1);
}

daos_obj_id_t
new_oid(enum daos_otype_t type)
{
	daos_obj_id_t oid = {0};

	OK(daos_cont_alloc_oids(coh, 1, &oid.lo, NULL));
	OK(daos_obj_generate_oid(coh, &oid, type, OC_SX, 0, 0));
	return oid;
}

daos_handle_t
new_kv(void)
{
	daos_handle_t kv;

	OK(daos_kv_open(coh, new_oid(DAOS_OT_KV_HASHED), DAOS_OO_RW, &kv, NULL));
	return kv;
}

dfs_obj_t *
new_file(const char *name)
{
	dfs_obj_t *file;

	OK(dfs_open(dfs, NULL, name, S_IFREG | 0644, O_RDWR | O_CREAT | O_EXCL, 0, 0, NULL, &file));
	return file;
}

char *
pattern(size_t size)
{
	uint32_t *words = malloc(size + sizeof(*words));

	HOLDS(words != NULL);
	for (size_t i = 0; i <= size / sizeof(*words); i++)
		words[i] = (i + 1) * 2654435761u;
	return (char *)words;
}

int
main(int argc, char **argv)
{
	struct test *test;

	d_list_for_each_entry(test, &tests, link) {
		if (argc < 3)
			puts(test->name);
		if (argc < 3 || strcmp(test->name, argv[2]) != 0)
			continue;
		pool_label = argv[1];
		snprintf(container_label, sizeof(container_label), "%s", test->name);
		OK(daos_init());
		OK(daos_pool_connect(pool_label, NULL, DAOS_PC_RW, &poh, NULL, NULL));
		OK(dfs_cont_create_with_label(poh, container_label, NULL, NULL, &coh, &dfs));
		test->run();
		return daos_fini();
	}
	return argc >= 3;
}
