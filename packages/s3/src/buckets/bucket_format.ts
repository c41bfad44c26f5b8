import type { Pool } from '@daos/client';
import { isDaosError } from '@daos/common';
import type { DfsContCreateOptions } from '@daos/dfs';

/** The attribute of a pool that names the object class for the files of new buckets. */
export const FILE_CLASS_ATTRIBUTE = 's3.file_oclass';

export async function bucketFormat(pool: Pool): Promise<Pick<DfsContCreateOptions, 'fileClass'>> {
  try {
    return { fileClass: Buffer.concat(await pool.getAttrs([FILE_CLASS_ATTRIBUTE])).toString() };
  } catch (error) {
    if (!isDaosError(error, 'NONEXIST')) throw error;
    return {};
  }
}
