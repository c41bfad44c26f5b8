/* Single entries and streams, by way of the bridge's functions for whole lists. */
#include "call.h"

#define VERBOSE_BYTES_MAX 1024

static void
free_strings(char **texts, size_t count)
{
	for (size_t i = 0; i < count; i++)
		free(texts[i]);
	free(texts);
}

bool
daos_ace_is_valid(struct daos_ace *ace)
{
	struct daos_acl *acl      = daos_acl_create(&ace, 1);
	bool             is_valid = daos_acl_validate(acl) == 0;

	free(acl);
	return is_valid;
}

int
daos_ace_from_str(const char *str, struct daos_ace **ace)
{
	struct daos_acl *acl = NULL;
	int              rc  = ace ? daos_acl_from_strs(&str, 1, &acl) : -DER_INVAL;

	if (rc == 0)
		rc = daos_deliver_copy(ace, acl->dal_ace, acl->dal_len);
	free(acl);
	return rc;
}

int
daos_ace_to_str(struct daos_ace *ace, char *buf, size_t buf_len)
{
	struct daos_acl *acl   = daos_acl_create(&ace, 1);
	char           **texts = NULL;
	size_t           count = 0;
	int              rc    = buf && buf_len > 0 ? daos_acl_to_strs(acl, &texts, &count) : -DER_INVAL;

	if (rc == 0 && (size_t)snprintf(buf, buf_len, "%s", texts[0]) >= buf_len)
		rc = -DER_TRUNC;
	free_strings(texts, count);
	free(acl);
	return rc;
}

int
daos_acl_to_stream(FILE *stream, struct daos_acl *acl, bool verbose)
{
	char **texts = NULL;
	size_t count = 0;
	int    rc    = stream == NULL ? -DER_INVAL : acl ? daos_acl_to_strs(acl, &texts, &count) : 0;

	if (rc == 0 && fputs(count > 0 ? "# Entries:\n" : "# Entries:\n#   None\n", stream) < 0)
		rc = -DER_IO;
	for (size_t i = 0; rc == 0 && i < count; i++) {
		char words[VERBOSE_BYTES_MAX];

		if (verbose && (rc = daos_ace_str_get_verbose(texts[i], words, sizeof(words))) == 0 && fprintf(stream, "# %s\n", words) < 0)
			rc = -DER_IO;
		if (rc == 0 && fprintf(stream, "%s\n", texts[i]) < 0)
			rc = -DER_IO;
	}
	free_strings(texts, count);
	return rc;
}

void
daos_ace_dump(struct daos_ace *ace, uint32_t tabs)
{
	for (uint32_t i = 0; i < tabs; i++)
		putchar('\t');
	if (ace == NULL) {
		puts("ACE: NULL");
		return;
	}
	/* The name of an invalid entry may lack its terminator. */
	if (ace->dae_principal_len > 0)
		printf("ACE of %.*s", (int)ace->dae_principal_len, ace->dae_principal);
	else
		printf("ACE");
	printf(": principal type %u, access types %#x, flags %#x, allow %#" PRIx64 ", audit %#" PRIx64 ", alarm %#" PRIx64 "\n",
	       ace->dae_principal_type, ace->dae_access_types, ace->dae_access_flags, ace->dae_allow_perms, ace->dae_audit_perms,
	       ace->dae_alarm_perms);
}

void
daos_acl_dump(struct daos_acl *acl)
{
	if (acl == NULL) {
		puts("ACL: NULL");
		return;
	}
	printf("ACL: version %u, %u bytes of entries\n", acl->dal_ver, acl->dal_len);
	for (struct daos_ace *ace = daos_acl_get_next_ace(acl, NULL); ace != NULL; ace = daos_acl_get_next_ace(acl, ace))
		daos_ace_dump(ace, 1);
}
