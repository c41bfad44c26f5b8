export { checkModule, mgmtCheckModeModule } from '@daos/mgmt/ds';
