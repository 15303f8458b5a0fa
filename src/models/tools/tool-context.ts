import { AsyncLocalStorage } from 'node:async_hooks';
import { CadreError } from '../../core/errors/failures';
import type { ToolContext, ToolOptions } from './tool-types';

const TOOL_STEP = new AsyncLocalStorage<true>();

/** Runs a tool with `compensate`, or its undo. Their model calls are private, like those of any other tool. */
export function runInsideToolStep<Result>(run: () => Result): Result {
  return TOOL_STEP.run(true, run);
}

export function isInsideToolStep(): boolean {
  return TOOL_STEP.getStore() === true;
}

/**
 * Returns Cadre's context in a `tool()` of the AI SDK. `options` is the second argument of `execute`. Throws
 * ConfigInvalid if Cadre does not run the tool.
 */
export function toolContext(options: { readonly toolCallId: string }): ToolContext {
  const context = (options as Partial<ToolOptions> | undefined)?.cadre;
  // Reading the key would count as its use by the tool.
  if (context !== undefined && 'idempotencyKey' in Object(context)) return context;
  throw new CadreError(
    'ConfigInvalid',
    "Expected the argument of toolContext() to have Cadre's context, but it has none. Pass the whole second argument of `execute`, and run the tool in a modelAgent, not directly or in streamText",
  );
}
