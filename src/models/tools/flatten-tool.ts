import { TOOL_FIELDS, readProviderCaller } from '../loop/sdk-settings';
import type { AiTool } from './tool-types';

/** Returns a tool that survives `{ ...tool }`, which drops the methods and getters of a class, such as `needsApproval`. */
export function flattenTool(tool: AiTool): AiTool {
  const fields = Object.keys(TOOL_FIELDS)
    .filter((field) => field in tool)
    .map((field) => {
      const value: unknown = Reflect.get(tool, field);
      // A schema can be a function with properties.
      return [field, typeof value === 'function' && !field.endsWith('Schema') ? value.bind(tool) : value];
    });
  return {
    ...tool,
    ...Object.fromEntries(fields),
    // With any other caller, the SDK would replace the recorded tool.
    ...('experimental_toolCaller' in tool && { experimental_toolCaller: readProviderCaller(tool) }),
  } as AiTool;
}
