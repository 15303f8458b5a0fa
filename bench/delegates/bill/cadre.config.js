/** Cadre's team for the model's bill. It has each agent once per provider and setting, as `AGENT-PROVIDER-SETTING`. */
const { z } = require('zod');
const { defineTask, defineTeam, modelAgent } = require('../../../dist');
const { defineTool, topicInput } = require('../cadre-tools');
const { AGENTS, MAX_STEPS, MODELS } = require('./workloads');

/** The cache options of the setting `tuned`. */
const CACHE_OPTIONS = {
  anthropic: { cacheControl: { type: 'ephemeral' } },
  openai: { promptCacheKey: 'bill' },
};

function defineAgents(provider, setting) {
  const define = (name, { instructions, tools, delegates }, input) =>
    modelAgent({
      name: `${name}-${provider}-${setting}`,
      description: name,
      model: `${provider}/${MODELS[provider]}`,
      instructions,
      input,
      maxSteps: MAX_STEPS,
      tools: Object.fromEntries(tools.map((tool) => [tool, defineTool(tool)])),
      agents: delegates.map((delegate) => define(delegate, AGENTS.delegate, topicInput)),
      ...(setting === 'tuned' && { providerOptions: { [provider]: CACHE_OPTIONS[provider] } }),
    });
  return ['team', 'loop', 'chat', 'rows'].map((name) => define(name, AGENTS[name], z.string()));
}

const agents = Object.keys(MODELS).flatMap((provider) =>
  ['default', 'tuned'].flatMap((setting) => defineAgents(provider, setting)),
);

const tasks = agents.map((agent) =>
  defineTask({
    name: `run-${agent.name}`,
    description: 'Calls the agent',
    input: z.object({ text: z.string() }),
    run: ({ text }, { call }) => call(agent, text),
  }),
);

module.exports = defineTeam({ agents, tasks });
