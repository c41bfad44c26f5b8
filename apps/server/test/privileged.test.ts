import { execFileSync } from 'node:child_process';
import {
  chmodSync,
  chownSync,
  linkSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  readdirSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { drpcCall, type DrpcServer } from '@daos/drpc';

import { askHelper } from '../src/privileged/client.js';
import { startHelper } from '../src/privileged/helper.js';
import { HELPER_METHOD, HELPER_MODULE } from '../src/privileged/requests.js';
import { checkOnlyRootCanRedirect } from '../src/privileged/trusted_path.js';

const USER = 54_321;
const UNIT = new URL('../../../../packaging/server/usr/lib/systemd/system/daos_server_helper.service', import.meta.url);

(process.getuid?.() === 0 ? describe : describe.skip)('daos_server_helper', () => {
  let dir: string;
  let helper: DrpcServer | undefined;
  let log: string;
  const at = (name: string) => join(dir, name);

  beforeEach(() => {
    dir = mkdtempSync(join(tmpdir(), 'daos-helper-'));
    mkdirSync(at('users'));
    chownSync(at('users'), USER, USER);
    configure();
  });
  afterEach(async () => {
    await helper?.close();
    rmSync(dir, { recursive: true });
  });

  function configure(top: object = {}, mount = at('ram')): void {
    const storage = [
      { class: 'ram', scm_mount: mount },
      { class: 'kdev', bdev_list: [at('users/disk')] },
    ];
    writeFileSync(at('server.yml'), JSON.stringify({ ...top, engines: [{ storage }] }), { mode: 0o644 });
  }

  /** It serves root, which is what this test can connect as, unless it is told otherwise. */
  function start(uid = 0): void {
    log = '';
    helper = startHelper({ configPath: at('server.yml'), socketPath: at('sock'), uid, print: (line) => void (log += line) });
  }

  it('serves only its user, and logs the others', async () => {
    start(USER);
    await expect(askHelper({ op: 'mount', mount: at('ram') }, at('sock'))).rejects.toThrow(`serves only user ${USER}`);
    expect(log).toContain(`process ${process.pid} of user 0: failed`);
  });

  it('refuses what the file does not list, or lists for another purpose', async () => {
    start();
    for (const request of [
      { op: 'format', mount: at('other') },
      { op: 'format', mount: `${at('ram')}/../other` },
      { op: 'mount', mount: at('users/disk') },
      { op: 'hand_over', device: at('ram') },
      { op: 'bind', device: at('other') },
      { op: 'smart_log', device: at('other') },
    ] as const) {
      await expect(askHelper(request, at('sock'))).rejects.toThrow(/DER_NO_PERM.*does not list/);
      expect(log).toContain(`${JSON.stringify(request)}: failed`);
    }
  });

  it('takes no request but its own, and goes on', async () => {
    start();
    for (const text of ['', 'null', '{"op":"run"}', '{"op":"mount"}', `{"op":"mount","mount":"${at('ram')}","options":"suid"}`]) {
      const reply = await drpcCall(at('sock'), HELPER_MODULE, HELPER_METHOD, Buffer.from(text));
      expect(JSON.parse(Buffer.from(reply).toString())).toMatchObject({ der: 'PROTO' });
    }
    expect(await askHelper({ op: 'mount', mount: at('ram') }, at('sock'))).toHaveLength(0);
  });

  it('follows changes of the file, but only while root alone can make them', async () => {
    start();
    configure({}, at('users/ram'));
    await expect(askHelper({ op: 'format', mount: at('users/ram') }, at('sock'))).rejects.toThrow(`can change ${at('users')}`);
    for (const op of ['hand_over', 'smart_log'] as const) {
      await expect(askHelper({ op, device: at('users/disk') }, at('sock'))).rejects.toThrow(`can change ${at('users')}`);
    }
    chmodSync(at('server.yml'), 0o664);
    await expect(askHelper({ op: 'mount', mount: at('users/ram') }, at('sock'))).rejects.toThrow(/chmod go-w/);
    chmodSync(at('server.yml'), 0o644);
    chownSync(at('server.yml'), USER, 0);
    expect(start).toThrow(/chown root/);
  });

  it.each([symlinkSync, linkSync])("does not log through a link in the user's directory (%#)", (link) => {
    writeFileSync(at('precious'), 'kept');
    link(at('precious'), at('users/log'));
    configure({ helper_log_file: at('users/log') });
    expect(start).toThrow('cannot use helper_log_file');
    expect(readFileSync(at('precious'), 'utf8')).toBe('kept');
  });

  it("serves without helper_log_file if a group can write a directory above it, as Ubuntu's /var/log", () => {
    mkdirSync(at('log/daos'), { recursive: true });
    chmodSync(at('log'), 0o775);
    configure({ helper_log_file: at('log/daos/helper.log') });
    start();
    expect(log).toMatch(/helper_log_file has no effect.*is not trusted[^]*serving user/);
    expect(readdirSync(at('log/daos'))).toEqual([]);
  });

  it('keeps the polls of SMART logs out of helper_log_file, which nothing rotates', async () => {
    configure({ helper_log_file: at('users/log') });
    start();
    for (const op of ['smart_log', 'bind'] as const) await askHelper({ op, device: at('other') }, at('sock')).catch(() => undefined);
    const file = readFileSync(at('users/log'), 'utf8');
    expect([log.includes('smart_log'), file.includes('smart_log'), file.includes('bind')]).toEqual([true, false, true]);
  });

  it('counts as started for its unit when it listens at DAOS_HELPER_SOCKET', () => {
    start();
    const script = /^ExecStartPost=\/bin\/sh -c '(.*)'$/m.exec(readFileSync(UNIT, 'utf8'))![1]!.replaceAll('$$', () => '$');
    const env = { DAOS_HELPER_SOCKET: at('sock'), MAINPID: String(process.pid) };
    expect(String(execFileSync('/bin/sh', ['-c', `sleep() { echo waits; exit; }; ${script}`], { env }))).toBe('');
  });

  it('trusts a path only if root has every directory on its way', () => {
    mkdirSync(at('sticky/roots'), { recursive: true });
    mkdirSync(at('sticky/theirs'));
    chmodSync(at('sticky'), 0o1777);
    chownSync(at('sticky/theirs'), USER, USER);
    symlinkSync('sticky/roots', at('good'));
    symlinkSync(at('users/x'), at('bad'));
    symlinkSync('loop', at('loop'));
    for (const path of ['users', 'new/deeper', 'good/new', 'good/../roots']) expect(() => checkOnlyRootCanRedirect(at(path))).not.toThrow();
    for (const path of ['users/x', 'bad', 'sticky/new', 'sticky/theirs'])
      expect(() => checkOnlyRootCanRedirect(at(path))).toThrow('is not trusted');
    expect(() => checkOnlyRootCanRedirect(at('loop'))).toThrow('loop of symbolic links');
  });

  it('is named, with the command that starts it, when it does not run', async () => {
    await expect(askHelper({ op: 'mount', mount: '/mnt/daos' }, at('sock'))).rejects.toThrow(
      /\/mnt\/daos needs .*systemctl start daos_server_helper/,
    );
  });
});
