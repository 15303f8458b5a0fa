/**
 * Entry point of the process that runs a function: loads the handler, then handles one invocation at a time.
 */
import { importModule } from '../../workers/compile/load-module';
import type { LambdaContext } from './function';
import type { FunctionErrorBody, InvokeMessage, RuntimeMessage } from './runtime-messages';

type Handler = (event: unknown, context: LambdaContext) => unknown;

const [, , file = '', exportName = 'handler'] = process.argv;

// Exit with the emulator. If this process is frozen at that time, its guard kills it.
process.once('disconnect', () => process.exit(1));
// Lambda's own runtime ends the process from such a listener, whatever other listeners do.
process.on('unhandledRejection', (error) => {
  console.error('Runtime.UnhandledPromiseRejection', error);
  process.exit(128);
});

void load().then(
  (handler) => {
    process.on('message', (message) => void serve(handler, message as InvokeMessage));
    send({ outcome: 'ready' });
  },
  (error: unknown) => send(failure(error)),
);

async function load(): Promise<Handler> {
  const { exports } = await importModule(file);
  const found = exports as Record<string, unknown> & { default?: Record<string, unknown> };
  const handler = found[exportName] ?? found.default?.[exportName];
  if (typeof handler === 'function') return handler as Handler;
  const error = new Error(`${file} exports no function \`${exportName}\``);
  error.name = 'Runtime.HandlerNotFound';
  throw error;
}

async function serve(handler: Handler, message: InvokeMessage): Promise<void> {
  try {
    const result = await handler(JSON.parse(message.event), contextOf(message));
    send({ outcome: 'succeeded', result: JSON.stringify(result) ?? 'null', maxMemory: maxMemory() });
  } catch (error) {
    send(failure(error));
  }
}

function contextOf({ id, functionArn, deadline }: InvokeMessage): LambdaContext {
  return {
    awsRequestId: id,
    functionName: process.env['AWS_LAMBDA_FUNCTION_NAME'] ?? '',
    functionVersion: process.env['AWS_LAMBDA_FUNCTION_VERSION'] ?? '',
    invokedFunctionArn: functionArn,
    memoryLimitInMB: process.env['AWS_LAMBDA_FUNCTION_MEMORY_SIZE'] ?? '',
    logGroupName: process.env['AWS_LAMBDA_LOG_GROUP_NAME'] ?? '',
    logStreamName: process.env['AWS_LAMBDA_LOG_STREAM_NAME'] ?? '',
    getRemainingTimeInMillis: () => Math.max(0, deadline - Date.now()),
  };
}

function failure(error: unknown): RuntimeMessage {
  return { outcome: 'failed', error: bodyOf(error), maxMemory: maxMemory() };
}

function bodyOf(error: unknown): FunctionErrorBody {
  if (!(error instanceof Error)) return { errorType: typeof error, errorMessage: String(error) };
  const { name, message, stack = '' } = error;
  return { errorType: name, errorMessage: message, trace: stack.split('\n') };
}

/** Returns the highest memory usage so far in MB. */
function maxMemory(): number {
  return Math.ceil(process.resourceUsage().maxRSS / 1024);
}

function send(message: RuntimeMessage): void {
  process.send?.(message);
}
