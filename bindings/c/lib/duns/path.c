/* The parts of libduns that concern the caller's process: its working directory and its memory. */
#include <daos_uns.h>

#include "call.h"

/* The bridge has a working directory of its own, so the caller's goes along. The buffer is copied before this thread calls again. */
void
duns_call_path(struct daos_call *call, const char *path)
{
	static __thread char directory[PATH_MAX];

	daos_call_string(call, getcwd(directory, sizeof(directory)), ARG_OPTIONAL);
	daos_call_string(call, path, 0);
}

int
duns_set_sys_name(struct duns_attr_t *attr, const char *sys)
{
	if (attr == NULL || sys == NULL)
		return EINVAL;
	attr->da_sys = strndup(sys, DAOS_SYS_NAME_MAX);
	return attr->da_sys ? 0 : ENOMEM;
}

void
duns_destroy_attr(struct duns_attr_t *attr)
{
	if (attr == NULL)
		return;
	D_FREE(attr->da_sys);
	D_FREE(attr->da_rel_path);
}
