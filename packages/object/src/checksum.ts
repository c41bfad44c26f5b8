import { Checksummer, setCrc32cKernel, setDigestKernel } from '@daos/common';
import type { ContChecksum } from '@daos/container/rpc';
import { getLogger } from '@daos/gurt';
import { digestUpdate, fastCrc32c } from '@daos/native';

/** The addon's checksums are two to twenty times as fast as what works without it. */
function useNativeChecksums(): void {
  try {
    setCrc32cKernel(fastCrc32c());
    setDigestKernel(digestUpdate);
  } catch (error) {
    getLogger('csum').info(`checksums are computed without the native addon: ${String(error)}`);
  }
}

useNativeChecksums();

const checksummers = new WeakMap<ContChecksum, Checksummer>();

/** The checksummer of a container's settings, made once. Throws DER_INVAL for a type that this version does not know. */
export function checksummerOf({ checksum: settings }: { readonly checksum?: ContChecksum | undefined }): Checksummer | undefined {
  if (!settings) return undefined;
  let known = checksummers.get(settings);
  if (!known) checksummers.set(settings, (known = new Checksummer(settings.type, settings.chunkBytes)));
  return known;
}
