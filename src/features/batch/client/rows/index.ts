export { legacyRowsOfFile } from './legacy-rows';
export { type RowsOfFile, rowsOfFile } from './rows-of-file';
