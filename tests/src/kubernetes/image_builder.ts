import { execFile } from 'node:child_process';
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { promisify } from 'node:util';

import { ARTIFACTS, WORKSPACE } from '../index.js';

export const BUILD_TIMEOUT_MS = 900_000;
const run = promisify(execFile);

/** Builds images without a registry, with storage and temporary files of its own. */
export class ImageBuilder {
  readonly directory = mkdtempSync(join(tmpdir(), 'daos-image-'));

  async buildah(...args: string[]): Promise<string> {
    const storage = ['--storage-driver=vfs', `--root=${this.directory}/storage`, `--runroot=${this.directory}/run`];
    const env = { ...process.env, TMPDIR: this.directory };
    return (await run('unshare', ['--mount', '--net', 'buildah', ...storage, ...args], { env })).stdout.trim();
  }

  /** Builds `localhost/daos` from the Containerfile and a release of this checkout. */
  async buildDaos(): Promise<void> {
    const context = join(this.directory, 'context');
    cpSync(join(WORKSPACE, 'packaging/image'), join(context, 'packaging/image'), { recursive: true });
    for (const deb of ARTIFACTS.debs()) cpSync(deb, join(context, 'release', basename(deb)));
    await this.fromScratch('base', await this.baseArchive(), '--env=PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin');
    const file = join(context, 'packaging/image/Containerfile');
    await this.buildah(
      'build',
      '--pull-never',
      '--network=host',
      '--build-arg=BASE=localhost/base',
      `--file=${file}`,
      '--tag=daos',
      context,
    );
  }

  /** Builds `localhost/pause`, whose process holds the namespaces of a pod. */
  buildPause(): Promise<void> {
    return this.fromScratch('pause', '/usr/bin/catatonit', '--entrypoint=["/catatonit", "-P"]');
  }

  /** Builds `localhost/NAME` from a statically linked program of this machine. */
  async buildProgram(name: string): Promise<void> {
    const { stdout } = await run('sh', ['-c', 'realpath "$(command -v "$0")"', name]);
    await this.fromScratch(name, stdout.trim(), `--entrypoint=["/${basename(stdout.trim())}"]`);
  }

  /** Builds `localhost/idle`, which ignores its arguments and waits. After `buildDaos`. */
  async buildIdle(): Promise<void> {
    const container = await this.buildah('from', '--pull-never', 'localhost/base');
    await this.buildah('config', '--entrypoint=["sh", "-c", "trap exit TERM; sleep infinity & wait"]', container);
    await this.buildah('commit', '--rm', container, 'localhost/idle');
  }

  /** Returns the path of an archive that containerd imports as `localhost/NAME:test`. */
  async save(name: string): Promise<string> {
    const archive = join(this.directory, `${name}.tar`);
    await this.buildah('push', '--quiet', name, `docker-archive:${archive}:localhost/${name}:test`);
    return archive;
  }

  remove(): void {
    rmSync(this.directory, { recursive: true, force: true });
  }

  private async fromScratch(name: string, content: string, setting: string): Promise<void> {
    const container = await this.buildah('from', 'scratch');
    await this.buildah('add', container, content, '/');
    await this.buildah('config', setting, container);
    await this.buildah('commit', '--rm', container, `localhost/${name}`);
  }

  /** Debian 12, from `DAOS_BASE_TAR` or else from the mirror of `mmdebstrap`. */
  private async baseArchive(): Promise<string> {
    const given = process.env['DAOS_BASE_TAR'];
    if (given !== undefined) return given;
    const archive = join(this.directory, 'base.tar');
    await run('unshare', ['--mount', 'mmdebstrap', '--quiet', '--variant=apt', 'bookworm', archive, 'http://deb.debian.org/debian']);
    return archive;
  }
}
