/* Principals, NAME@ or NAME@DOMAIN, and the users and groups of this host that they name. */
#include <grp.h>
#include <pwd.h>

#include "call.h"

/* An entry of the group database lists all members. Pages that stay unwritten cost nothing. */
#define ENTRY_BYTES_MAX (16u << 20)

bool
daos_acl_principal_is_valid(const char *name)
{
	const char *at = name ? strchr(name, '@') : NULL;

	return at != NULL && at != name && at == strrchr(name, '@') && strlen(name) <= DAOS_ACL_MAX_PRINCIPAL_LEN;
}

int
daos_acl_principal_from_str(const char *principal_str, enum daos_acl_principal_type *type, char **name)
{
	static const char *const TEXTS[] = {
	    [DAOS_ACL_OWNER] = DAOS_ACL_PRINCIPAL_OWNER,           [DAOS_ACL_USER] = "u:",
	    [DAOS_ACL_OWNER_GROUP] = DAOS_ACL_PRINCIPAL_OWNER_GRP, [DAOS_ACL_GROUP] = "g:",
	    [DAOS_ACL_EVERYONE] = DAOS_ACL_PRINCIPAL_EVERYONE,
	};

	for (int each = 0; principal_str != NULL && type != NULL && name != NULL && each < NUM_DAOS_ACL_TYPES; each++) {
		bool is_named = each == DAOS_ACL_USER || each == DAOS_ACL_GROUP;

		if (is_named ? strncasecmp(principal_str, TEXTS[each], 2) != 0 || !daos_acl_principal_is_valid(principal_str + 2)
			     : strcmp(principal_str, TEXTS[each]) != 0)
			continue;
		*type = each;
		*name = is_named ? strdup(principal_str + 2) : NULL;
		return is_named && *name == NULL ? -DER_NOMEM : 0;
	}
	return -DER_INVAL;
}

/* Looks a user or group up by `name`, or without one by `*id`. Sets `*id`, and `*principal` if that is asked for. */
static int
look_up(bool is_group, const char *name, id_t *id, char **principal)
{
	char         *buffer = malloc(ENTRY_BYTES_MAX);
	struct passwd user_entry, *user   = NULL;
	struct group  group_entry, *group = NULL;
	int           rc;

	if (buffer == NULL)
		return -DER_NOMEM;
	if (is_group)
		rc = name ? getgrnam_r(name, &group_entry, buffer, ENTRY_BYTES_MAX, &group)
			  : getgrgid_r(*id, &group_entry, buffer, ENTRY_BYTES_MAX, &group);
	else
		rc = name ? getpwnam_r(name, &user_entry, buffer, ENTRY_BYTES_MAX, &user)
			  : getpwuid_r(*id, &user_entry, buffer, ENTRY_BYTES_MAX, &user);
	if (user == NULL && group == NULL) {
		rc = rc == 0 ? -DER_NONEXIST : d_errno2der(rc);
	} else {
		*id = user ? user->pw_uid : group->gr_gid;
		if (principal != NULL && asprintf(principal, "%s@", user ? user->pw_name : group->gr_name) < 0)
			rc = -DER_NOMEM;
	}
	free(buffer);
	return rc;
}

static int
id_of(bool is_group, const char *principal, id_t *id)
{
	char name[DAOS_ACL_MAX_PRINCIPAL_BUF_LEN];

	if (id == NULL || !daos_acl_principal_is_valid(principal))
		return -DER_INVAL;
	snprintf(name, sizeof(name), "%.*s", (int)strcspn(principal, "@"), principal);
	return look_up(is_group, name, id, NULL);
}

int
daos_acl_uid_to_principal(uid_t uid, char **name)
{
	return name ? look_up(false, NULL, &uid, name) : -DER_INVAL;
}

int
daos_acl_gid_to_principal(gid_t gid, char **name)
{
	return name ? look_up(true, NULL, &gid, name) : -DER_INVAL;
}

int
daos_acl_principal_to_uid(const char *principal, uid_t *uid)
{
	return id_of(false, principal, uid);
}

int
daos_acl_principal_to_gid(const char *principal, gid_t *gid)
{
	return id_of(true, principal, gid);
}

void
daos_call_owner_id(struct daos_call *call, bool is_group, const char *principal, id_t id)
{
	if (principal != NULL && id == (id_t)-1)
		daos_call_require(call, id_of(is_group, principal, &id) == 0);
	daos_call_number(call, principal ? id : (id_t)-1);
}
