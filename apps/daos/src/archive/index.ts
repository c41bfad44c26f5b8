export { exportContainer } from './export_container.js';
export { importContainer, incompleteLabel } from './import_container.js';
