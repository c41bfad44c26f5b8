import { spawnSync } from 'node:child_process';

it('optimizeSooner sets a flag that V8 knows on Node.js 20, and none on other versions', () => {
  // The tag is a hash of V8's flags. V8 reports an unknown flag on standard error.
  const program = `
    import { cachedDataVersionTag } from 'node:v8';
    import { optimizeSooner } from ${JSON.stringify(new URL('../src/optimize_sooner.js', import.meta.url).href)};
    const before = cachedDataVersionTag();
    optimizeSooner();
    process.stdout.write(cachedDataVersionTag() === before ? 'unchanged' : 'changed');`;
  const { stdout, stderr } = spawnSync(process.execPath, ['--input-type=module', '--eval', program], { encoding: 'utf8' });
  expect({ stdout, stderr }).toEqual({ stdout: process.versions.node.startsWith('20.') ? 'changed' : 'unchanged', stderr: '' });
});
