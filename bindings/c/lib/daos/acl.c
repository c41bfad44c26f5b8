/* Walks access control lists. The bridge parses, formats and validates them, with the code that the servers use. */
#include "call.h"

ssize_t
daos_acl_get_size(struct daos_acl *acl)
{
	return acl ? (ssize_t)(sizeof(*acl) + acl->dal_len) : -DER_INVAL;
}

ssize_t
daos_ace_get_size(struct daos_ace *ace)
{
	return ace ? (ssize_t)(sizeof(*ace) + ace->dae_principal_len) : -DER_INVAL;
}

struct daos_acl *
daos_acl_dup(struct daos_acl *acl)
{
	struct daos_acl *copy = NULL;

	if (acl != NULL)
		daos_deliver_copy(&copy, acl, daos_acl_get_size(acl));
	return copy;
}

void
daos_acl_free(struct daos_acl *acl)
{
	free(acl);
}

void
daos_ace_free(struct daos_ace *ace)
{
	free(ace);
}

struct daos_ace *
daos_acl_get_next_ace(struct daos_acl *acl, struct daos_ace *current_ace)
{
	uint8_t *next;

	if (acl == NULL)
		return NULL;
	next = current_ace ? (uint8_t *)current_ace + daos_ace_get_size(current_ace) : acl->dal_ace;
	return next >= acl->dal_ace && next + sizeof(struct daos_ace) <= acl->dal_ace + acl->dal_len ? (struct daos_ace *)next : NULL;
}

const char *
daos_ace_get_principal_str(struct daos_ace *ace)
{
	if (ace == NULL)
		return NULL;
	switch (ace->dae_principal_type) {
	case DAOS_ACL_OWNER:
		return DAOS_ACL_PRINCIPAL_OWNER;
	case DAOS_ACL_OWNER_GROUP:
		return DAOS_ACL_PRINCIPAL_OWNER_GRP;
	case DAOS_ACL_EVERYONE:
		return DAOS_ACL_PRINCIPAL_EVERYONE;
	default:
		return ace->dae_principal;
	}
}

int
daos_acl_get_ace_for_principal(struct daos_acl *acl, enum daos_acl_principal_type type, const char *principal, struct daos_ace **ace)
{
	bool is_named = type == DAOS_ACL_USER || type == DAOS_ACL_GROUP;

	if (acl == NULL || ace == NULL || type >= NUM_DAOS_ACL_TYPES || (is_named && principal == NULL))
		return -DER_INVAL;
	for (struct daos_ace *each = daos_acl_get_next_ace(acl, NULL); each != NULL; each = daos_acl_get_next_ace(acl, each)) {
		if (each->dae_principal_type == type && (!is_named || strcmp(each->dae_principal, principal) == 0)) {
			*ace = each;
			return 0;
		}
	}
	return -DER_NONEXIST;
}

/* From strings that follow each other to an array of them. The caller frees each, and the array. */
int
daos_deliver_strings(void *destination, const void *data, size_t size)
{
	const char *text  = data;
	size_t      count = 0;
	char      **texts;

	for (size_t i = 0; i < size; i++)
		count += text[i] == '\0';
	texts = calloc(count + 1, sizeof(*texts));
	if (texts == NULL)
		return -DER_NOMEM;
	for (size_t i = 0; i < count; i++, text += strlen(text) + 1) {
		if ((texts[i] = strdup(text)) != NULL)
			continue;
		while (i > 0)
			free(texts[--i]);
		free(texts);
		return -DER_NOMEM;
	}
	*(char ***)destination = texts;
	return 0;
}
