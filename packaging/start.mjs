// @ts-check
// Starts the bundle beside this file. An unsupported Node.js would fail inside it with a syntax error or a missing export.
const [major = 0, minor = 0] = process.versions.node.split('.').map(Number);
if (major < 20 || (major === 20 && minor < 17)) {
  process.stderr.write(`Node.js ${process.versions.node} is too old: install 20.17 or later, or the package daos-node\n`);
  process.exit(1);
}
void import(new URL('index.js', import.meta.url).href);
