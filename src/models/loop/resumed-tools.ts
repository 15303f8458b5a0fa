/** Lets the calls that an earlier attempt has begun end as they began, although a deployment has changed the tools. */
import type { ToolSet } from 'ai';
import { canonicalJson } from '../../core/values/json';
import { aiSdk } from '../ai-sdk';
import type { Delegation } from '../delegation/delegation';
import { recordedTool } from '../tools/recorded-tool';
import type { ToolRun } from '../tools/tool-run';
import type { OpenStep, RequestedCall } from './open-step';
import type { AiTool } from '../tools/tool-types';

export interface ResumedTools {
  /** The tools of the calls that have begun. They replace today's tools while `isCurrent` returns true. */
  readonly tools: ToolSet;
  /** True if one of them must not be offered to the model again. */
  readonly hasRemoved: boolean;
}

export function resumeTools(
  step: OpenStep,
  {
    own,
    run,
    delegation,
  }: { readonly own: ToolSet; readonly run: ToolRun; readonly delegation: Delegation | undefined },
  isCurrent: () => boolean,
): ResumedTools {
  const tools: ToolSet = {};
  let hasRemoved = false;
  for (const requested of step.requestedCalls) {
    const name = requested.call.toolName;
    const delegate = requested.hasBegun ? undefined : delegation?.makeResumed(requested);
    if (!requested.hasBegun && delegate === undefined) continue;
    const offered = requested.hasBegun ? own : (delegation?.tools ?? {});
    const today = tools[name] ?? (Object.hasOwn(offered, name) ? offered[name] : undefined);
    hasRemoved ||= today?.execute === undefined;
    const tool = today?.execute === undefined ? (delegate ?? removedTool(requested, run)) : today;
    tools[name] = accepting(tool, requested, isCurrent);
  }
  return { tools, hasRemoved };
}

/** Returns the recorded result of the call, or an error for the model if it has none. */
function removedTool({ call: { toolName }, begun }: RequestedCall, run: ToolRun): AiTool {
  const execute = (): never => {
    const isGone = `The tool ${toolName} no longer exists`;
    // A call that asks a person has an entry before it runs.
    if (begun?.asks !== undefined) throw new Error(isGone);
    throw new Error(`${isGone}. This call was interrupted, so it may have had its effect`);
  };
  const tool = { inputSchema: aiSdk().jsonSchema({ type: 'object' }), execute } as AiTool;
  return recordedTool(toolName, tool, { trusted: begun?.trusted === true }, run);
}

/** Returns `tool` with a schema that also accepts the input of `requested`. */
function accepting(tool: AiTool, requested: RequestedCall, isCurrent: () => boolean): AiTool {
  const { asSchema, jsonSchema } = aiSdk();
  const schema = asSchema<unknown>(tool.inputSchema);
  const inputSchema = jsonSchema(() => schema.jsonSchema, {
    validate: async (value) => {
      const result = (await schema.validate?.(value)) ?? { success: true, value };
      const hasBegun =
        !result.success && isCurrent() && canonicalJson(value) === canonicalJson(requested.sent);
      return hasBegun ? { success: true, value } : result;
    },
  });
  return { ...tool, inputSchema };
}
