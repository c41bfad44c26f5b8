import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdir, open, readFile, stat, symlink, truncate, writeFile } from 'node:fs/promises';
import { join } from 'node:path';

import { daosInit } from '@daos/client';
import { dfsContCreate, dfsMount } from '@daos/dfs';
import { sameContent } from '@daos/native/testing';

import { TempSystem, WORKSPACE } from '../../src/index.js';

interface Typed {
  readonly code: number | null;
  readonly out: string;
  readonly err: string;
}

describe('files by command, as a user types them', () => {
  let temp: TempSystem;
  let home: string;

  /** Runs a line in a shell, in the user's folder. */
  function type(line: string): Promise<Typed> {
    const script = `set -o pipefail; daos() { "${process.execPath}" "${join(WORKSPACE, 'apps/daos/bin/daos.mjs')}" "$@"; }\n${line}`;
    return new Promise((resolve, reject) => {
      const shell = spawn('bash', ['--norc', '-c', script], {
        cwd: home,
        env: { ...process.env, NODE_OPTIONS: '', TZ: 'UTC', DAOS_AGENT_DRPC_DIR: temp.system.agentDir },
        stdio: ['ignore', 'pipe', 'pipe'],
      });
      const text = { out: '', err: '' };
      shell.stdout.setEncoding('utf8').on('data', (part: string) => (text.out += part));
      shell.stderr.setEncoding('utf8').on('data', (part: string) => (text.err += part));
      shell.once('error', reject).once('close', (code) => resolve({ code, ...text }));
    });
  }

  /** Output of a line that must succeed and complain of nothing. */
  async function typed(line: string): Promise<string> {
    const { out, ...rest } = await type(line);
    expect({ line, ...rest }).toEqual({ line, code: 0, err: '' });
    return out;
  }

  async function refusal(line: string): Promise<string> {
    const { code, err } = await type(line);
    expect({ line, code }).toEqual({ line, code: 1 });
    expect(err).not.toMatch(/\n\s+at /);
    return err;
  }

  beforeAll(async () => {
    temp = await TempSystem.shared();
    home = join(temp.work, 'user');
    await mkdir(join(home, 'photos', '2026', 'empty'), { recursive: true });
    await writeFile(join(home, 'photos', 'notes.txt'), 'it works\n');
    await writeFile(join(home, 'photos', '.hidden'), 'x');
    await writeFile(join(home, 'photos', '2026', 'big one.raw'), randomBytes(9_000_001));
    await symlink('notes.txt', join(home, 'photos', 'link'));
  });
  afterAll(async () => {
    await temp.remove();
  });

  it('puts, looks at, moves, gets back and removes', async () => {
    expect(await typed('daos fs put -r photos daos://tank/home')).toMatch(
      /^Successfully copied to DAOS: daos:\/\/tank\/home\/photos\n.*: +3\n.*: +3\n.*: +1\n$/,
    );
    expect(await typed('daos fs ls daos://tank/home/photos')).toBe('2026\nlink\nnotes.txt\n');
    const long = await typed('daos fs ls -la daos://tank/home/photos');
    expect(long.split('\n').map((line) => line.replace(/^(\S+) 1 \S+ +\S+ +(\d+) \d{4}-\d\d-\d\d \d\d:\d\d /, '$1 $2 '))).toEqual([
      '-rw-r--r-- 1 .hidden',
      'drwxr-xr-x 104 2026',
      'lrwxrwxrwx 9 link -> notes.txt',
      '-rw-r--r-- 9 notes.txt',
      '',
    ]);
    expect(await typed('daos fs cat daos://tank/home/photos/notes.txt daos://tank/home/photos/link')).toBe('it works\nit works\n');
    await typed('daos fs mkdir -p daos://tank/home/archive/old && daos fs mv daos://tank/home/photos daos://tank/home/archive/old');
    expect(await typed('daos fs du -b daos://tank/home')).toBe(
      [
        ['9000001', '/archive/old/photos/2026'],
        ['9000020', '/archive/old/photos'],
        ['9000020', '/archive/old'],
        ['9000020', '/archive'],
        ['9000020', ''],
      ]
        .map(([size, path]) => `${size}\tdaos://tank/home${path}\n`)
        .join('')
        .replace('9000001\t', '0\tdaos://tank/home/archive/old/photos/2026/empty\n9000001\t'),
    );
    expect(await typed('daos fs tree -a daos://tank/home/archive/old')).toBe(
      `daos://tank/home/archive/old
└── photos
    ├── .hidden
    ├── 2026
    │   ├── big one.raw
    │   └── empty
    ├── link -> notes.txt
    └── notes.txt

3 directories, 4 files
`,
    );
    await typed('daos fs get daos://tank/home/archive/old/photos back && diff -r --no-dereference photos back');
    await typed('daos fs rm -r daos://tank/home/archive');
    expect(await typed('daos fs ls -a daos://tank/home')).toBe('');
    expect(await typed('daos fs check tank home')).toMatch(/Number of leaked OIDs in namespace = 0\n$/);
  }, 300_000);

  it('takes standard input and gives standard output', async () => {
    await typed('tar c photos | daos fs put - daos://tank/home/photos.tar');
    await typed('mkdir out && daos fs get daos://tank/home/photos.tar - | tar x -C out && diff -r --no-dereference photos out/photos');
    expect(await typed('daos fs cat daos://tank/home/photos.tar | head -c 6')).toBe('photos');
    await typed('head -c 9M /dev/urandom | tee long | daos fs put - daos://tank/home/long');
    await typed('daos fs cat daos://tank/home/long | { head -c 1; daos fs rm daos://tank/home/long > /dev/null; cat; } > whole');
    expect(sameContent(join(home, 'long'), join(home, 'whole'))).toBe(true);
  });

  it('keeps holes, times and owners on the way in and out', async () => {
    await writeFile(join(home, 'sparse'), 'begin');
    await truncate(join(home, 'sparse'), 2 ** 30);
    await typed("touch -d '2001-02-03 04:05:06.123456789' sparse && daos fs copy --preserve -s sparse -d daos://tank/home/sparse");
    expect(await typed('daos fs ls -l daos://tank/home/sparse')).toMatch(/ 1073741824 2001-02-03 04:05 /);
    await typed('daos fs get -p daos://tank/home/sparse sparse2');
    expect(sameContent(join(home, 'sparse'), join(home, 'sparse2'))).toBe(true);
    const back = await stat(join(home, 'sparse2'), { bigint: true });
    expect(back.mtimeNs).toBe(981_173_106_123_456_789n);
    expect(back.blocks).toBeLessThan(1000n);
  }, 180_000);

  it('passes over the holes of a file in a container: a TiB of them takes no time', async () => {
    const file = await open(join(home, 'vast'), 'w');
    for (const at of [0, 2 ** 39 + 12_345, 2 ** 39 + 5 * 2 ** 20]) await file.write('data', at);
    await file.truncate(2 ** 40);
    await file.close();
    await typed('daos fs put vast daos://tank/home && daos fs get daos://tank/home/vast vast2');
    expect(sameContent(join(home, 'vast'), join(home, 'vast2'))).toBe(true);
  }, 180_000);

  it('copies what can be copied, names the rest, and fails at the end', async () => {
    await typed('mkdir some && echo 1 > some/one && echo 2 > some/two && daos fs put some daos://tank/home');
    await typed('daos fs rm daos://tank/home/some/one && daos fs mkdir daos://tank/home/some/one');
    await writeFile(join(home, 'some', 'two'), 'new');
    const { code, out, err } = await type('daos fs copy --src some --dst daos://tank/home');
    expect({ code, out }).toEqual({ code: 1, out: expect.stringMatching(/but not all\n.*: +1\n.*: +1\n.*: +0\n$/) });
    expect(err).toMatch(/^ERROR: .*'\/some\/one'.*: a directory of this name exists\n/);
    expect(await typed('daos fs cat daos://tank/home/some/two')).toBe('new');
    expect(await readFile(join(home, 'some', 'one'), 'utf8')).toBe('1\n');
  });

  it('gives folders a chunk size and a class for what they get', async () => {
    await typed('daos fs mkdir daos://tank/home/wide && daos fs set-attr daos://tank/home/wide -z 64KiB -o S1');
    await typed('daos fs put photos/notes.txt daos://tank/home/wide');
    expect(await typed('daos fs get-attr daos://tank/home/wide/notes.txt')).toMatch(/Class = S1\nObject Chunk Size = 65536\n/);
    await typed('daos fs reset-oclass daos://tank/home/wide');
    const [usual = ''] = /File Creation Object Class = .*/.exec(await typed('daos fs get-attr daos://tank/home')) ?? [];
    expect(await typed('daos fs get-attr daos://tank/home/wide')).toContain(`${usual}\nFile Creation Chunk Size = 65536\n`);
    await typed('daos fs reset-attr tank home --dfs-path=/wide');
    expect(await typed('daos fs get-attr daos://tank/home/wide')).toMatch(/File Creation Chunk Size = 1048576\n/);
    expect(await refusal('daos fs set-attr daos://tank/home/wide/notes.txt -z 64KiB')).toMatch(/errno 95 \(Operation not supported\)/);
  });

  it('finds what has lost its name, and gives it another', async () => {
    await typed('daos fs mkdir daos://tank/home/gone && daos fs put photos photos/notes.txt daos://tank/home/gone');
    await using daos = await daosInit({ agentDir: temp.system.agentDir });
    const pool = await daos.poolConnect('tank');
    const container = await pool.contOpen('home', { mode: 'rw' });
    const files = await dfsMount(container);
    const folder = await files.directory('/gone');
    for (const name of ['photos', 'notes.txt']) await folder.object.punchDkey(undefined, name);
    await files.umount();
    await container.close();
    // two folders and four files: neither the empty folder nor the symlink has stored an object
    expect(await typed('daos fs check tank home --flags print')).toMatch(/leaked OIDs in namespace = 6\n$/);
    expect(await refusal('daos fs check tank home --flags relink,remove')).toMatch(/errno 22/);
    expect(await typed('daos fs check tank home --flags relink --dir-name=found')).toMatch(/linked 2 in \/lost\+found\/found\n/);
    expect(await typed('daos fs check tank home')).toMatch(/leaked OIDs in namespace = 0\n$/);
    await typed(
      'daos fs get daos://tank/home/lost+found/found found && diff -r photos found/*/ && diff $(find found -maxdepth 1 -type f) photos/notes.txt',
    );
  });

  it('copies into a container that is missing: it is made like the source, and extended attributes are kept', async () => {
    await using daos = await daosInit({ agentDir: temp.system.agentDir });
    const pool = await daos.poolConnect('tank');
    const props = { cksum: 'crc64', cksum_size: '33000', acl: 'A::OWNER@:rwdtTaAo' };
    await dfsContCreate(pool, { label: 'original', props, attrs: { project: Buffer.from('p1') } });
    await using original = await pool.contOpen('original', { mode: 'rw' });
    const source = await dfsMount(original);
    await source.mkdir('/d');
    await source.writeFile('/d/f', Buffer.from('x'));
    for (const path of ['/d', '/d/f']) await source.setxattr(path, 'user.path', Buffer.from(path));

    expect(await temp.daos(['fs', 'copy', '-s', 'daos://tank/original', '-d', 'daos://tank/copy'])).toMatchObject({
      code: 0,
      stderr: '',
    });
    await using copy = await pool.contOpen('copy');
    const target = await dfsMount(copy);
    for (const path of ['/d', '/d/f']) expect((await target.getxattr(path, 'user.path')).toString()).toBe(path);
    expect(await copy.getProps(['cksum', 'cksum_size'])).toEqual([
      { name: 'cksum', value: 3n },
      { name: 'cksum_size', value: 33_000n },
    ]);
    expect(await copy.getAcl()).toEqual(await original.getAcl());
    expect(await copy.getAttrs(['project'])).toEqual([Buffer.from('p1')]);
  });

  it('says of wrong input what is wrong with it and what to do', async () => {
    expect(await refusal('daos fs ls tank/home')).toContain('as in daos://tank/home');
    expect(await refusal('daos fs ls daos://tank')).toContain('daos container list tank');
    expect(await refusal('daos fs ls daos://tank/hoem')).toMatch(/no container "hoem" in pool tank .*daos container list tank/);
    expect(await refusal('daos fs cat daos://tank/home/none')).toBe('ERROR: daos: daos://tank/home/none: no such file or directory\n');
    expect(await refusal('daos fs mkdir daos://tank/home/a/b')).toContain('-p creates it');
    expect(await refusal('daos fs mkdir daos://tank/home/box && daos fs rm daos://tank/home/box')).toContain('-r removes it');
    expect(await refusal('daos fs rm -rf daos://tank/home')).toContain('daos container destroy tank home');
    expect(await refusal('daos fs put nothing daos://tank/home')).toMatch(/^ERROR: daos: nothing: no such file or directory\n$/);
    expect(await refusal('echo x | daos fs put - daos://tank/neu/x')).toContain('no container "neu"');
    expect(await refusal('daos fs lss daos://tank/home')).toContain("did you mean `ls'?");
  }, 180_000);
});
