/* Names and meanings of DER codes. */
#include <gurt/common.h>

#include "tables.h"

#define NAME_CASE(name, code, description)        case code: return #name;
#define DESCRIPTION_CASE(name, code, description) case code: return description;
#define ERRNO_CASE(code, number)                  case code: return number;

const char *
d_errstr(int rc)
{
	switch (-(int64_t)rc) {
		NAME_CASE(DER_SUCCESS, 0, "")
		D_FOREACH_GURT_ERR(NAME_CASE)
		D_FOREACH_DAOS_ERR(NAME_CASE)
	}
	return "DER_UNKNOWN";
}

const char *
d_errdesc(int rc)
{
	switch (-(int64_t)rc) {
		DESCRIPTION_CASE(DER_SUCCESS, 0, "success")
		D_FOREACH_GURT_ERR(DESCRIPTION_CASE)
		D_FOREACH_DAOS_ERR(DESCRIPTION_CASE)
	}
	return "unknown error code";
}

int
daos_der2errno(int rc)
{
	switch (-(int64_t)rc) {
		ERRNO_CASE(0, 0)
		FOREACH_ERRNO(ERRNO_CASE)
	}
	return EIO;
}
