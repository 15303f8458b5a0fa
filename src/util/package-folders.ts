/** Folders of this package, so that no other file depends on how deep it lies. */
import { join } from 'node:path';

/** The folder of the running code: `dist`, or `src` in tests. */
export const CODE: string = join(__dirname, '..');
export const PACKAGE: string = join(CODE, '..');
/** The compiled code. Other processes and worker threads load it, since they cannot load TypeScript. */
export const DIST: string = join(PACKAGE, 'dist');
