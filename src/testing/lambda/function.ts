/** Definition of a Lambda function in the emulator. */
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { inputInvalid } from '../../core/errors/failures';

export interface LambdaFunction {
  /**
   * Module with the handler, as `FILE` or `FILE#EXPORT`. The default export name is `handler`. The handler
   * gets the event and a {@link LambdaContext}, and may return a promise. The file may be TypeScript.
   */
  readonly handler: string;
  /** Memory size in MB, used to calculate GB-seconds. The emulator does not enforce it. Default 1024. */
  readonly memory?: number;
  /** Time limit for an invocation in seconds, up to 900. Default 60. */
  readonly timeout?: number;
  /** Environment variables of the function. From the emulator's environment, it gets only PATH and TMPDIR. */
  readonly environment?: Readonly<Record<string, string>>;
  /** Maximum number of concurrent invocations. Default 10, the limit of a new AWS account. */
  readonly concurrency?: number;
}

/** Second argument of a handler. */
export interface LambdaContext {
  /** Id of the invocation. Retries have the same id. */
  readonly awsRequestId: string;
  readonly functionName: string;
  readonly functionVersion: string;
  readonly invokedFunctionArn: string;
  readonly memoryLimitInMB: string;
  readonly logGroupName: string;
  readonly logStreamName: string;
  /** Returns the time in ms until the invocation is killed. */
  readonly getRemainingTimeInMillis: () => number;
}

/** A function with all defaults applied. */
export interface FunctionDefinition {
  readonly name: string;
  /** `$LATEST`, a number or an alias. */
  readonly version: string;
  readonly file: string;
  readonly exportName: string;
  readonly memory: number;
  readonly timeout: number;
  readonly environment: Readonly<Record<string, string>>;
  readonly concurrency: number;
}

export const REGION = 'us-east-1';
const ACCOUNT = '123456789012';
export const LATEST = '$LATEST';

/**
 * Validates a function and applies the defaults. `key` is the name, with `:VERSION` if it is not the latest
 * version. Throws InputInvalid.
 */
export function defineFunction(key: string, given: LambdaFunction): FunctionDefinition {
  const [, name, version = LATEST] = /^([\w-]{1,64})(?::([\w-]+))?$/.exec(key) ?? [];
  if (name === undefined) throw inputInvalid('functions', 'names such as `cadre` or `cadre:7`', key);
  const { handler, memory = 1024, timeout = 60, environment = {}, concurrency = 10 } = given;
  const field = `functions[${JSON.stringify(key)}]`;
  if (!(timeout > 0 && timeout <= 900)) throw inputInvalid(`${field}.timeout`, '0 to 900 seconds', timeout);
  if (!(memory >= 128 && memory <= 10_240)) throw inputInvalid(`${field}.memory`, '128 to 10,240 MB', memory);
  const [path = '', exportName = 'handler'] = handler.split('#');
  const file = resolve(path);
  if (!existsSync(file)) throw inputInvalid(`${field}.handler`, 'the path of a file', handler);
  return { name, version, file, exportName, memory, timeout, environment, concurrency };
}

export function arnOf(name: string, version?: string): string {
  const qualifier = version === undefined || version === LATEST ? '' : `:${version}`;
  return `arn:aws:lambda:${REGION}:${ACCOUNT}:function:${name}${qualifier}`;
}
