import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';

import { WORKSPACE } from '../../src/commands.js';

/** The growth that V8 is told to allow, in percent, at the start and with so many MiB of buffers. */
function growthWith(mib: number) {
  const program = `
    import v8 from 'node:v8';
    import { syncBuiltinESMExports } from 'node:module';
    import { setTimeout } from 'node:timers/promises';
    const [set, told] = [v8.setFlagsFromString, []];
    v8.setFlagsFromString = (flag) => (told.push(...(/growing-percent=(.*)/.exec(flag)?.slice(1) ?? [])), set(flag));
    syncBuiltinESMExports();
    const { keepHeapSmall } = await import(${JSON.stringify(pathToFileURL(join(WORKSPACE, 'apps/s3/dist/src/heap.js')).href)});
    keepHeapSmall();
    globalThis.kept = Buffer.alloc(${mib} << 20);
    for (let i = 0; i < 3; i++) (gc(), await setTimeout(1));
    process.stdout.write(told.join());`;
  const { stdout, stderr } = spawnSync(process.execPath, ['--expose-gc', '--input-type=module', '--eval', program], { encoding: 'utf8' });
  return { stdout, stderr };
}

// V8 reports an unknown flag on standard error.
it("lets a gateway's heap double only while it is small, with flags that V8 knows", () => {
  expect([growthWith(1), growthWith(128)]).toEqual([
    { stdout: '100', stderr: '' },
    { stdout: '100,20', stderr: '' },
  ]);
});
