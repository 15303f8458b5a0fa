/** The operations `GetFunction` and `Invoke` of AWS Lambda's REST API. */
import { randomUUID } from 'node:crypto';
import type { IncomingHttpHeaders } from 'node:http';
import { ApiError } from './api-error';
import type { Answer } from './execution-environment';
import { LATEST, arnOf } from './function';
import type { FunctionPool, InvocationRequest } from './function-pool';

export interface ApiRequest {
  readonly method: string;
  /** Path and query. */
  readonly url: string;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
}

export interface ApiResponse {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  /** JSON or an empty string. */
  readonly body: string;
}

/** Functions that the API can access. */
export interface Functions {
  readonly find: (name: string, version: string) => FunctionPool | undefined;
  /** Starts an invocation of type `Event`. */
  readonly enqueue: (pool: FunctionPool, request: InvocationRequest) => void;
  /** Returns the log lines of an invocation. */
  readonly logOf: (invocation: string) => string;
}

/** Maximum payload sizes in bytes: for synchronous invocations, and for those of type `Event`. */
const PAYLOAD_LIMIT = 6 * 1024 * 1024;
const EVENT_LIMIT = 1024 * 1024;
/** Maximum size of the log in a response, in bytes. */
const LOG_TAIL = 4096;

/** Handles a request. Returns an error in AWS's format if the request is invalid. */
export async function answerRequest(request: ApiRequest, functions: Functions): Promise<ApiResponse> {
  const id = randomUUID();
  try {
    const response = await route(request, id, functions);
    return { ...response, headers: { ...response.headers, 'X-Amzn-RequestId': id } };
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    const { status, type, message, fields } = error;
    return {
      status,
      headers: { 'X-Amzn-ErrorType': type, 'X-Amzn-RequestId': id },
      body: JSON.stringify({ ...fields, message }),
    };
  }
}

async function route(request: ApiRequest, id: string, functions: Functions): Promise<ApiResponse> {
  const { pathname, searchParams } = new URL(request.url, 'http://127.0.0.1');
  const [, path = '', action] = /^\/2015-03-31\/functions\/([^/]+)(\/invocations)?$/.exec(pathname) ?? [];
  const isInvoke = request.method === 'POST' && action !== undefined;
  const isGet = request.method === 'GET' && action === undefined;
  if (path === '' || !(isInvoke || isGet)) {
    const message = `The emulator does not support ${request.method} ${pathname}`;
    throw new ApiError(404, 'UnknownOperationException', message);
  }
  const { name, version } = parseFunctionName(decodeURIComponent(path), searchParams.get('Qualifier'));
  const pool = functions.find(name, version);
  const functionArn = arnOf(name, version);
  if (pool === undefined) {
    throw new ApiError(404, 'ResourceNotFoundException', `Function not found: ${functionArn}`, {
      Type: 'User',
    });
  }
  return isGet ? describe(pool) : invoke(request, pool, { id, functionArn }, functions);
}

function describe({ definition }: FunctionPool): ApiResponse {
  const { name, version, file, exportName, memory, timeout, environment, concurrency } = definition;
  const body = {
    Configuration: {
      FunctionName: name,
      FunctionArn: arnOf(name, version),
      Version: version,
      Runtime: `nodejs${process.versions.node.split('.')[0]}.x`,
      Handler: `${file}.${exportName}`,
      MemorySize: memory,
      Timeout: timeout,
      Environment: { Variables: environment },
      PackageType: 'Zip',
      State: 'Active',
      LastUpdateStatus: 'Successful',
    },
    Code: {},
    Tags: {},
    Concurrency: { ReservedConcurrentExecutions: concurrency },
  };
  return { status: 200, headers: {}, body: JSON.stringify(body) };
}

async function invoke(
  { headers, body }: ApiRequest,
  pool: FunctionPool,
  call: Pick<InvocationRequest, 'id' | 'functionArn'>,
  functions: Functions,
): Promise<ApiResponse> {
  const type = headers['x-amz-invocation-type'] ?? 'RequestResponse';
  const request = { ...call, event: eventOf(body, type === 'Event' ? EVENT_LIMIT : PAYLOAD_LIMIT) };
  switch (type) {
    case 'DryRun':
      return { status: 204, headers: {}, body: '' };
    case 'Event':
      functions.enqueue(pool, request);
      return { status: 202, headers: {}, body: '' };
    case 'RequestResponse': {
      const answer = await invokeNow(pool, request);
      const tail = headers['x-amz-log-type'] === 'Tail' ? functions.logOf(request.id) : undefined;
      return responseOf(answer, pool, tail);
    }
    default:
      throw new ApiError(400, 'InvalidParameterValueException', `Unknown invocation type ${String(type)}`, {
        Type: 'User',
      });
  }
}

/**
 * Runs a function immediately. Throws TooManyRequestsException if `concurrency` invocations are already
 * running.
 */
export async function invokeNow(pool: FunctionPool, request: InvocationRequest): Promise<Answer> {
  if (!pool.hasRoom) {
    const Reason = 'ReservedFunctionConcurrentInvocationLimitExceeded';
    throw new ApiError(429, 'TooManyRequestsException', 'Rate Exceeded.', { Reason, Type: 'User' });
  }
  return pool.invoke(request);
}

/** Returns the event as JSON, or `{}` if there is no payload. */
function eventOf(body: Buffer, limit: number): string {
  if (body.length > limit) {
    const message = `Request must be smaller than ${limit} bytes for the InvokeFunction operation`;
    throw new ApiError(413, 'RequestTooLargeException', message, { Type: 'User' });
  }
  const event = body.toString() || '{}';
  try {
    JSON.parse(event);
    return event;
  } catch (error) {
    const message = `Could not parse request body into json: ${(error as Error).message}`;
    throw new ApiError(400, 'InvalidRequestContentException', message, { Type: 'User' });
  }
}

function responseOf(answer: Answer, { definition }: FunctionPool, log: string | undefined): ApiResponse {
  const headers = {
    'X-Amz-Executed-Version': definition.version,
    ...(log === undefined
      ? {}
      : { 'X-Amz-Log-Result': Buffer.from(log).subarray(-LOG_TAIL).toString('base64') }),
  };
  if (answer.outcome === 'succeeded') return { status: 200, headers, body: answer.result };
  return {
    status: 200,
    headers: { ...headers, 'X-Amz-Function-Error': 'Unhandled' },
    body: JSON.stringify(answer.error),
  };
}

/** Matches a name, a partial ARN or a full ARN, each with an optional qualifier. */
const FUNCTION_NAME =
  /^(?:(?:arn:aws[\w-]*:lambda:)?(?:[a-z]{2}(?:-[a-z]+)+-\d:)?(?:\d{12}:)?function:|\d{12}:)?([\w-]{1,64})(?::(\$LATEST|[\w-]+))?$/;

/** Returns the name and version. `given` comes from the path, `qualifier` from the query. */
function parseFunctionName(
  given: string,
  qualifier: string | null,
): { readonly name: string; readonly version: string } {
  const [, name, inName] = FUNCTION_NAME.exec(given) ?? [];
  if (name === undefined) {
    const message = `Value '${given}' at 'functionName' failed to satisfy constraint: Member must satisfy regular expression pattern`;
    throw new ApiError(400, 'ValidationException', message);
  }
  if (inName !== undefined && qualifier !== null && inName !== qualifier) {
    const message = 'The derived qualifier from the function name does not match the specified qualifier.';
    throw new ApiError(400, 'InvalidParameterValueException', message, { Type: 'User' });
  }
  return { name, version: inName ?? qualifier ?? LATEST };
}
