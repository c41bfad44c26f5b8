/* The functions of libdaos as tasks. The arguments of an opcode are those of the function with the same name, in a structure. */
#include <daos.h>
#include <daos/tse.h>

/* @declarations */

typedef daos_obj_rw_t   daos_obj_fetch_t;
typedef daos_obj_rw_t   daos_obj_update_t;
typedef daos_obj_list_t daos_obj_list_dkey_t;
typedef daos_obj_list_t daos_obj_list_akey_t;
typedef daos_obj_list_t daos_obj_list_recx_t;
typedef daos_obj_list_t daos_obj_key2anchor_t;
