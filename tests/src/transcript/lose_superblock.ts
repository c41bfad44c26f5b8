// lose_superblock.js POOL CONTAINER: the damage that `daos filesystem fix-sb` repairs.
import { daosInit } from '@daos/client';
import { dfsConnect } from '@daos/dfs';

const [pool = '', container = ''] = process.argv.slice(2);
await using daos = await daosInit();
await using connection = await dfsConnect(daos, pool, container);
await connection.dfs.root.place.folder.punchDkey(undefined, 'DFS_SB_METADATA');
