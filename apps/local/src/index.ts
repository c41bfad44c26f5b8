export { Administrator, ensureContainer } from './administrator.js';
export { LocalSystem, CONTAINER_LABEL, POOL_LABEL, type LocalSystemOptions } from './local_system.js';
export { LocalMount } from './mount.js';
export { LocalGateway } from './s3.js';
export { compareTrees, treeSize, type TreeSize } from './tree.js';
