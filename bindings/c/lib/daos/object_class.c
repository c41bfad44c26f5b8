/* Names of object classes. */
#include <daos.h>

#include "tables.h"

#define CLASS(name, id) {name, id},

static const struct {
	const char      *name;
	daos_oclass_id_t id;
} CLASSES[] = {FOREACH_OBJECT_CLASS(CLASS)};

int
daos_oclass_name2id(const char *name)
{
	for (size_t i = 0; name != NULL && i < ARRAY_SIZE(CLASSES); i++) {
		if (strcmp(CLASSES[i].name, name) == 0)
			return CLASSES[i].id;
	}
	return OC_UNKNOWN;
}

int
daos_oclass_id2name(daos_oclass_id_t oc_id, char *name)
{
	if (name == NULL)
		return -DER_INVAL;
	for (size_t i = 0; i < ARRAY_SIZE(CLASSES); i++) {
		size_t length = strlen(CLASSES[i].name);

		if (CLASSES[i].id == oc_id) {
			strcpy(name, CLASSES[i].name);
			return 0;
		}
		/* An object's own class may have any number of groups: it replaces the X. */
		if (CLASSES[i].id == (oc_id | MAX_NUM_GROUPS) && (oc_id & MAX_NUM_GROUPS) != 0) {
			snprintf(name, MAX_OBJ_CLASS_NAME_LEN, "%.*s%u", (int)length - 1, CLASSES[i].name, oc_id & MAX_NUM_GROUPS);
			return 0;
		}
	}
	strcpy(name, "UNKNOWN");
	return -1;
}

int
daos_oclass_nr(int opts)
{
	return ARRAY_SIZE(CLASSES);
}

ssize_t
daos_oclass_names_list(size_t size, char *str)
{
	size_t length = 0;

	if (size == 0 || str == NULL)
		return -1;
	for (size_t i = 0; i < ARRAY_SIZE(CLASSES); i++) {
		size_t at = MIN(length, size - 1);

		length += snprintf(str + at, size - at, "%s, ", CLASSES[i].name);
	}
	return length;
}
