/* All of libdaos. Its functions return 0 or a negative DER code. */
#include <fcntl.h>
#include <pthread.h>
#include <sys/stat.h>
#include <gurt/common.h>
#include <daos_api.h>
#include <daos_array.h>
#include <daos_cont.h>
#include <daos_event.h>
#include <daos_kv.h>
#include <daos_mgmt.h>
#include <daos_obj.h>
#include <daos_pool.h>
#include <daos_prop.h>
#include <daos_security.h>

typedef void (*daos_waiting_cb_t)(void);

/* @declarations */
