export type { HostReport } from './reports.js';
export type { ConsoleOptions } from './settings.js';
export { WebConsole } from './web_console.js';
