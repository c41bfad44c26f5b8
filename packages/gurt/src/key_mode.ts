const OWNER_ONLY = 0o400;
const OWNER_AND_GROUP = 0o440;

/**
 * The most permissive mode that a daemon accepts for its private key. A key that root owns can reach another user only through its group,
 * which is how Kubernetes mounts a Secret. PostgreSQL has the same rule.
 */
export function keyModeMax(ownerUid: number, processUid = process.geteuid?.()): number {
  return ownerUid === 0 && processUid !== 0 ? OWNER_AND_GROUP : OWNER_ONLY;
}
