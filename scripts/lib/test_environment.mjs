/**
 * Every Node.js process reads the certificates of NODE_EXTRA_CA_CERTS when it starts, which takes longer than all the rest of that. Of the tests
 * only that of an upgrade needs them, for the npm registry.
 */
export function withoutExtraCertificates(env) {
  return env.DAOS_UPGRADE ? env : { ...env, NODE_EXTRA_CA_CERTS: undefined };
}
