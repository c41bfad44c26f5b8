/* Initialization. It is only counted: the bridge starts with the first call that needs it. */
#include "progress.h"

static unsigned int init_count;

bool
library_is_initialized(void)
{
	return init_count > 0;
}

void
daos_call_needs_init(struct daos_call *call)
{
	daos_lock();
	if (init_count == 0) {
		call->rc = -DER_UNINIT;
	} else if (channel_socket() >= 0 && bridge_is_of_other_user()) {
		D_ERROR("the effective user has changed since libdaos was first used: call daos_reinit to connect as the new one\n");
		call->rc = -DER_NO_PERM;
	}
	daos_unlock();
}

int
daos_init(void)
{
	daos_lock();
	/* Another thread's last daos_fini would close the handles that this one is about to open. */
	channel_wait_for_close();
	init_count++;
	daos_unlock();
	return 0;
}

int
daos_fini(void)
{
	int rc = 0;

	daos_lock();
	if (init_count == 0)
		rc = -DER_UNINIT;
	else if (--init_count == 0)
		channel_close();
	daos_unlock();
	return rc;
}

int
daos_reinit(void)
{
	int rc = 0;

	daos_lock();
	channel_wait_for_close();
	if (init_count == 0)
		rc = -DER_UNINIT;
	else if (bridge_is_of_other_user())
		channel_close();
	daos_unlock();
	return rc;
}
