// Facts that LiteLLM's list lacks or has wrong, each with its source. `npm run update-prices` applies them in order.
// Delete a correction when the list has caught up.

/**
 * @typedef {object} Correction
 * @property {string} source
 * @property {RegExp | string} models A pattern for listed models, or the name of a model that is not listed.
 * @property {string} [like] A listed model that has the same facts, except for `facts`.
 * @property {import('./update-prices').Facts} facts
 */

/** @type {Correction[]} */
const CORRECTIONS = [
  {
    source: 'https://platform.claude.com/docs/en/models/sonnet-5-6/migration-guide',
    models: 'anthropic/claude-sonnet-5-6',
    like: 'anthropic/claude-sonnet-5-5',
    facts: { thinksBetweenTools: undefined, retires: undefined, retiresOn: undefined },
  },
  {
    source: 'https://platform.claude.com/docs/en/about-claude/model-deprecations',
    models: /^anthropic\/claude-opus-4-1$/,
    facts: { retires: '2026-08-05' },
  },
  {
    source: 'https://developers.openai.com/api/docs/models/gpt-6.3-astra',
    models: 'openai/gpt-6.3-astra',
    like: 'openai/gpt-6.2-astra',
    facts: {
      inputs: ['image', 'pdf', 'audio', 'video'],
      tiers: { priority: 2 },
      retires: undefined,
      retiresOn: undefined,
    },
  },
  {
    source: 'https://ai.google.dev/gemini-api/docs/pricing',
    models: /^google\/gemini-(?:3\.[678]-flash|flash-latest)$/,
    facts: { pricesFrom: { '2027-01-01': { input: 1.5, cachedInput: 0.15, output: 7.5 } } },
  },
  {
    source: 'https://ai.google.dev/gemini-api/docs/openai#thinking',
    models: /^google\/gemini-2\.5-flash(?:-lite)?$/,
    facts: { efforts: ['none', 'minimal', 'low', 'medium', 'high'] },
  },
  {
    source: 'The option `reasoningEffort` in openai-responses-options.ts of @ai-sdk/openai 3.0.137',
    models: /^openai\/gpt-5\.6(?:-sol|-terra|-luna)?$/,
    facts: { efforts: ['none', 'low', 'medium', 'high', 'xhigh', 'max'] },
  },
  {
    source:
      'openai-language-model-capabilities.ts of @ai-sdk/openai 3.0.139, which does not send `none` to these models',
    models: /^openai\/gpt-6(?:-luna|\.1-terra)-healthcare$/,
    facts: { efforts: ['low', 'medium', 'high', 'xhigh', 'max'] },
  },
  {
    source: 'https://platform.claude.com/docs/en/about-claude/pricing#web-search-tool',
    models: /^anthropic\/claude-haiku-4-5$/,
    facts: { search: 0.01 },
  },
  {
    source: 'https://developers.openai.com/api/docs/pricing#built-in-tools',
    models: /^openai\/(?:gpt-5\.4|gpt-4o(?:-\d{4}-\d\d-\d\d)?|.*(?:cyber|daybreak|rosalind|chat-latest).*)$/,
    facts: { search: 0.01 },
  },
];

module.exports = { CORRECTIONS };
