#include <daos/tests_lib.h>

daos_obj_id_t
dts_oid_gen(unsigned int seed)
{
	static uint32_t count;

	return (daos_obj_id_t){.lo = (uint64_t)seed << 32 | __atomic_add_fetch(&count, 1, __ATOMIC_RELAXED)};
}
