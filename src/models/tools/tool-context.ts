import { CadreError } from '../../core/failures';
import type { ToolContext, ToolOptions } from './tool-types';

/**
 * Returns Cadre's context in a `tool()` of the AI SDK. `options` is the second argument of `execute`. Throws
 * ConfigInvalid if Cadre does not run the tool.
 */
export function toolContext(options: { readonly toolCallId: string }): ToolContext {
  const context = (options as Partial<ToolOptions> | undefined)?.cadre;
  if (context?.idempotencyKey !== undefined) return context;
  throw new CadreError(
    'ConfigInvalid',
    "Expected the argument of toolContext() to have Cadre's context, but it has none. Pass the whole second argument of `execute`, and run the tool in a modelAgent, not directly or in streamText",
  );
}
