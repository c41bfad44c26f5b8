import { FAULT_ROLLED_BACK, Fault, formatBinaryBytes } from '@daos/control';

/** Faults of domain `server`: what the control plane of one host can complain about. */
function serverFault(code: number, description: string, resolution: string): Fault {
  return new Fault({ domain: 'server', code, description, resolution });
}

export const FAULT_WRONG_SYSTEM = 603;
export const FAULT_HARNESS_NOT_STARTED = 610;
export const FAULT_DATA_PLANE_NOT_STARTED = 611;
export const FAULT_INSTANCES_NOT_STOPPED = 612;
export const FAULT_INCOMPATIBLE = 616;
export const FAULT_INCOMPATIBLE_INSECURE = 617;
export const FAULT_POOL_LOCKED = 402;
export const FAULT_CHECKER_NOT_ENABLED = 1102;
export const FAULT_CHECKER_ENABLED = 1103;

export const faultWrongSystem = (sent: string, own: string) =>
  serverFault(
    FAULT_WRONG_SYSTEM,
    `request system does not match running system (${sent} != ${own})`,
    'retry the request against the correct system or check the system name in the client configuration',
  );

/** `advice`: the least that works, in what the user gave. */
export const faultScmTooSmall = (bytesMinPerTarget: bigint, advice: string) =>
  serverFault(
    604,
    `requested SCM capacity is too small (min ${formatBinaryBytes(bytesMinPerTarget)} per target)`,
    `retry the request with ${advice}`,
  );

export const faultNvmeTooSmall = (bytesMinPerTarget: bigint, advice: string) =>
  serverFault(
    605,
    `requested NVMe capacity too small (min ${formatBinaryBytes(bytesMinPerTarget)} per target)`,
    `retry the request with ${advice}`,
  );

export const faultInvalidRanks = (ranks: string) =>
  serverFault(
    606,
    `pool request contains invalid rank${/[-,]/.test(ranks) ? 's' : ''}: ${ranks}`,
    'retry the request with a valid set of ranks',
  );

export const faultNoRanks = () =>
  serverFault(
    606,
    'no rank of the system is available for a pool',
    'start the engines with `dmg system start`, and see `dmg system query` for their states',
  );

export const faultInvalidRankCount = (wanted: number, available: number) =>
  serverFault(
    607,
    `pool request contains invalid number of ranks (requested: ${wanted}, available: ${available})`,
    'retry the request with a valid number of ranks',
  );

export const faultInvalidReplicaCount = (max: number) =>
  serverFault(
    608,
    `pool service replicas number should be an odd number between 1 and ${max}`,
    'retry the request with a valid number of pool service replicas',
  );

export const faultDuplicateLabel = (label: string) =>
  serverFault(609, `pool label "${label}" already exists in the system`, 'retry the request with a unique pool label');

export const faultHarnessNotStarted = () =>
  serverFault(FAULT_HARNESS_NOT_STARTED, 'daos_server harness not started', 'retry the operation or check server logs for more details');

export const faultDataPlaneNotStarted = () =>
  serverFault(
    FAULT_DATA_PLANE_NOT_STARTED,
    'DAOS I/O Engine instance not started or not responding on dRPC',
    'retry the operation or check server logs for more details',
  );

export const faultNoEngineRuns = (states: string) =>
  serverFault(
    600,
    `no engine is running on this server: ${states}`,
    'start the engines with `dmg system start`, or format their storage with `dmg storage format`',
  );

export const faultInstancesNotStopped = (action: string, ranks: string) =>
  serverFault(
    FAULT_INSTANCES_NOT_STOPPED,
    `${action} not supported when DAOS ranks are running: ${ranks}`,
    `retry ${action} operation after stopping DAOS ranks`,
  );

export const faultNoPoolLabel = () => serverFault(615, 'cannot create a pool without a pool label', 'retry the operation with a label set');

export const faultIncompatible = (self: string, other: string) =>
  serverFault(
    FAULT_INCOMPATIBLE,
    `components are not compatible: ${self} and ${other}`,
    'install compatible software versions on both sides',
  );

export const faultIncompatibleInsecure = (self: string, other: string) =>
  serverFault(
    FAULT_INCOMPATIBLE_INSECURE,
    `components ${self} and ${other} differ in version and run in insecure mode`,
    'enable certificates or install the same version of the software on both sides',
  );

export const faultPoolHasContainers = () =>
  serverFault(
    618,
    'cannot destroy a pool with existing containers',
    'retry the operation with the recursive flag set to remove containers along with the pool',
  );

export const faultMemRatioWithoutRoles = () =>
  serverFault(
    619,
    'pool create request contains MD-on-SSD parameters but MD-on-SSD has not been enabled',
    'either remove MD-on-SSD-specific options from the command request or set bdev_roles in server config file to ' + 'enable MD-on-SSD',
  );

export const faultTooFewDomains = (domains: number, redundancy: number) =>
  serverFault(
    621,
    `pool redundancy factor ${redundancy} requires at least ${redundancy + 1} fault domains but only ${domains} are available`,
    'retry the request with a lower redundancy factor or add more fault domains',
  );

export const faultReplacedRankEnabled = (rank: number, pools: readonly string[]) =>
  serverFault(
    622,
    `rank ${rank} cannot be replaced while it is enabled in pools: ${pools.join(', ')}`,
    `check that its disk is mounted; if that is lost, exclude it first with \`dmg pool exclude --ranks=${rank} POOL\`, then format with --replace again, which loses the data that no other rank has`,
  );

export const faultAdminExcluded = (ranks: string) =>
  serverFault(
    623,
    `ranks ${ranks} are administratively excluded`,
    'clear the exclusion with `dmg system clear-exclude`, or use --ignore-admin-excluded',
  );

/** Faults of domain `system`. */
export const faultPoolLocked = (uuid: string, lockId: string, since: string) =>
  new Fault({
    domain: 'system',
    code: FAULT_POOL_LOCKED,
    description: `pool ${uuid} is locked (id: ${lockId}, time: ${since})`,
    resolution: 'retry the operation',
  });

export const faultMemberExists = (rank: number, uuid: string) =>
  new Fault({
    domain: 'system',
    code: 404,
    description: `joining host matches rank ${rank}, which has another UUID (${uuid})`,
    resolution:
      'check that its disk is mounted; use the --replace option of `dmg storage format` when the rank lost its storage, ' +
      'which loses the data that no other rank has; otherwise check the host',
  });

const RESTORE_DATABASE =
  'stop daos_server and run `daos_server ms restore -p DIR` with a backup, or `daos_server ms recover --from-engines` without one, ' +
  'which loses the properties and attributes of the system';

export const faultDatabaseLost = (directory: string) =>
  serverFault(600, `the storage holds pools, but the system database is missing from ${directory}`, RESTORE_DATABASE);

const ACCEPT_ROLLBACK = 'run `dmg system accept-rollback`; with --dry-run, it shows what is kept, and so which writes are lost';

export const faultDatabaseRolledBack = () =>
  serverFault(FAULT_ROLLED_BACK, 'the system database has no quorum, because replicas have gone back in time', ACCEPT_ROLLBACK);

export const faultPoolRolledBack = (pool: string) =>
  serverFault(FAULT_ROLLED_BACK, `the service of pool ${pool} has no quorum, because ranks have gone back in time`, ACCEPT_ROLLBACK);

export const faultPoolReconciling = (pool: string) =>
  serverFault(FAULT_ROLLED_BACK, `pool ${pool} is being reconciled after a rollback`, '`dmg system accept-rollback` shows the progress');

export const faultUnknownRankHasPools = (rank: number) =>
  serverFault(
    600,
    `rank ${rank} holds pools, but is unknown to the system database, which is new or outdated`,
    'restore a newer database with `daos_server ms restore`, or admit the rank with `dmg check enable` and restart its daos_server; ' +
      'to discard its pools, run `dmg storage format --force` for its host, which destroys the data of all engines there',
  );

export const faultReplacedRankNotFound = (hint: string) =>
  new Fault({
    domain: 'system',
    code: 403,
    description: `no rank to replace: no member has this host's address, fabric URI and fault domain${hint}`,
    resolution:
      'configure the engine with the address, fabric port and fault domain of the lost engine, or format without --replace to join ' +
      'as a new rank',
  });

export const faultDomainDepth = (depth: number, expected: number) =>
  new Fault({
    domain: 'system',
    code: 401,
    description: `fault domain has ${depth} levels, all others have ${expected}`,
    resolution: "use the same number of levels in every server's fault domain ('fault_path' or 'fault_cb' parameter)",
  });

/** Faults of domain `checker`: of the system checker. */
function checkerFault(code: number, description: string, resolution: string): Fault {
  return new Fault({ domain: 'checker', code, description, resolution });
}

export const faultCheckerMemberStates = (expected: string, ranks: string) =>
  checkerFault(
    1101,
    `members not in expected states (${expected}): ${ranks}`,
    'stop system before enabling checker mode and/or administratively exclude members as appropriate',
  );

export const faultCheckerNotEnabled = () =>
  checkerFault(FAULT_CHECKER_NOT_ENABLED, 'system checker is not enabled', 'enable the system checker and try again');

export const faultCheckerEnabled = () =>
  checkerFault(FAULT_CHECKER_ENABLED, 'system checker is enabled', 'disable the system checker to enable normal operations');

export const faultCheckRunning = () => checkerFault(1100, 'a check is running', 'see `dmg check query`, or stop it with `dmg check stop`');

export const faultCheckerNewEngine = () =>
  checkerFault(
    1100,
    'a new engine cannot join while the system checker is enabled',
    'run `dmg check disable`, then restart its daos_server',
  );

export const faultEngineFenced = (rank: number, pools: readonly string[]) =>
  checkerFault(
    1100,
    `rank ${rank} may have an obsolete replica of the service of pool ${pools.join(', ')}, which was restored without it`,
    'run the system checker (`dmg check`) with this rank, or format its storage',
  );

export const faultCheckerRanks = (action: string, failures: readonly string[], resolution: string) =>
  checkerFault(1100, `some ranks did not ${action} (${failures.join('; ')})`, resolution);

/** Storage and start-up. */
export const faultStorageAlreadyFormatted = (mount: string) =>
  new Fault({
    domain: 'storage',
    code: 101,
    description: `storage at ${mount} is already formatted`,
    resolution: 'retry with --force to reformat it, which destroys all data',
  });

export const faultSocketInUse = (path: string) =>
  new Fault({
    domain: 'drpc',
    code: 6,
    description: `dRPC socket ${path} is already in use`,
    resolution: 'stop the process that uses it, or configure another socket_dir',
  });
