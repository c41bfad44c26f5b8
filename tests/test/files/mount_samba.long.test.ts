import { execFile, spawn } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { readFile, readdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';

import { findFreePorts, pollUntil } from '@daos/gurt';

import { WORKSPACE } from '../../src/index.js';
import { ended, itWith, mountObstacle } from '../../src/mounts.js';
import { isRoot, withTwoMounts } from './two_mounts.js';

const run = promisify(execFile);
const SHARE = /```ini\n(.*?)```/s.exec(readFileSync(join(WORKSPACE, 'docs/getting-started/mount.md'), 'utf8'))![1]!;
const missing = mountObstacle() ?? (isRoot ? undefined : 'Samba needs root');
if (missing) it.skip(`a Samba share: not here, ${missing}`, () => undefined);

(missing ? describe.skip : describe)('the Samba share of the manual', () => {
  const { temp } = withTwoMounts({ second: [] });

  itWith(
    'smbd',
    'smbclient',
    'smbpasswd',
  )('stores, lists, renames and removes files, and shows the changes of another mount', async () => {
    const { work } = temp();
    const [dir, port] = [join(work, 'samba'), await findFreePorts(1)];
    const config = join(dir, 'smb.conf');
    mkdirSync(dir);
    const places = ['private dir', 'lock directory', 'state directory', 'cache directory', 'pid directory', 'ncalrpc dir'];
    const settings = [
      `smb ports = ${port}`,
      'interfaces = 127.0.0.1',
      'bind interfaces only = yes',
      'disable netbios = yes',
      `log file = ${dir}/log`,
    ];
    const global = ['[global]', ...settings, ...places.map((name) => `${name} = ${dir}`)].join('\n');
    writeFileSync(config, `${global}\n${SHARE.replace('/mnt/home', join(work, 'first'))}`);
    const adding = run('smbpasswd', ['-c', config, '-s', '-a', 'root']);
    adding.child.stdin?.end('secret\nsecret\n');
    await adding;
    const server = spawn('smbd', ['--foreground', '--no-process-group', '--configfile', config], {
      stdio: ['ignore', 'ignore', 'inherit'],
      detached: true,
    });
    const smb = async (commands: string): Promise<string> =>
      (await run('smbclient', ['//127.0.0.1/home', '-s', config, '-p', String(port), '-U', 'root%secret', '-c', commands], { cwd: dir }))
        .stdout;
    try {
      await pollUntil(() => smb('ls').then(Boolean, () => false), { everyMs: 200, timeoutMs: 30_000 });
      const content = Buffer.alloc(3 << 20, 'table');
      writeFileSync(join(dir, 'local'), content);
      writeFileSync(join(dir, 'note'), 'stream');
      await smb('mkdir data; put local data/draft; put note data/draft:origin; rename data/draft data/table');
      expect((await readFile(join(work, 'second/data/table'))).equals(content)).toBe(true);
      await writeFile(join(work, 'second/data/reply'), 'from another host');
      expect(await smb('ls data/*; get data/reply got; get data/table:origin origin; rm data/table')).toMatch(/table +A +3145728/);
      expect(['got', 'origin'].map((name) => readFileSync(join(dir, name), 'utf8'))).toEqual(['from another host', 'stream']);
      expect(await readdir(join(work, 'second/data'))).toEqual(['reply']);
    } finally {
      server.kill();
      await ended(server);
    }
  });
});
