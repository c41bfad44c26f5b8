/* The log of C code. */
#include <stdarg.h>

/* @declarations */

__attribute__((format(printf, 2, 3))) static inline void
d_log(int flags, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	d_vlog(flags, fmt, ap);
	va_end(ap);
}
