/**
 * Loads the `.env` file of a project that names it in `.cadrerc`, or the files of a Next.js project. The setting
 * is not in the configuration file, because the modules of that file already read variables while they load.
 */
import { existsSync } from 'node:fs';
import { join, relative, resolve } from 'node:path';
import type * as dotenv from 'dotenv';
import { CadreError } from '../../core/errors/failures';
import { isRecord } from '../../core/values/json';
import { expandVariables, isNextProject, listNextEnvFiles } from './next-env';
import { readJsonFile, readTextFile } from '../files/text-file';

export const RC_FILE = '.cadrerc';

/** Variables that this module has set. */
const loaded = new Set<string>();
/** Folder of the last loaded project. */
let project: string | undefined;
/** Applies if NODE_ENV is not set. */
let defaultMode: 'development' | undefined;

/** Selects the files that `next dev` loads. */
export function useDevelopmentEnvFiles(): void {
  defaultMode = 'development';
}

export function usesDevelopmentEnvFiles(): boolean {
  return defaultMode === 'development';
}

/** Returns the environment without the variables from files, for a child process that reads the files again. */
export function readInheritedEnv(): NodeJS.ProcessEnv {
  return Object.fromEntries(Object.entries(process.env).filter(([name]) => !loaded.has(name)));
}

/** Returns the content of a `.cadrerc` that loads `envFile`. */
export function rcText(envFile = '.env'): string {
  return `{ "envFile": ${JSON.stringify(envFile)} }`;
}

/** Returns the files of the project in `folder`, by precedence. They may not exist. Throws ConfigInvalid. */
export function listEnvFiles(folder: string): readonly string[] {
  const named = envFileOf(folder);
  if (named !== undefined) return [named];
  if (!isNextProject(folder)) return [];
  return listNextEnvFiles(process.env['NODE_ENV'] || defaultMode).map((name) => resolve(folder, name));
}

/** Returns the file that `.cadrerc` in `folder` names, if any. It may not exist. Throws ConfigInvalid. */
function envFileOf(folder: string): string | undefined {
  const file = join(folder, RC_FILE);
  if (!existsSync(file)) return undefined;
  const settings = read(file, readJsonFile);
  if (isRecord(settings) && typeof settings['envFile'] === 'string' && Object.keys(settings).length === 1)
    return resolve(folder, settings['envFile']);
  throw new CadreError(
    'ConfigInvalid',
    `Expected ${file} to have only the path \`envFile\`, as in ${rcText()}`,
  );
}

/** Sets the variables of the project in `folder`, except those that are already set. Throws ConfigInvalid. */
export function loadEnvFile(folder: string): void {
  project = folder;
  const expands = envFileOf(folder) === undefined;
  for (const file of listEnvFiles(folder).filter(existsSync)) {
    const variables = read(file, readVariables);
    // As in Next.js, all values of a file are expanded before any of them is set.
    const added = Object.entries(variables)
      .filter(([name]) => process.env[name] === undefined)
      .map(([name, value = '']) => [name, expands ? expandVariables(value, variables) : value] as const);
    for (const [name, value] of added) {
      process.env[name] = value;
      loaded.add(name);
    }
  }
}

/** Replaces the loaded variables with those that the file has now. Throws ConfigInvalid. */
export function reloadEnvFile(folder: string): void {
  for (const name of loaded) delete process.env[name];
  loaded.clear();
  loadEnvFile(folder);
}

/**
 * Returns the environment for the project's app. Next.js loads its `.env` files itself, and could not reload a
 * variable that it has inherited.
 */
export function readAppVariables(): NodeJS.ProcessEnv {
  const loadsItself = project !== undefined && envFileOf(project) === undefined;
  const isPassed = (name: string): boolean =>
    !loadsItself || !loaded.has(name) || /^(CADRE|TEMPORAL)_/.test(name);
  return Object.fromEntries(Object.entries(process.env).filter(([name]) => isPassed(name)));
}

const UNREAD = 'which this process has not loaded';

/** Adds a hint to `message` if it names a variable that is not set, but is in a `.env` file. */
export function withEnvFileHint(message: string): string {
  const unset = (message.match(/\b[A-Z][A-Z\d_]{2,}\b/g) ?? []).filter(
    (name) => process.env[name] === undefined,
  );
  if (unset.length === 0 || message.includes(UNREAD)) return message;
  const root = project ?? process.cwd();
  const files = [root, process.cwd()].flatMap((folder) => [join(folder, '.env'), join(folder, '.env.local')]);
  for (const file of new Set(files)) {
    try {
      const variables = readVariables(file);
      const name = unset.find((one) => variables[one]);
      if (name === undefined) continue;
      const advice = listEnvFiles(root).includes(file)
        ? 'restart it'
        : `write ${rcText(relative(root, file))} to ${RC_FILE} next to the configuration, or use node --env-file`;
      return `${message.replace(/\.$/, '')}. ${name} is in ${file}, ${UNREAD}: ${advice}`;
    } catch {
      // A missing or unreadable file must not hide the original error.
    }
  }
  return message;
}

function readVariables(file: string): NodeJS.Dict<string> {
  // Next.js uses this parser too. That of Node differs between versions.
  const { parse } = require('dotenv') as typeof dotenv;
  return parse(readTextFile(file));
}

function read<Content>(file: string, reader: (file: string) => Content): Content {
  try {
    return reader(file);
  } catch (cause) {
    throw new CadreError('ConfigInvalid', `Cannot read ${file}: ${(cause as Error).message}`, { cause });
  }
}
