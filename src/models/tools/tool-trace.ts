import type { CallTrace } from '../../activities/telemetry/call-trace';

interface ToolResult {
  readonly output?: unknown;
  readonly error?: string;
  readonly refusal?: string;
}

/** Describes a call of a tool with the attributes of the GenAI conventions. */
export function toolTrace(toolCallId: string, input: unknown): CallTrace<ToolResult> {
  return {
    request: () => ({
      attributes: { 'gen_ai.tool.call.id': toolCallId || undefined },
      content: () => ({ 'gen_ai.tool.call.arguments': input }),
    }),
    result: ({ output, error, refusal }) => ({
      error,
      content: () => ({ 'gen_ai.tool.call.result': refusal ?? output }),
    }),
  };
}
