/* The log of C code is standard error. The bridge has the client's log, which D_LOG_MASK and D_LOG_FILE control. */
#include <gurt/common.h>

void
d_vlog(int flags, const char *fmt, va_list ap)
{
	if ((flags & DLOG_PRINDMASK) >= DLOG_WARN)
		vfprintf(stderr, fmt, ap);
}

void
d_log_sync(void)
{
	fflush(stderr);
}

bool
d_should_fail(struct d_fault_attr_t *fault_attr)
{
	return false;
}
