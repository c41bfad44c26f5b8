import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';

import type { Credentials } from '@daos/s3/testing';

import { WORKSPACE } from '../../src/commands.js';
import { LocalService } from '../../src/local/local_service.js';
import { itWith } from '../../src/mounts.js';
import { releaseBelow } from '../../src/thrash/system/host.js';

const dir = mkdtempSync(join(tmpdir(), 'daos-move-'));
const [old, moved] = [new LocalService(join(dir, 'daos')), new LocalService(join(dir, 'daos-new'))];
const CLIENTS = ['--allow-anonymous', `--mount=${dir}/mount`];
const SETTINGS = {
  policy: JSON.stringify({
    Statement: [{ Effect: 'Allow', Principal: '*', Action: 's3:GetObject', Resource: 'arn:aws:s3:::assets/public/*' }],
  }),
  lifecycle:
    '<LifecycleConfiguration><Rule><ID>old</ID><Status>Enabled</Status><Filter><Prefix>tmp/</Prefix></Filter><Expiration><Days>2</Days></Expiration></Rule></LifecycleConfiguration>',
  cors: '<CORSConfiguration><CORSRule><AllowedOrigin>*</AllowedOrigin><AllowedMethod>GET</AllowedMethod></CORSRule></CORSConfiguration>',
};
const HISTORY = `
  cd mount
  mkdir -p kept gone/below
  for file in kept/same kept/patched kept/cut kept/linked gone/below/file; do head -c 2500000 /dev/urandom > $file; done
  ln -s kept/same symlink
  daos container create-snap tank home --snap monday
  echo patch | dd of=kept/patched bs=1 seek=1500000 conv=notrunc status=none
  truncate -s 1000 kept/cut; ln kept/linked link; rm -r gone; echo brief > brief; chown 12:34 brief
  daos container create-snap tank home --snap tuesday
  daos container hold-snap tank home --snap tuesday --hold audit
  mv kept renamed; echo more >> link; rm brief renamed/linked; : > renamed/cut; mkdir new; echo new > new/file
  daos container set-prop tank home quota:100MiB
  daos container set-prop tank assets snap_schedule:weekly=2
  daos container create tank theirs --type POSIX
  daos container update-acl tank theirs --entry "A::$(id -un)@:rwdtTaAo"
  daos container set-owner tank theirs --user nobody@
  dmg -o $DAOS_LOCAL_DIR/daos_control.yml pool update-acl tank --entry A::nobody@:r`;
const INVENTORY = `
  cd mount
  find . .snapshots/* -type f -printf '%p %m %U:%G %n %s %T@ ' -exec md5sum {} ';' -o -printf '%p %y %m %l\\n' | sort
  for label in home assets theirs; do daos container get-prop tank $label quota,snap_schedule,owner; done
  daos filesystem cat --snap first daos://tank/assets/public/page
  daos s3 list-keys tank
  dmg -o $DAOS_LOCAL_DIR/daos_control.yml pool get-acl tank`;

afterAll(async () => {
  await Promise.all([old.kill(), moved.kill()]);
  releaseBelow(dir);
  rmSync(dir, { recursive: true });
});

async function shell(script: string, system?: LocalService): Promise<string> {
  const words = ['-ec', system ? `. ${system.dir}/env; ${script}` : script];
  return (await promisify(execFile)('sh', words, { cwd: dir, env: { ...process.env, NODE_OPTIONS: '' } })).stdout;
}

function blocksOfPage(): string[] {
  const sections = readFileSync(join(WORKSPACE, 'docs/operations/moving-to-disks.md'), 'utf8').split(/^## /m);
  const section = sections.find((text) => text.startsWith('Move an existing system'))!;
  const local = section
    .replace(/\/var\/lib|\/mnt/g, dir)
    .replace('100GB', '300MB')
    .replace('9000', '0');
  return [...local.matchAll(/^```sh\n([^]*?)\n```/gm)].map(([, block = '']) => block);
}

function start(line: string, ...more: string[]): Promise<void> {
  const [, path, args = ''] = /^daos_local start --dir (\S+)(.*)$/.exec(line)!;
  return [old, moved].find((system) => system.dir === path)!.start([...args.split(' ').filter(Boolean), ...more]);
}

async function stateOf(system: LocalService, key: Credentials): Promise<unknown[]> {
  const s3 = system.s3(key);
  const state: unknown[] = [system.key, await shell(INVENTORY, system)];
  for (const path of ['?list-type=2', '/public/page', '/private', '/private?tagging', ...Object.keys(SETTINGS).map((name) => `?${name}`)]) {
    const { status, body, headers } = await s3.send(`GET /assets${path}`);
    expect([path, status]).toEqual([path, 200]);
    state.push(String(body), headers.etag, headers['content-type']);
  }
  const anonymously = async (name: string): Promise<number> => (await fetch(`${s3.url}/assets/${name}`, { method: 'HEAD' })).status;
  expect([await anonymously('public/page'), await anonymously('private')]).toEqual([200, 403]);
  return state;
}

itWith('jq')(
  "the manual's move onto disks keeps files, snapshots, keys and settings, which then survive a disk",
  async () => {
    await shell('mkdir mount a b c');
    await old.start(['--size=300MB', '--s3=0', '--bucket=assets', ...CLIENTS]);
    const [id = '', secret = ''] = (await shell('daos s3 create-key tank', old)).match(/(?<==)\w+/g) ?? [];
    const put = async (path: string, body: string, headers = {}): Promise<void> =>
      expect(await old.s3().outcome(`PUT /assets${path}`, { body, headers })).toMatch(/^20/);
    await put('/public/page', 'first');
    await put('/private', 'secret', { 'x-amz-tagging': 'a=b', 'content-type': 'text/x-secret' });
    await shell('daos container create-snap tank assets --snap first', old);
    await put('/public/page', 'second');
    for (const [name, body] of Object.entries(SETTINGS)) await put(`?${name}`, body);
    await shell(HISTORY, old);
    const before = await stateOf(old, { id, secret });
    await old.stop();

    const [starts = '', script = '', usualStart = ''] = blocksOfPage();
    for (const line of starts.split('\n')) await start(line);
    expect(await shell(`exec 2>&1\n${script}`)).toContain('holds of snapshot tuesday not copied: audit');
    await shell('rm -r daos a; mkdir a');
    await start(usualStart, ...CLIENTS);
    expect(await stateOf(moved, { id, secret })).toEqual(before);
  },
  600_000,
);
