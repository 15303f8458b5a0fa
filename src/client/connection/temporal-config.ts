/**
 * Reads the connection settings for Temporal from `TEMPORAL_*` variables and `temporal.toml`, as Temporal's
 * own CLI does. `@temporalio/envconfig` pins an older `@temporalio/common`, so it would bring a mix of versions.
 */
import { readFileSync } from 'node:fs';
import { isAbsolute, join } from 'node:path';
import type { ConnectionOptions } from '@temporalio/client';
import { isRecord } from '../../core/values/json';
import { parseSpaced, readTextFile } from '../../util/files/text-file';
import { omitUndefined } from '../../core/values/omit-undefined';

type Environment = Readonly<Record<string, string | undefined>>;
type Texts = Readonly<Record<string, string>>;

/** Connection settings. Fields without a setting are absent. */
export interface TemporalConfig {
  readonly address?: string;
  readonly namespace?: string;
  readonly apiKey?: string;
  readonly tls?: ConnectionOptions['tls'];
  readonly metadata?: Texts;
}

const TLS_TEXTS = [
  'client_cert_path',
  'client_cert_data',
  'client_key_path',
  'client_key_data',
  'server_ca_cert_path',
  'server_ca_cert_data',
  'server_name',
];
const METADATA = 'TEMPORAL_GRPC_META_';

/**
 * Returns the connection settings. Variables override the file. Throws if a named profile is missing, or if a
 * file cannot be read or parsed.
 */
export function readTemporalConfig(
  profile: string | undefined,
  variables: Environment = process.env,
): TemporalConfig {
  const environment = givenVariables(variables);
  const file = readProfile(profile ?? environment['TEMPORAL_PROFILE'], environment);
  const text = (name: string): string | undefined =>
    environment[`TEMPORAL_${name.toUpperCase()}`] ?? textOf(file[name]);
  const [address, namespace, apiKey] = [text('address'), text('namespace'), text('api_key')];
  const tls = readTls(file['tls'], environment) ?? (apiKey === undefined ? undefined : true);
  const metadata = readMetadata(file['grpc_meta'], environment);
  return {
    ...omitUndefined({ address, namespace, apiKey, tls, metadata }),
  };
}

/**
 * Returns `variables` without carriage returns, which a file with Windows line ends leaves in them. Empty
 * Temporal variables count as not set. Only an empty header stays, because it removes the same header of the
 * file.
 */
function givenVariables(variables: Environment): Environment {
  const given = Object.entries(variables).map(([name, value]) => [name, value?.replace(/\r+$/, '')] as const);
  return Object.fromEntries(
    given.filter(
      ([name, value]) => value !== '' || !name.startsWith('TEMPORAL_') || name.startsWith(METADATA),
    ),
  );
}

function readProfile(name: string | undefined, environment: Environment): Record<string, unknown> {
  const path = environment['TEMPORAL_CONFIG_FILE'] ?? defaultFile(environment);
  const text = path === undefined ? undefined : readIfThere(path);
  const profiles = text === undefined ? undefined : parseToml(text)['profile'];
  const profile =
    isRecord(profiles) && Object.hasOwn(profiles, name || 'default')
      ? profiles[name || 'default']
      : undefined;
  if (isRecord(profile)) return profile;
  if (name) throw new Error(`Profile '${name}' not found in ${path ?? 'temporal.toml'}`);
  return {};
}

/** Parses TOML. The parser is loaded only if there is a file. Its types only work in ES modules. */
function parseToml(text: string): Record<string, unknown> {
  const toml = require('smol-toml') as { parse(text: string): Record<string, unknown> };
  return parseSpaced(text, (spaced) => toml.parse(spaced));
}

function readIfThere(path: string): string | undefined {
  try {
    return readTextFile(path);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  }
}

/** Returns the path of `temporalio/temporal.toml` in the user's folder for configuration. */
function defaultFile(environment: Environment): string | undefined {
  const folder = configurationFolder(environment);
  return folder === undefined ? undefined : join(folder, 'temporalio', 'temporal.toml');
}

function configurationFolder({ APPDATA, HOME, XDG_CONFIG_HOME }: Environment): string | undefined {
  if (process.platform === 'win32') return APPDATA || undefined;
  if (process.platform === 'darwin') return HOME ? join(HOME, 'Library', 'Application Support') : undefined;
  if (XDG_CONFIG_HOME) return isAbsolute(XDG_CONFIG_HOME) ? XDG_CONFIG_HOME : undefined;
  return HOME ? join(HOME, '.config') : undefined;
}

/** Returns false if TLS is switched off, and undefined if there is no setting for TLS. */
function readTls(inFile: unknown, environment: Environment): ConnectionOptions['tls'] {
  const settings: Record<string, unknown> = isRecord(inFile) ? { ...inFile } : {};
  for (const name of TLS_TEXTS) {
    const value = environment[`TEMPORAL_TLS_${name.toUpperCase()}`];
    if (value !== undefined) settings[name] = value;
  }
  const enabled = environment['TEMPORAL_TLS'];
  if (enabled !== undefined) settings['disabled'] = !['1', 'true'].includes(enabled);
  if (Object.keys(settings).length === 0 && !isRecord(inFile)) return undefined;
  if (settings['disabled'] === true) return false;
  const ca = readData(settings, 'server_ca_cert');
  const [crt, key] = [readData(settings, 'client_cert'), readData(settings, 'client_key')];
  if (crt !== undefined && key === undefined) throw incompletePair('certificate', 'key');
  if (crt === undefined && key !== undefined) throw incompletePair('key', 'cert');
  const name = textOf(settings['server_name']);
  return {
    ...omitUndefined({ serverNameOverride: name, serverRootCACertificate: ca }),
    ...(crt === undefined || key === undefined ? {} : { clientCertPair: { crt, key } }),
  };
}

function incompletePair(given: string, missing: 'cert' | 'key'): Error {
  return new Error(
    `Expected a client certificate and its key, got only the ${given}. Set TEMPORAL_TLS_CLIENT_${missing.toUpperCase()}_PATH or the profile's client_${missing}_path, or remove the ${given}`,
  );
}

/** Returns the data in `NAME_data`, or the content of the file in `NAME_path`. */
function readData(settings: Readonly<Record<string, unknown>>, name: string): Buffer | undefined {
  const [data, path] = [textOf(settings[`${name}_data`]), textOf(settings[`${name}_path`])];
  if (data !== undefined && path !== undefined)
    throw new Error(`Cannot specify both ${name}_path and ${name}_data`);
  if (data !== undefined) return Buffer.from(data);
  return path === undefined ? undefined : readFileSync(path);
}

function readMetadata(inFile: unknown, environment: Environment): Texts | undefined {
  const metadata = new Map<string, string>();
  for (const [name, value] of Object.entries(isRecord(inFile) ? inFile : {})) {
    const text = textOf(value);
    if (text !== undefined) metadata.set(headerOf(name), text);
  }
  for (const [name, value] of Object.entries(environment)) {
    if (!name.startsWith(METADATA)) continue;
    const header = headerOf(name.slice(METADATA.length));
    // An empty variable removes the same header of the file.
    if (value) metadata.set(header, value);
    else metadata.delete(header);
  }
  return metadata.size === 0 ? undefined : Object.fromEntries(metadata);
}

function headerOf(name: string): string {
  return name.toLowerCase().replaceAll('_', '-');
}

function textOf(value: unknown): string | undefined {
  return typeof value === 'string' ? value : undefined;
}
