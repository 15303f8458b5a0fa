/** Runs each try in a new process, which loads the configuration and `.env` as they are now. */
import { fork } from 'node:child_process';
import { join } from 'node:path';
import type { CadreClient } from '../../../assembly/cadre-client';
import { type ResolvedConnection, findConnectionSettings } from '../../../client/connection/connection';
import { inputInvalid } from '../../../core/errors/failures';
import { lastCharacters } from '../../../core/text/one-line';
import { readInheritedEnv, usesDevelopmentEnvFiles } from '../../../util/env/env-file';
import { DIST } from '../../../util/package-folders';
import type { PageFailure } from '../api';
import type { TryPreview, TryRequest, TryResult } from '../try-api';

type TryWork =
  ({ readonly type: 'preview' } & Pick<TryRequest, 'ref'>) | ({ readonly type: 'try' } & TryRequest);

/** The only message to the child. It may hold credentials and prompts, so it is in no file and no argument. */
export interface TryOrder {
  readonly work: TryWork;
  readonly cadre: string;
  readonly configFile: string | undefined;
  readonly isDevelopment: boolean;
  readonly connection: ResolvedConnection;
}

export type TryReply<Value> = { readonly value: Value } | { readonly failure: PageFailure };

/** Time in ms that the child gets to end its rehearsal after the request has ended. */
export const STOP_TIME_LIMIT = 20_000;
const CHILD = join(DIST, 'features', 'workbench', 'cli', 'try-child.js');
const STDERR_KEPT = 1000;

/** Returns an error that the page shows with the type `name`. */
export function makeError(name: string, message: string): Error {
  return Object.assign(new Error(message), { name });
}

export function runTryProcess<Value extends TryPreview | TryResult>(
  { cadre, temporal }: CadreClient,
  configFile: string | undefined,
  work: TryWork,
  signal?: AbortSignal,
): Promise<Value> {
  const { ref } = work;
  if (typeof ref?.task !== 'string' || typeof ref.step !== 'string' || !Number.isInteger(ref.call))
    throw inputInvalid('`ref`', '{ task, step, call }', ref);
  signal?.throwIfAborted();
  // Plugins cannot be sent. The child gets them from the configuration.
  const { plugins: _plugins, ...settings } = findConnectionSettings(temporal);
  const connection = { ...settings, namespace: temporal.options.namespace };
  const child = fork(CHILD, {
    env: readInheritedEnv(),
    execArgv: process.execArgv.filter((flag) => !flag.startsWith('--inspect')),
    serialization: 'advanced',
    stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
  });
  let stderr = '';
  child.stderr?.setEncoding('utf8').on('data', (text: string) => {
    stderr = lastCharacters(stderr + text, STDERR_KEPT);
  });
  const stop = (): void => {
    child.kill();
    setTimeout(() => child.kill('SIGKILL'), STOP_TIME_LIMIT).unref();
  };
  signal?.addEventListener('abort', stop);
  return new Promise<Value>((resolve, reject) => {
    child.on('error', reject);
    child.on('message', (reply: TryReply<Value>) => {
      if (typeof reply !== 'object') return;
      if ('value' in reply) resolve(reply.value);
      else if ('failure' in reply) reject(makeError(reply.failure.type, reply.failure.message));
    });
    child.once('close', (code, killedBy) =>
      reject(
        new Error(
          `The process of the try ended without an answer (${killedBy ?? `exit code ${code}`}). ${stderr}`,
        ),
      ),
    );
    child.send({
      work,
      cadre,
      configFile,
      connection,
      isDevelopment: usesDevelopmentEnvFiles(),
    } satisfies TryOrder);
  }).finally(() => signal?.removeEventListener('abort', stop));
}
