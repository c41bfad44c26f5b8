/* Error codes. Functions of libdaos return them negated. */
/* @declarations */

/* The arguments for DF_RC in a format string. */
#define DP_RC(rc) d_errstr(rc), rc, d_errdesc(rc)
