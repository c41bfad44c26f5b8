/* Objects: values and arrays of records below two levels of keys. Tables of object IDs. */
#include <daos_event.h>
#include <daos_obj_class.h>
#include <daos_prop.h>

/* @declarations */

#define DAOS_OBJ_NIL ((daos_obj_id_t){0, 0})

static inline bool
daos_obj_id_is_nil(daos_obj_id_t oid)
{
	return oid.hi == 0 && oid.lo == 0;
}

static inline enum daos_otype_t
daos_obj_id2type(daos_obj_id_t oid)
{
	return (enum daos_otype_t)(oid.hi >> OID_FMT_TYPE_SHIFT);
}

static inline enum daos_obj_redun
daos_obj_id2ord(daos_obj_id_t oid)
{
	return (enum daos_obj_redun)((oid.hi & OID_FMT_CLASS_MASK) >> OID_FMT_CLASS_SHIFT);
}

static inline uint32_t
daos_obj_id2grp_nr(daos_obj_id_t oid)
{
	return (uint32_t)((oid.hi & OID_FMT_META_MASK) >> OID_FMT_META_SHIFT);
}

static inline daos_oclass_id_t
daos_obj_id2class(daos_obj_id_t oid)
{
	return (daos_oclass_id_t)daos_obj_id2ord(oid) << OC_REDUN_SHIFT | daos_obj_id2grp_nr(oid);
}

static inline bool
daos_otype_t_is_valid(enum daos_otype_t type)
{
	return type <= DAOS_OT_MAX;
}

/* Whether objects can be placed by this level of fault domains. */
static inline bool
daos_pa_domain_is_valid(uint32_t level)
{
	return level == DAOS_PROP_CO_REDUN_RANK || level == DAOS_PROP_CO_REDUN_NODE;
}

/* Defines daos_is_NAME for an object ID and daos_is_NAME_type for a type. */
#define DAOS_TYPE_TESTS(name, condition)                                                                                         \
	static inline bool daos_is_##name##_type(enum daos_otype_t type) { return condition; }                                   \
	static inline bool daos_is_##name(daos_obj_id_t oid) { return daos_is_##name##_type(daos_obj_id2type(oid)); }

DAOS_TYPE_TESTS(kv, type >= DAOS_OT_KV_HASHED && type <= DAOS_OT_KV_LEXICAL)
DAOS_TYPE_TESTS(array, type >= DAOS_OT_ARRAY && type <= DAOS_OT_ARRAY_BYTE)
DAOS_TYPE_TESTS(dkey_lexical, type == DAOS_OT_DKEY_LEXICAL || type == DAOS_OT_MULTI_LEXICAL || type == DAOS_OT_KV_LEXICAL)
DAOS_TYPE_TESTS(akey_lexical, type == DAOS_OT_AKEY_LEXICAL || type == DAOS_OT_MULTI_LEXICAL)
DAOS_TYPE_TESTS(dkey_uint64, type == DAOS_OT_DKEY_UINT64 || type == DAOS_OT_MULTI_UINT64 || type == DAOS_OT_KV_UINT64 || daos_is_array_type(type))
DAOS_TYPE_TESTS(akey_uint64, type == DAOS_OT_AKEY_UINT64 || type == DAOS_OT_MULTI_UINT64)
#undef DAOS_TYPE_TESTS

/* Steps through all 2^32 values of the user's part of `hi`, in an order that spreads objects over the targets. */
static inline void
daos_obj_oid_cycle(daos_obj_id_t *oid)
{
	oid->hi = (uint32_t)(oid->hi + 999999937);
}
