/** Notes how a tool uses its context. That decides whether a second try of its call can repeat an effect. */
import type { RecordedOutput, ToolContext } from './tool-types';

/** The fields that the record of a failed call keeps. */
export type ContextUse = { -readonly [Field in 'hasReadKey' | 'hasUsedOnce']?: RecordedOutput[Field] };

/** Returns the context for the tool. A copy of it counts as a read of the key, so pass it on unchanged. */
export function watchContext<Context extends ToolContext>(context: Context, use: ContextUse): Context {
  const once: ToolContext['once'] = (...effect) => {
    use.hasUsedOnce = true;
    return context.once(...effect);
  };
  return {
    ...context,
    once,
    get idempotencyKey(): string {
      use.hasReadKey = true;
      return context.idempotencyKey;
    },
  };
}
