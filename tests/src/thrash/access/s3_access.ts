import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';

import type { Credentials } from '@daos/s3/testing';

import type { LocalService } from '../../local/local_service.js';
import { TestGateway, type RawOptions, type RawResponse } from '../../s3.js';
import { VersionedBucket } from '../../s3_versions.js';
import { DAY_MS } from '../model/expiry.js';
import { EXPIRING_PREFIX } from '../model/files.js';
import type { Versions } from '../model/versions.js';
import { isRunning, type Programs } from '../system/programs.js';
import type { Access, Place, Write } from './access.js';
import { Uploads } from './s3_uploads.js';

export class S3Access implements Access {
  readonly name = 's3';
  readonly modes = ['replace'] as const;
  readonly uploads = new Uploads(async (line, options) => checked(await this.request(line, options)));
  private key: Credentials | undefined;
  private gateway: TestGateway | undefined;

  /** With a `service`, it uses that one's gateway, and its first key. */
  constructor(
    private readonly programs: Programs,
    private readonly versions: Versions,
    private hasShortDays: boolean,
    private readonly service?: LocalService,
  ) {}

  get process(): ChildProcess | undefined {
    return this.gateway?.child;
  }

  async start(): Promise<void> {
    if (this.service) {
      this.key ??= this.service.key;
      return void (await this.send('HEAD /home'));
    }
    if (isRunning(this.process)) return;
    if (!this.key) {
      const [id = '', secret = ''] = String(await this.programs.run('daos s3 create-key tank')).match(/(?<==)\w+/g) ?? [];
      this.key = { id, secret };
    }
    const day = this.hasShortDays ? [`--lifecycle-day=${DAY_MS / 1000}`] : [];
    const [child, ready] = await this.programs.serve(this.name, ['daos_s3', '--pool', 'tank', '--listen', '127.0.0.1:0', ...day]);
    this.gateway = new TestGateway(child, /http:\S+\d/.exec(ready)?.[0] ?? ready, '', this.key);
  }

  async setLifecycleRule(): Promise<void> {
    const rule = [
      `<ID>expiring</ID><Status>Enabled</Status><Filter><Prefix>${EXPIRING_PREFIX}</Prefix></Filter>`,
      '<Expiration><Days>1</Days></Expiration>',
      '<AbortIncompleteMultipartUpload><DaysAfterInitiation>1</DaysAfterInitiation></AbortIncompleteMultipartUpload>',
    ];
    await this.send('PUT /home?lifecycle', Buffer.from(`<LifecycleConfiguration><Rule>${rule.join('')}</Rule></LifecycleConfiguration>`));
  }

  /** With short days it reads each bucket every second, and a target that is never idle may keep some deleted data. */
  async restartWithRealDays(): Promise<void> {
    if (!this.hasShortDays) return;
    this.hasShortDays = false;
    const { process: child } = this;
    if (isRunning(child) && child.kill('SIGTERM')) await once(child, 'exit');
    await this.start();
  }

  bucket(container: string): VersionedBucket {
    return new VersionedBucket((line, options) => this.request(line, options), container);
  }

  /** S3 has no snapshots. */
  read(paths: readonly string[], { container = 'home' }: Pick<Place, 'container'> = {}): Promise<(Uint8Array | undefined)[]> {
    return Promise.all(paths.map((path) => this.send(`GET /${container}/${path}`)));
  }

  async write({ path, data }: Write): Promise<boolean> {
    await this.send(`PUT /home/${path}`, Buffer.from(data));
    return true;
  }

  async remove(path: string): Promise<void> {
    await this.send(`DELETE /home/${path}`);
  }

  private async request(line: string, options?: RawOptions): Promise<RawResponse> {
    if (this.gateway && isRunning(this.process)) return this.gateway.send(line, options);
    if (!this.service) throw new Error('it is not running');
    return this.service
      .s3(this.key)
      .send(line, options)
      .catch((cause: unknown) => {
        throw new Error(`daos_local is not serving: ${String(cause)}`, { cause });
      });
  }

  private async send(line: string, body?: Buffer): Promise<Buffer | undefined> {
    const response = await this.request(line, body && { body });
    if (response.code === 'NoSuchKey' && !body) return undefined;
    const id = response.headers['x-amz-version-id'];
    const isOfData = response.status === 200 && typeof id === 'string';
    if (isOfData) this.versions.saw(line.replace(/^\w+ \/\w+\//, ''), id, body ?? response.body);
    return checked(response).body;
  }
}

function checked(response: RawResponse): RawResponse {
  if (response.status < 300) return response;
  throw new Error(`status ${response.status} ${response.code}: ${/<Message>(.*?)<\//s.exec(String(response.body))?.[1]}`);
}
