import { execFile, type ChildProcess } from 'node:child_process';
import { promisify } from 'node:util';

import { seededRandom } from '@daos/gurt';
import { seedsOf } from '@daos/gurt/testing';

import { itWith } from '../../src/mounts.js';
import type { RawOptions, TestGateway } from '../../src/s3.js';
import { Bucket, gateway, local, temp, useGateways } from './fixture.js';
import { startMinio } from './minio_server.js';
import { historyOf, versioned } from './versions.js';

const REQUESTS = 250;
const KEYS = ['a', 'b-1', 'b-2', 'd/k', 'd/e/k'];

/** A server, whose version IDs are replaced by the order in which they have appeared. */
class Subject {
  readonly ids = ['null'];

  constructor(
    readonly server: TestGateway,
    readonly name: string,
  ) {}

  get bucket() {
    return versioned(this.name, this.server);
  }

  numberOf(id: unknown): number | undefined {
    if (typeof id !== 'string') return undefined;
    return this.ids.includes(id) ? this.ids.indexOf(id) : this.ids.push(id) - 1;
  }

  async send(line: string, options?: RawOptions) {
    const { status, code, headers, body } = await this.server.send(line.replace(' ', ` /${this.name}/`), options);
    // MinIO names the null version, and calls it a marker, in fewer responses.
    const id = (status < 300 && this.numberOf(headers['x-amz-version-id'])) || undefined;
    const content = line.startsWith('GET') && status === 200 ? String(body).replace(/^<\?xml.*?>\s*| xmlns=".*?"/gs, '') : undefined;
    return { status, code, id, content, isMarker: id !== undefined && headers['x-amz-delete-marker'] === 'true' };
  }

  async list(parameters: Record<string, string> = {}) {
    const { versions, prefixes } = await this.bucket.list(parameters);
    return { prefixes, versions: versions.map((one) => ({ ...one, id: this.numberOf(one.id)! })) };
  }
}

describe('with versioning', () => {
  const children: ChildProcess[] = [];
  afterEach(() => children.splice(0).forEach((child) => child.kill('SIGKILL')));
  useGateways();

  async function run(line: string): Promise<string> {
    const { id, secret } = local.key;
    const env = {
      ...{ PATH: process.env['PATH'], HOME: temp.work, MC_UPDATE: 'off', MC_HOST_s: gateway.url.replace('//', `//${id}:${secret}@`) },
      ...{ AWS_EC2_METADATA_DISABLED: 'true', RCLONE_S3_ENDPOINT: gateway.url, RCLONE_S3_PROVIDER: 'Other' },
      ...{ RCLONE_S3_ACCESS_KEY_ID: id, RCLONE_S3_SECRET_ACCESS_KEY: secret, B: Bucket },
    };
    return (await promisify(execFile)('sh', ['-ec', line], { env })).stdout;
  }

  itWith('minio')(
    'random requests get the responses of MinIO',
    async () => {
      const minio = await startMinio(children);
      for (const seed of seedsOf('versions', 4)) {
        const random = seededRandom(seed);
        const pick = <T>(items: readonly T[]): T => items[random.below(items.length)]!;
        const [theirs, ours] = [new Subject(minio, `seed-${seed}`), new Subject(gateway, `seed-${seed}`)];
        const differences: string[] = [];
        let last = '';
        const both = async <T>(what: string, step: (subject: Subject) => Promise<T>): Promise<T> => {
          const [expected, found] = await Promise.all([step(theirs), step(ours)]);
          const [wanted, got] = [JSON.stringify(expected), JSON.stringify(found)];
          // All later results depend on the state.
          if (what === 'list' && got !== wanted) expect({ after: [...differences, last], found }).toEqual({ after: [], found: expected });
          if (got !== wanted) differences.push(`seed ${seed}, ${what}: ${got} instead of ${wanted}`);
          last = `seed ${seed}, ${what}`;
          return expected;
        };
        await both('create', (one) => one.send('PUT '));
        let status = 'unversioned';
        for (let i = 0; i < REQUESTS; i++) {
          const { versions } = await both('list', (one) => one.list());
          const [key, version] = [pick(KEYS), versions.length > 0 ? pick(versions) : undefined];
          const latest = versions.find((one) => one.key === key);
          const named = (one: Subject) => `${version!.key}?versionId=${one.ids[version!.id]}`;
          const action = pick([
            'put',
            'put',
            'put',
            'get',
            'delete',
            'status',
            'page',
            ...(version ? ['getOld', 'purge', 'purge', 'copy', 'tag'] : []),
          ]);
          const what = `${action} ${key} ${JSON.stringify(version)} (${status})`;
          if (action === 'put') {
            const headers = pick([{}, {}, {}, { 'if-none-match': '*' }]);
            // MinIO takes a delete marker for an object there.
            await both(what, (one) => one.send(`PUT ${key}`, { body: `text ${i}`, headers: latest?.isMarker ? {} : headers }));
          } else if (action === 'get') await both(what, (one) => one.send(`GET ${key}`));
          else if (action === 'getOld') await both(what, (one) => one.send(`GET ${named(one)}`));
          // MinIO cannot remove a null marker: it makes that the latest version.
          else if (action === 'purge' && !(version?.isMarker && version.id === 0)) {
            // While it is suspended, MinIO does not always say that the version was a marker.
            const unknown = status === 'Suspended' && { isMarker: undefined };
            await both(what, async (one) => ({ ...(await one.send(`DELETE ${named(one)}`)), ...unknown }));
          }
          // Unlike S3, MinIO adds no marker where there is no current object, and does not move an older null marker to the top.
          else if (action === 'delete' && latest?.isMarker === false) {
            const hasNullMarker = versions.some((one) => one.key === key && one.isMarker && one.id === 0);
            if (status !== 'Suspended' || !hasNullMarker) await both(what, (one) => one.send(`DELETE ${key}`));
          } else if (action === 'copy' && version?.isMarker === false) {
            const headersOf = (one: Subject) => ({
              'x-amz-copy-source': `/${one.name}/${named(one)}`,
              'x-amz-metadata-directive': 'REPLACE',
            });
            // MinIO changes the metadata of a version that is copied onto its own key.
            if (key !== version.key) await both(what, (one) => one.send(`PUT ${key}`, { headers: headersOf(one) }));
          } else if (action === 'tag' && version?.isMarker === false) {
            const body = `<Tagging><TagSet><Tag><Key>n</Key><Value>${i}</Value></Tag></TagSet></Tagging>`;
            await both(what, async (one) => [
              await one.send(`PUT ${named(one)}&tagging`, { body }),
              await one.send(`GET ${named(one)}&tagging`),
            ]);
          } else if (action === 'page') {
            const parameters = { 'max-keys': pick(['1', '2', '7']), prefix: pick(['', '', 'b', 'd/']), delimiter: pick(['', '/']) };
            // The pages of MinIO are compared as one, because its markers lose the place of a null version.
            await both(`${what} ${JSON.stringify(parameters)}`, (one) =>
              one.list(one === ours ? parameters : { ...parameters, 'max-keys': '1000' }),
            );
          } else if (action === 'status' && i > 10) {
            const next = status === 'Enabled' && random.below(2) === 0 ? 'Suspended' : 'Enabled';
            await both(what, (one) => one.bucket.setStatus(next));
            status = next;
          }
        }
        expect([differences, ours.ids.length > 20]).toEqual([[], true]);
      }
    },
    600_000,
  );

  itWith('mc')('mc enables it, lists versions, undoes changes, and removes all', async () => {
    await run('mc version enable s/$B; for text in one two three; do printf $text | mc pipe s/$B/d/k; done; mc rm s/$B/d/k');
    expect(await run('mc version info s/$B')).toContain('versioning is enabled');
    expect((await run('mc ls --versions --recursive s/$B')).match(/v\d \w+ \S+/g)).toEqual([
      'v4 DEL d/k',
      'v3 PUT d/k',
      'v2 PUT d/k',
      'v1 PUT d/k',
    ]);
    expect(await run('mc undo s/$B/d/k > /dev/null; mc cat s/$B/d/k')).toBe('three');
    expect(await run('mc undo --last 2 s/$B/d/k > /dev/null; mc cat s/$B/d/k')).toBe('one');
    expect(await run('mc version suspend s/$B; printf null | mc pipe s/$B/d/k; mc version info s/$B')).toContain('versioning is suspended');
    await run('mc rm --recursive --versions --force s/$B');
    expect(await historyOf()).toEqual([]);
  });

  itWith('rclone')('rclone reads old versions, and cleans them up', async () => {
    await run('rclone backend versioning :s3:$B Enabled; for text in one two three; do printf $text | rclone rcat :s3:$B/d/k.txt; done');
    const names = (await run('rclone lsf --s3-versions :s3:$B/d')).trim().split('\n').sort();
    expect(names).toEqual([...Array(2).fill(expect.stringMatching(/^k-v[\d-]+\.txt$/)), 'k.txt']);
    expect(await run(names.map((name) => `rclone cat --s3-versions :s3:$B/d/${name}`).join(';'))).toBe('onetwothree');
    await run('rclone backend cleanup-hidden :s3:$B');
    expect(await historyOf()).toEqual(['d/k.txt=three*']);
    await run('rclone purge :s3:$B');
    expect(await gateway.outcome(`GET /${Bucket}`)).toBe('404 NoSuchBucket');
  });
});
