/** Tools without a function. The page of a chat, or a person, gives their outputs. */
import { failureInfo } from '../../core/errors/failure-info';
import { aiSdk } from '../ai-sdk';
import type { AiTool, BrowserOutput } from './tool-types';

export function isBrowserTool(tool: AiTool): boolean {
  // Providers of AI SDK 6 do not say who runs their tools.
  const { isProviderExecuted = tool.type === 'provider' } = tool;
  return tool.execute === undefined && !isProviderExecuted;
}

export function isRunByProvider(tool: AiTool): boolean {
  return tool.execute === undefined && !isBrowserTool(tool);
}

export function describeOutput({ outputSchema }: AiTool): BrowserOutput {
  const schema = outputSchema && aiSdk().asSchema<unknown>(outputSchema);
  return {
    async readSchema() {
      try {
        return await schema?.jsonSchema;
      } catch {
        // A schema that has no JSON form still checks the output.
        return undefined;
      }
    },
    async check(value) {
      const result = (await schema?.validate?.(value)) ?? { success: true, value };
      if (result.success) return { output: result.value ?? null };
      return { error: `The output from the browser is invalid. ${failureInfo(result.error).message}` };
    },
  };
}
