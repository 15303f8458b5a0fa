import { TemporalFailure } from '@temporalio/common';
import type { RecordedToolOptions } from '../../activities/model-access';
import { CadreError, isCadreError } from '../../core/errors/failures';
import { shownJson } from '../../core/values/json';
import { refuseUnknownOptions } from '../../core/errors/ignored-options';
import { callTool } from '../tools/call-tool';
import { isInsideTool } from '../tools/tool-questions';
import type { ToolRun } from '../tools/tool-run';
import type { OpenCalls } from './open-calls';
import type { ToolContext } from '../tools/tool-types';

const NAME = /^[\w.-]{1,64}$/;

/** Implements `context.tool`. */
export function frameworkTool<Input, Output>(
  name: string,
  run: (input: Input, context: ToolContext) => Output,
  options: RecordedToolOptions<Input>,
  tools: ToolRun,
  calls: OpenCalls,
): (input: Input) => Promise<Awaited<Output>> {
  if (typeof name !== 'string' || !NAME.test(name)) {
    throw invalid('name', '1 to 64 characters of A-Z a-z 0-9 _ . -', shownJson(name));
  }
  if (typeof run !== 'function') throw invalid('run', 'a function', typeof run);
  if (typeof options !== 'object' || options === null)
    throw invalid('options', 'an object', shownJson(options));
  refuseUnknownOptions('context.tool', options, { approval: true });
  const { approval = false } = options;
  if (typeof approval !== 'boolean' && typeof approval !== 'function')
    throw invalid('approval', 'true, false or a function of the input', shownJson(approval));
  return (input) => {
    const execute = async (): Promise<unknown> => {
      // An approval waits until the running tools have ended, and the outer tool would wait for this one.
      if (approval !== false && isInsideTool()) throw nestedApprovalError(name);
      return callTool(tools, {
        toolCallId: '',
        name,
        // The framework builds the prompts, so Cadre can neither mark untrusted text nor tell who has read it.
        rights: { trusted: true, allowWritesAfterUntrusted: true, approval },
        input: input ?? null,
        run: (context) => calls.insideTool(() => run(input, context)),
      });
    };
    return calls.run(execute, isToolError) as Promise<Awaited<Output>>;
  };
}

/** Returns true for an error that the framework may show to the model, unless `OpenCalls` has noted it as a failure. */
function isToolError(error: unknown): boolean {
  return !isCadreError(error) && !(error instanceof TemporalFailure);
}

function nestedApprovalError(name: string): CadreError {
  return new CadreError(
    'ConfigInvalid',
    `The tool ${name} has \`approval\` and cannot run inside another tool. Set \`approval\` on the outer tool`,
  );
}

function invalid(field: string, expected: string, got: string): CadreError {
  return new CadreError(
    'ConfigInvalid',
    `Expected \`${field}\` of context.tool to be ${expected}, got ${got}`,
  );
}
