import { IndexKey } from '../../layout/index_key.js';
import { Meta, Space } from '../../layout/spaces.js';

/** The row that holds the `LevelSizes`. An index without it has no levels. */
export const SIZES_KEY = new IndexKey().space(Space.META).u8(Meta.LEVELS);

/** The key space under which callers know a stored key: a dkey is the same key in every level. */
export function logicalSpace(storedSpace: number): number {
  return storedSpace > Space.DKEY_LEVEL ? Space.DKEY : storedSpace;
}
