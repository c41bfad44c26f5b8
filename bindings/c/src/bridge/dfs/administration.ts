import { dfsCheck, dfsMount, type DfsCheckOptions } from '@daos/dfs';

import type { DFS_ADMINISTRATION } from '../../api/functions/dfs.js';
import type { Handlers } from '../../api/table.js';
import { changeOwner } from './attributes.js';
import { failure } from './open.js';

const [PRINT, REMOVE, RELINK, VERIFY, EVICT_ALL] = [1, 2, 4, 8, 16];
const OMITTED = 'DFS checker: further lines are omitted; "daos filesystem check" prints all\n';

export const ADMINISTRATION_HANDLERS: Handlers<typeof DFS_ADMINISTRATION> = {
  async dfs_cont_check({ poh, cont, flags, name: { directory, output } }) {
    if (flags & ~(PRINT | REMOVE | RELINK | VERIFY | EVICT_ALL)) throw failure('EINVAL', 'unknown DFS_CHECK flags');
    if (flags & REMOVE && flags & RELINK) throw failure('EINVAL', 'leaked objects are relinked or removed, not both');
    let printed = 0;
    const print = (line: string): void => {
      const text = `DFS checker: ${line}\n`;
      const fits = printed + Buffer.byteLength(text) + OMITTED.length <= output.capacity;
      const end = printed + output.bytes.write(fits ? text : OMITTED, printed);
      output.commit(end);
      if (fits) printed = end;
    };
    // Swedish local time reads YYYY-MM-DD HH:MM:SS.
    const relinkIn = directory ?? new Date().toLocaleString('sv').replace(' ', '-');
    const options: DfsCheckOptions = {
      leaked: flags & RELINK ? { relinkIn } : flags & REMOVE ? 'remove' : undefined,
      verify: (flags & VERIFY) !== 0,
      ...((flags & PRINT) !== 0 && { report: print, listLeaked: true }),
    };
    await using container = await poh.contOpen(cont, { mode: 'ex', evict: (flags & EVICT_ALL) !== 0 });
    const { inconsistent } = await dfsCheck(container, options);
    if (inconsistent.length > 0) throw failure('EIO', `${inconsistent.length} objects are inconsistent`);
  },

  async dfs_cont_set_owner(args) {
    const { coh, user, group } = args;
    await using dfs = await dfsMount(coh, { mode: 'rw' });
    await coh.setOwner({ ...(user !== undefined && { user }), ...(group !== undefined && { group }), noCheck: true });
    await changeOwner(dfs.root, args);
  },
};
