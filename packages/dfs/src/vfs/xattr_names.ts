import { LINK_XATTR } from '../links/container_link.js';

export const ACCESS_ACL = 'system.posix_acl_access';
export const DEFAULT_ACL = 'system.posix_acl_default';

/** Read with every entry, because lookups, permission checks and creates need them. */
export const EAGER_XATTRS: readonly string[] = [LINK_XATTR, ACCESS_ACL, DEFAULT_ACL];
