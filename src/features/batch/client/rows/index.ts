export { type RowsOfFile, rowsOfFile } from './rows-of-file';
