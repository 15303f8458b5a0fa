import { createOpenAICompatible } from '@ai-sdk/openai-compatible';

export const provider = createOpenAICompatible({ name: 'local', baseURL: process.env.MODEL_URL });
