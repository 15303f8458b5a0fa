import { createOpenAICompatible } from '@ai-sdk/openai-compatible';

/** Workflow serializes a model for each step. The provider's own model loses its address in that process. */
export class LocalModel {
  specificationVersion = 'v4';
  provider = 'local';
  modelId = 'chat';
  supportedUrls = {};

  static [Symbol.for('workflow-serialize')]() {
    return {};
  }

  static [Symbol.for('workflow-deserialize')]() {
    return new LocalModel();
  }

  doStream(options) {
    const provider = createOpenAICompatible({ name: this.provider, baseURL: process.env.MODEL_URL });
    return provider(this.modelId).doStream(options);
  }
}
