import type { ModelTool } from '../../../src/models/tools/model-tools';
import type { ToolContext } from '../../../src/models/tools/tool-types';

/** Calls a tool once. Its schema parses the input, as for a call of a model. */
export async function callTool<Input>(
  tool: ModelTool<Input>,
  input: unknown,
  signal: AbortSignal = new AbortController().signal,
): Promise<unknown> {
  const read = await tool.input['~standard'].validate(input);
  if (read.issues !== undefined) throw new Error(read.issues.map(({ message }) => message).join('; '));
  return tool.run(read.value, { signal } as ToolContext);
}
