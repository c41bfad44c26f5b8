/** Dependencies that few programs use and that take tens of milliseconds to load. */
export = {
  pino: (): typeof import('pino') => require('pino') as typeof import('pino'),
  yaml: (): typeof import('yaml') => require('yaml') as typeof import('yaml'),
};
