/* Objects: values and arrays of records below two levels of keys. Tables of object IDs. */
#include <daos_event.h>
#include <daos_obj_class.h>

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
daos_is_kv(daos_obj_id_t oid)
{
	return daos_obj_id2type(oid) >= DAOS_OT_KV_HASHED && daos_obj_id2type(oid) <= DAOS_OT_KV_LEXICAL;
}

static inline bool
daos_is_array(daos_obj_id_t oid)
{
	return daos_obj_id2type(oid) >= DAOS_OT_ARRAY && daos_obj_id2type(oid) <= DAOS_OT_ARRAY_BYTE;
}
