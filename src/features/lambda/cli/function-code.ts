/** The code of one version of an emulated function: a built function with a manifest. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/** Environment variable that contains the path of the function's folder. */
export const CODE_FOLDER = 'CADRE_CODE_FOLDER';
export const MANIFEST = 'function.json';

export interface FunctionCode {
  readonly cadre: string;
  /** Folder of the project. */
  readonly project: string;
  /** Hash of the code. Equal code has the same hash. */
  readonly digest: string;
  /** File that exports the handler. Absent in folders of earlier releases, which only have a configuration. */
  readonly handler?: string;
}

/** Returns undefined if the folder contains no code. */
export function readCode(folder: string): FunctionCode | undefined {
  const manifest = join(folder, MANIFEST);
  return existsSync(manifest) ? (JSON.parse(readFileSync(manifest, 'utf8')) as FunctionCode) : undefined;
}
