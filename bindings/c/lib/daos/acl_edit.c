/* Builds and changes access control lists. Their entries are ordered by the type of their principal. */
#include "call.h"

static bool
is_named(enum daos_acl_principal_type type)
{
	return type == DAOS_ACL_USER || type == DAOS_ACL_GROUP;
}

struct daos_ace *
daos_ace_create(enum daos_acl_principal_type type, const char *principal_name)
{
	size_t           length = is_named(type) && principal_name ? strlen(principal_name) : 0;
	size_t           bytes  = length ? D_ALIGNUP(length + 1, sizeof(uint64_t)) : 0;
	struct daos_ace *ace;

	if (type >= NUM_DAOS_ACL_TYPES || (is_named(type) && (length == 0 || length > DAOS_ACL_MAX_PRINCIPAL_LEN)))
		return NULL;
	ace = calloc(1, sizeof(*ace) + bytes);
	if (ace == NULL)
		return NULL;
	ace->dae_principal_type = type;
	ace->dae_principal_len  = bytes;
	ace->dae_access_flags   = type == DAOS_ACL_GROUP || type == DAOS_ACL_OWNER_GROUP ? DAOS_ACL_FLAG_GROUP : 0;
	if (length > 0)
		memcpy(ace->dae_principal, principal_name, length);
	return ace;
}

/* Replaces `removed` bytes at an offset into the entries with `ace`, which may be NULL or lie in the list. */
static int
splice_entry(struct daos_acl **acl, size_t at, size_t removed, struct daos_ace *ace)
{
	struct daos_acl *old     = *acl;
	size_t           added   = ace ? daos_ace_get_size(ace) : 0;
	struct daos_acl *changed = malloc(daos_acl_get_size(old) - removed + added);

	if (changed == NULL)
		return -DER_NOMEM;
	memcpy(changed, old, sizeof(*old) + at);
	if (ace != NULL)
		memcpy(changed->dal_ace + at, ace, added);
	memcpy(changed->dal_ace + at + added, old->dal_ace + at + removed, old->dal_len - at - removed);
	changed->dal_len = old->dal_len - removed + added;
	free(old);
	*acl = changed;
	return 0;
}

static int
insert(struct daos_acl **acl, struct daos_ace *ace)
{
	struct daos_ace *next = daos_acl_get_next_ace(*acl, NULL);

	while (next != NULL && next->dae_principal_type <= ace->dae_principal_type)
		next = daos_acl_get_next_ace(*acl, next);
	return splice_entry(acl, next ? (size_t)((uint8_t *)next - (*acl)->dal_ace) : (*acl)->dal_len, 0, ace);
}

struct daos_acl *
daos_acl_create(struct daos_ace **aces, uint16_t num_aces)
{
	struct daos_acl *acl = calloc(1, sizeof(*acl));

	if (acl == NULL)
		return NULL;
	acl->dal_ver = DAOS_ACL_VERSION;
	for (uint16_t i = 0; acl != NULL && i < num_aces; i++) {
		if (aces == NULL || aces[i] == NULL || insert(&acl, aces[i]) != 0)
			D_FREE(acl);
	}
	return acl;
}

static int
replace(struct daos_acl **acl, enum daos_acl_principal_type type, const char *principal, struct daos_ace *ace)
{
	struct daos_ace *old;
	int              rc = acl ? daos_acl_get_ace_for_principal(*acl, type, principal, &old) : -DER_INVAL;

	return rc != 0 ? rc : splice_entry(acl, (uint8_t *)old - (*acl)->dal_ace, daos_ace_get_size(old), ace);
}

int
daos_acl_add_ace(struct daos_acl **acl, struct daos_ace *new_ace)
{
	int rc = -DER_INVAL;

	if (new_ace != NULL)
		rc = replace(acl, new_ace->dae_principal_type, new_ace->dae_principal_len ? new_ace->dae_principal : NULL, new_ace);
	return rc == -DER_NONEXIST ? insert(acl, new_ace) : rc;
}

int
daos_acl_remove_ace(struct daos_acl **acl, enum daos_acl_principal_type type, const char *principal_name)
{
	return replace(acl, type, principal_name, NULL);
}
