// Multipart uploads are recorded in the superblock's object, where no mount sees them. Values are JSON.
//   dkey `uploads`, akey ID   the upload
//   dkey `u:ID`, akey `p:N`   part N
//   dkey `u:ID`, akey `c:N`   a claim: part N is being written into the upload's own file
import type { Tx } from '@daos/client';
import { DaosError, objectIdParse, type ObjectId } from '@daos/common';

import type { FileSystem } from '../file_system.js';

const VERSION = 1;
const UPLOADS_DKEY = 'uploads';
const FETCH_AKEYS_MAX = 128;

export interface Upload {
  readonly id: string;
  readonly key: string;
  readonly uid: number;
  readonly createdMs: number;
  /** The caller's. */
  readonly note: string;
  /** The object ID of the upload's own file; absent once a key has taken it over. */
  readonly file?: string | undefined;
  readonly chunkSize: number;
  /** Part N of at most this size belongs at (N - 1) × `strideBytes` of `file`. It is set once. */
  readonly strideBytes?: number;
  /** A completion has `file` to itself: no further claims are granted. */
  readonly isSealed?: boolean;
  /** Completed or aborted; only its space remains to be freed. */
  readonly isEnded?: boolean;
}

export interface Part {
  readonly number: number;
  readonly size: number;
  readonly createdMs: number;
  /** The caller's. */
  readonly note: string;
  /** The object that holds the part; absent when it is in the upload's own file. */
  readonly aside?: { readonly file: string; readonly chunkSize: number };
}

export class UploadRecords {
  constructor(private readonly fs: Pick<FileSystem, 'shared'>) {}

  async upload(id: string, tx?: Tx): Promise<Upload | undefined> {
    return (await this.fetch<Upload>(UPLOADS_DKEY, [id], tx))[0];
  }

  async uploads(): Promise<Upload[]> {
    return this.fetch(UPLOADS_DKEY, await this.akeys(UPLOADS_DKEY));
  }

  putUpload(upload: Upload, tx?: Tx): Promise<void> {
    return this.put(UPLOADS_DKEY, upload.id, upload, tx);
  }

  async part(id: string, number: number, tx: Tx): Promise<Part | undefined> {
    return (await this.fetch<Part>(`u:${id}`, [`p:${number}`], tx))[0];
  }

  /** In ascending order. A claim that ends meanwhile is reported, or its part is. */
  async parts(id: string): Promise<{ parts: Part[]; hasClaims: boolean }> {
    const hasClaims = (await this.akeys(`u:${id}`)).some((akey) => akey.startsWith('c:'));
    const akeys = (await this.akeys(`u:${id}`)).filter((akey) => akey.startsWith('p:'));
    return { parts: (await this.fetch<Part>(`u:${id}`, akeys)).sort((a, b) => a.number - b.number), hasClaims };
  }

  putPart(id: string, part: Part, tx: Tx): Promise<void> {
    return this.put(`u:${id}`, `p:${part.number}`, part, tx);
  }

  async isClaimed(id: string, number: number, tx: Tx): Promise<boolean> {
    return (await this.fetch(`u:${id}`, [`c:${number}`], tx)).length > 0;
  }

  setClaim(id: string, number: number, isClaimed: boolean, tx: Tx): Promise<void> {
    return isClaimed ? this.put(`u:${id}`, `c:${number}`, {}, tx) : this.fs.shared.punchAkeys(tx, `u:${id}`, [`c:${number}`]);
  }

  async remove(id: string): Promise<void> {
    await this.fs.shared.punchDkey(undefined, `u:${id}`);
    await this.fs.shared.punchAkeys(undefined, UPLOADS_DKEY, [id]);
  }

  async objectsOf({ id, file }: Upload): Promise<ObjectId[]> {
    const files = [file, ...(await this.parts(id)).parts.map(({ aside }) => aside?.file)];
    return files.filter((text) => text !== undefined).map(objectIdParse);
  }

  private put(dkey: string, akey: string, record: object, tx: Tx | undefined): Promise<void> {
    return this.fs.shared.update(tx, dkey, [{ akey, type: 'single', value: JSON.stringify({ version: VERSION, ...record }) }]);
  }

  private async akeys(dkey: string): Promise<string[]> {
    const akeys: string[] = [];
    for await (const akey of this.fs.shared.akeys(dkey)) akeys.push(Buffer.from(akey).toString());
    return akeys;
  }

  /** The records that exist. DER_DF_INCOMPT for one of another version. */
  private async fetch<T>(dkey: string, akeys: readonly string[], tx?: Tx): Promise<T[]> {
    const records: T[] = [];
    for (let from = 0; from < akeys.length; from += FETCH_AKEYS_MAX) {
      const iods = akeys.slice(from, from + FETCH_AKEYS_MAX).map((akey) => ({ akey, type: 'single' as const }));
      for (const { size, data } of await this.fs.shared.fetch(tx, dkey, iods)) {
        if (size === 0) continue;
        const { version, ...record } = JSON.parse(Buffer.from(data).toString()) as { version: unknown };
        if (version !== VERSION) throw new DaosError('DF_INCOMPT', `an upload record has version ${String(version)}; upgrade this client`);
        records.push(record as T);
      }
    }
    return records;
  }
}
