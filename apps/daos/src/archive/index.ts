export { exportContainer, importContainer, incompleteLabel } from '@daos/archive/internal';
