export { collectLocalLogs, type CollectionStep } from './local_collection.js';
export { copyConfig, copyLog, copyLogs, hostLogFolder, logPeriod } from './log_copy.js';
export { transferLogs } from './log_transfer.js';
export { writeOutput, writeSystemInfo } from './system_info.js';
