/* Messages and assertions. */
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <daos_errno.h>
#include <gurt/dlog.h>

/* @declarations */

#define D_DEBUG(mask, ...) d_log(DLOG_DBG, __VA_ARGS__)
#define D_INFO(...)        d_log(DLOG_INFO, __VA_ARGS__)
#define D_NOTE(...)        d_log(DLOG_NOTE, __VA_ARGS__)
#define D_WARN(...)        d_log(DLOG_WARN, __VA_ARGS__)
#define D_ERROR(...)       d_log(DLOG_ERR, __VA_ARGS__)
#define D_CRIT(...)        d_log(DLOG_CRIT, __VA_ARGS__)
#define D_PRINT(...)       (printf(__VA_ARGS__), fflush(stdout))

#define DL_ERROR(rc, fmt, ...) D_ERROR(fmt ": " DF_RC "\n", ##__VA_ARGS__, DP_RC(rc))
#define DL_WARN(rc, fmt, ...)  D_WARN(fmt ": " DF_RC "\n", ##__VA_ARGS__, DP_RC(rc))
#define DL_INFO(rc, fmt, ...)  D_INFO(fmt ": " DF_RC "\n", ##__VA_ARGS__, DP_RC(rc))
#define DS_ERROR(rc, fmt, ...) D_ERROR(fmt ": %d (%s)\n", ##__VA_ARGS__, rc, strerror(rc))

#define D_CASSERT(condition, ...) static_assert(condition, #condition)

/* Unlike assert, these stay in effect with NDEBUG. */
#define D_ASSERTF(condition, ...) ((condition) ? (void)0 : (D_CRIT(__VA_ARGS__), abort()))
#define D_ASSERT(condition)       D_ASSERTF(condition, "%s:%d: assertion failed: %s\n", __FILE__, __LINE__, #condition)
