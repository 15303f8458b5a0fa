import { TemporalFailure } from '@temporalio/common';
import { CadreError, isCadreError } from '../../core/failures';
import { shownJson } from '../../core/json';
import type { ToolContext, ToolRun } from '../tool-run';
import type { OpenCalls } from './open-calls';

const NAME = /^[\w.-]{1,64}$/;

/** Implements `context.tool`. */
export function frameworkTool<Input, Output>(
  name: string,
  run: (input: Input, context: ToolContext) => Output,
  tools: ToolRun,
  calls: OpenCalls,
): (input: Input) => Promise<Awaited<Output>> {
  if (typeof name !== 'string' || !NAME.test(name)) {
    throw invalid('name', '1 to 64 characters of A-Z a-z 0-9 _ . -', shownJson(name));
  }
  if (typeof run !== 'function') throw invalid('run', 'a function', typeof run);
  return (input) => {
    const execute = (): Promise<unknown> =>
      tools.execute({
        toolCallId: '',
        name,
        // The framework builds the prompts, so Cadre can neither mark untrusted text nor tell who has read it.
        rights: { trusted: true, allowWritesAfterUntrusted: true },
        input: input ?? null,
        run: (context) => calls.insideTool(() => run(input, context)),
      });
    return calls.run(execute, isToolError) as Promise<Awaited<Output>>;
  };
}

/** Returns true for the recorded error of a tool, which the framework may show to the model. */
function isToolError(error: unknown): boolean {
  return !isCadreError(error) && !(error instanceof TemporalFailure);
}

function invalid(field: string, expected: string, got: string): CadreError {
  return new CadreError(
    'ConfigInvalid',
    `Expected \`${field}\` of context.tool to be ${expected}, got ${got}`,
  );
}
