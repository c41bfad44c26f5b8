/* Pools. */
#include <daos_prop.h>

/* @declarations */

static inline const char *
daos_pool_cont_filter_func_str(enum daos_pool_cont_filter_func func)
{
	static const char *const names[PCF_FUNC_MAX] = {"==", "!=", "<", "<=", ">", ">="};

	return (unsigned int)func < PCF_FUNC_MAX ? names[func] : "UNKNOWN";
}

static inline const char *
daos_pool_cont_filter_key_str(enum daos_pool_cont_filter_key key)
{
	static const char *const names[PCF_KEY_MAX] = {"md_open_time", "md_modify_time", "num_snapshots", "num_handles"};

	return (unsigned int)key < PCF_KEY_MAX ? names[key] : "UNKNOWN";
}
