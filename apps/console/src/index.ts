export type { ConsoleOptions } from './settings.js';
export { WebConsole } from './web_console.js';
