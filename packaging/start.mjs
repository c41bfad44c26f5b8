// @ts-check
// Starts the bundle beside this file. An unsupported Node.js would fail inside it with a syntax error or a missing export.
const [major = 0, minor = 0] = process.versions.node.split('.').map(Number);
if (major < 20 || (major === 20 && minor < 17)) {
  process.stderr.write(`Node.js ${process.versions.node} is too old: install 20.17 or later, or the package daos-node\n`);
  process.exit(1);
}
// As scripts/lib/no_debugger.mjs, which a package lacks: SIGUSR1 must not open a debugger port.
if (!/--inspect/.test(`${process.execArgv.join(' ')} ${process.env['NODE_OPTIONS'] ?? ''}`)) process.on('SIGUSR1', () => undefined);
void import(new URL('index.js', import.meta.url).href);
