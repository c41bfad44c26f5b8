/* Names and meanings of DER codes. */
#include <gurt/common.h>

#include "tables.h"

#define NAME_CASE(name, description)        case name: return #name;
#define DESCRIPTION_CASE(name, description) case name: return description;
#define ERRNO_CASE(code, number)            case code: return number;

const char *
d_errstr(int rc)
{
	switch (-(int64_t)rc) {
		NAME_CASE(DER_SUCCESS, "")
		D_FOREACH_GURT_ERR(NAME_CASE)
		D_FOREACH_DAOS_ERR(NAME_CASE)
	}
	return "DER_UNKNOWN";
}

const char *
d_errdesc(int rc)
{
	switch (-(int64_t)rc) {
		DESCRIPTION_CASE(DER_SUCCESS, "success")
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

int
d_errno2der(int number)
{
	static const int CODES[][2] = {
	    {0, 0}, {EPERM, DER_NO_PERM}, {EACCES, DER_NO_PERM}, {ENOENT, DER_NONEXIST}, {EEXIST, DER_EXIST},
	    {EBUSY, DER_BUSY}, {ENOMEM, DER_NOMEM}, {ENOSPC, DER_NOSPACE}, {EDQUOT, DER_NOSPACE}, {ECANCELED, DER_CANCELED},
	};

	for (size_t i = 0; i < ARRAY_SIZE(CODES); i++) {
		if (CODES[i][0] == number)
			return -CODES[i][1];
	}
	return -DER_MISC;
}
