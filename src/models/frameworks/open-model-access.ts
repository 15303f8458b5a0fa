import type { EmbeddingModelV3, LanguageModelV3 } from '@ai-sdk/provider';
import type { PortableModel } from '../../activities/portable-model';
import type { ContextModels, ModelScope } from '../../activities/attempt/attempt-models';
import { readAttemptState } from '../../activities/attempt/attempt-state';
import { ToolRun } from '../tools/tool-run';
import { frameworkEmbeddingModel } from './framework-embedding-model';
import { frameworkModel } from './framework-model';
import { frameworkTool } from './framework-tool';
import { OpenCalls } from './open-calls';

/** Returns `context.model`, `context.embeddingModel` and `context.tool` for one attempt. */
export function openModelAccess(scope: ModelScope): ContextModels {
  const calls = new OpenCalls(scope);
  const tools = new ToolRun(scope.context, readAttemptState(scope.context));
  tools.onEnd = (error) => calls.noteFailure(error);
  return {
    model: (model) => frameworkModel(model, scope, calls) as PortableModel<LanguageModelV3>,
    embeddingModel: (model) =>
      frameworkEmbeddingModel(model, scope, calls) as PortableModel<EmbeddingModelV3>,
    tool: (name, run, options = {}) => frameworkTool(name, run, options, tools, calls),
  };
}
