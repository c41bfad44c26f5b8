/* The version of the DAOS API that this library implements. */
#include <stdint.h>

/* @declarations */

/* A version in one word, from `major` in the highest byte to `protocol` in the lowest. */
typedef union {
	uint32_t raw;
	struct {
		uint8_t protocol, patch, minor, major;
	};
} daos_version_t;

static inline void
daos_version_pack(daos_version_t *version)
{
	version->raw = DAOS_VERSION_MAJOR << 24 | DAOS_VERSION_MINOR << 16 | DAOS_VERSION_FIX << 8 | DAOS_VERSION_PROTOCAL;
}

static inline uint8_t
daos_version_get_protocol(const daos_version_t *version)
{
	return version->protocol;
}
