/* Access control lists, principals and owners. */
#include "check.h"

static struct daos_ace *
entry_of(const char *text)
{
	struct daos_ace *ace;

	OK(daos_ace_from_str(text, &ace));
	return ace;
}

TEST(acl_is_built_edited_and_printed)
{
	struct daos_ace *aces[] = {entry_of("A::EVERYONE@:r"), daos_ace_create(DAOS_ACL_GROUP, "staff@"), entry_of("A::OWNER@:rw")};
	struct daos_ace *alice = entry_of("A::alice@:r"), *found;
	struct daos_acl *acl, *copy;
	char             text[64], *printed;
	size_t           size;
	FILE            *stream = open_memstream(&printed, &size);

	HOLDS(daos_ace_create(DAOS_ACL_USER, NULL) == NULL && !daos_ace_is_valid(aces[1]) && !daos_ace_is_valid(NULL));
	aces[1]->dae_access_types = DAOS_ACL_ACCESS_ALLOW;
	HOLDS(daos_ace_is_valid(aces[1]));
	acl = daos_acl_create(aces, ARRAY_SIZE(aces));
	OK(daos_acl_add_ace(&acl, alice));
	alice->dae_allow_perms = DAOS_ACL_PERM_WRITE;
	OK(daos_acl_add_ace(&acl, alice));
	OK(daos_acl_remove_ace(&acl, DAOS_ACL_EVERYONE, NULL));
	EQUAL(daos_acl_remove_ace(&acl, DAOS_ACL_USER, "bob@"), -DER_NONEXIST);
	OK(daos_acl_validate(acl));
	copy = daos_acl_dup(acl);
	EQUAL(daos_acl_get_size(copy), sizeof(*acl) + 3 * sizeof(*alice) + 2 * 8);
	OK(daos_acl_get_ace_for_principal(copy, DAOS_ACL_USER, "alice@", &found));
	EQUAL(daos_ace_get_size(found), sizeof(*found) + 8);
	OK(strcmp(daos_ace_get_principal_str(daos_acl_get_next_ace(copy, found)), "staff@"));
	OK(daos_ace_to_str(found, text, sizeof(text)));
	OK(strcmp(text, "A::alice@:w"));
	EQUAL(daos_ace_to_str(found, text, 4), -DER_TRUNC);
	EQUAL(daos_ace_str_get_verbose("A::alice@:w", text, 4), -DER_TRUNC);
	EQUAL(daos_ace_from_str("A::alice:w", &found), -DER_INVAL);
	OK(daos_acl_to_stream(stream, acl, true));
	fclose(stream);
	OK(strcmp(printed, "# Entries:\n# Allow::Owner:Read/Write\nA::OWNER@:rw\n# Allow::alice@:Write\nA::alice@:w\n"
			   "# Allow:Group:staff@:No-Access\nA:G:staff@:\n"));
	copy->dal_ver++;
	EQUAL(daos_acl_validate(copy), -DER_INVAL);
	for (size_t i = 0; i < ARRAY_SIZE(aces); i++)
		daos_ace_free(aces[i]);
	daos_ace_free(alice);
	daos_acl_free(acl);
	daos_acl_free(copy);
	free(printed);
}

TEST(dump_shows_the_fields_of_valid_and_invalid_entries)
{
	struct daos_ace *aces[] = {entry_of("A::OWNER@:rw"), daos_ace_create(DAOS_ACL_USER, "alice@")};
	struct daos_acl *acl    = daos_acl_create(aces, ARRAY_SIZE(aces));
	FILE            *output = stdout;
	char            *printed;
	size_t           size;

	stdout = open_memstream(&printed, &size);
	daos_acl_dump(acl);
	daos_acl_dump(NULL);
	daos_ace_dump(NULL, 2);
	fclose(stdout);
	stdout = output;
	OK(strcmp(printed, "ACL: version 1, 72 bytes of entries\n"
			   "\tACE: principal type 0, access types 0x1, flags 0, allow 0x3, audit 0, alarm 0\n"
			   "\tACE of alice@: principal type 1, access types 0, flags 0, allow 0, audit 0, alarm 0\n"
			   "ACL: NULL\n\t\tACE: NULL\n"));
	daos_ace_free(aces[0]);
	daos_ace_free(aces[1]);
	daos_acl_free(acl);
	free(printed);
}

TEST(principals_name_the_users_and_groups_of_this_host)
{
	enum daos_acl_principal_type type;
	char                        *user, *group, *name;
	id_t                         uid = 1, gid = 1;

	OK(daos_acl_uid_to_principal(0, &user));
	OK(daos_acl_gid_to_principal(0, &group));
	HOLDS(strcmp(user, "root@") == 0 && daos_acl_principal_is_valid(group) && !daos_acl_principal_is_valid("a@b@"));
	HOLDS(daos_acl_principal_to_uid(user, &uid) == 0 && daos_acl_principal_to_gid(group, &gid) == 0 && uid == 0 && gid == 0);
	EQUAL(daos_acl_principal_to_uid("no-such-user@", &uid), -DER_NONEXIST);
	OK(daos_acl_principal_from_str("GROUP@", &type, &name));
	HOLDS(type == DAOS_ACL_OWNER_GROUP && name == NULL);
	EQUAL(daos_acl_principal_from_str("u:alice", &type, &name), -DER_INVAL);
	OK(daos_acl_principal_from_str("g:staff@", &type, &name));
	HOLDS(type == DAOS_ACL_GROUP && strcmp(name, "staff@") == 0);
	free(user);
	free(group);
	free(name);
}

static bool
is_owned_by(const char *user, const char *group)
{
	daos_prop_t *props;
	bool         is_owned;

	OK(daos_cont_get_acl(coh, &props, NULL));
	is_owned = strcmp(daos_prop_entry_get(props, DAOS_PROP_CO_OWNER)->dpe_str, user) == 0 &&
		   strcmp(daos_prop_entry_get(props, DAOS_PROP_CO_OWNER_GROUP)->dpe_str, group) == 0;
	daos_prop_free(props);
	return is_owned;
}

TEST(owners_and_entries_decide_the_permissions)
{
	daos_prop_t     *props = daos_prop_alloc(0);
	struct daos_acl *acl;
	struct stat      st;
	uint64_t         perms;

	OK(daos_pool_query(poh, NULL, NULL, props, NULL));
	OK(daos_pool_get_perms(props, getuid(), NULL, 0, &perms));
	HOLDS(perms & DAOS_ACL_PERM_WRITE);
	EQUAL(daos_cont_get_perms(props, 0, NULL, 0, &perms), -DER_INVAL);
	daos_prop_free(props);

	EQUAL(daos_cont_set_owner(coh, "no-such-user@", NULL, NULL), -DER_NONEXIST);
	OK(daos_cont_set_owner_no_check(coh, "alice@", "staff@", NULL));
	OK(daos_cont_set_owner(coh, "root@", NULL, NULL));
	HOLDS(is_owned_by("root@", "staff@"));
	EQUAL(dfs_cont_set_owner(coh, "no-such-user@", -1, NULL, -1), EINVAL);
	OK(dfs_cont_set_owner(coh, "bob@", 1234, "root@", -1));
	OK(dfs_stat(dfs, NULL, NULL, &st));
	HOLDS(is_owned_by("bob@", "root@") && st.st_uid == 1234 && st.st_gid == 0);

	OK(daos_acl_from_strs((const char *[]){"A:G:GROUP@:rt"}, 1, &acl));
	OK(daos_cont_update_acl(coh, acl, NULL));
	OK(daos_cont_get_acl(coh, &props, NULL));
	OK(daos_cont_get_perms(props, 0, &(gid_t){0}, 1, &perms));
	EQUAL(perms, DAOS_ACL_PERM_READ | DAOS_ACL_PERM_GET_PROP);
	OK(daos_cont_get_perms(props, 0, NULL, 0, &perms));
	EQUAL(perms, 0);
	daos_acl_free(acl);
	daos_prop_free(props);
}
