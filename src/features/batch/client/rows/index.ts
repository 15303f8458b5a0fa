export { legacyRowsOfFile } from '../compat/legacy-rows';
export { type RowsOfFile, rowsOfFile } from './rows-of-file';
