export { ROUTES } from '../routes.js';
export * from './signer.js';
