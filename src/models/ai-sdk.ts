/**
 * Loads the AI SDK packages on first use, so that processes without model calls start faster. Uses `require`
 * because Jest cannot run `import()` of compiled packages.
 */
import type * as anthropic from '@ai-sdk/anthropic';
import type * as openai from '@ai-sdk/openai';
import type * as compatible from '@ai-sdk/openai-compatible';
import type * as ai from 'ai';
import type * as internals from 'ai/internal';

/** The global variable in which the AI SDK registers telemetry integrations. */
export const GLOBAL_INTEGRATIONS = 'AI_SDK_TELEMETRY_INTEGRATIONS';

export function aiSdk(): typeof ai {
  return require('ai') as typeof ai;
}

export function aiSdkInternals(): typeof internals {
  return require('ai/internal') as typeof internals;
}

export function anthropicSdk(): typeof anthropic {
  return require('@ai-sdk/anthropic') as typeof anthropic;
}

export function openaiSdk(): typeof openai {
  return require('@ai-sdk/openai') as typeof openai;
}

export function compatibleSdk(): typeof compatible {
  return require('@ai-sdk/openai-compatible') as typeof compatible;
}

export function aiSdkVersion(): string {
  return (require('ai/package.json') as { readonly version: string }).version;
}
