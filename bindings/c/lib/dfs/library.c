/* Initialization of libdfs, which the functions that connect by name require. */
#include <daos_fs.h>

#include "call.h"

static unsigned int init_count;

void
dfs_call_needs_init(struct daos_call *call)
{
	if (__atomic_load_n(&init_count, __ATOMIC_ACQUIRE) == 0)
		call->rc = -DER_UNINIT;
	else
		daos_call_needs_init(call);
}

int
dfs_init(void)
{
	int rc = daos_der2errno(daos_init());

	if (rc == 0)
		__atomic_fetch_add(&init_count, 1, __ATOMIC_RELEASE);
	return rc;
}

int
dfs_fini(void)
{
	unsigned int count = __atomic_load_n(&init_count, __ATOMIC_ACQUIRE);

	do {
		if (count == 0)
			return EINVAL;
	} while (!__atomic_compare_exchange_n(&init_count, &count, count - 1, false, __ATOMIC_ACQ_REL, __ATOMIC_ACQUIRE));
	return daos_der2errno(daos_fini());
}
