export { Machines, machinesMissing } from './machines.js';
export { WORKSPACE, hasStackTrace, outsideNx, runCommand, type CommandOptions, type CommandResult } from './commands.js';
export { FAST_DETECTION, TempSystem } from './temp_system.js';
export { TestNetwork } from './test_network.js';
export { printedBlocks, printedCommands } from './printed.js';
export { InstalledRelease } from './installed_release.js';
export { Runbook } from './runbook.js';
export { CSdk } from './c_sdk.js';
export { ARTIFACTS } from './artifacts.js';
