/** The workloads of the model's bill, written with the AI SDK. Each peer passes its way to run a model, a tool and an agent. */
import { generateText, stepCountIs } from 'ai';
import { z } from 'zod';
import { AGENTS, MAX_STEPS, ROWS_AT_ONCE } from '../../../delegates/bill/workloads.js';
import { mapConcurrently } from '../../work.js';

const inputSchema = z.object({ topic: z.string() });
const EPHEMERAL = { cacheControl: { type: 'ephemeral' } };
const BREAKPOINT = { anthropic: EPHEMERAL, openai: { promptCacheBreakpoint: { mode: 'explicit' } } };

const ask = (content) => ({ role: 'user', content });

/**
 * Returns the instructions and the provider options of an agent. `store: false` puts earlier answers into the
 * request instead of references to them, so that the model server can count them.
 */
function makeCacheSettings(agent, setting) {
  const { instructions } = AGENTS[agent];
  if (setting === 'default') return { instructions, providerOptions: { openai: { store: false } } };
  // No request continues a row, so only its instructions are worth a cache write.
  const isContinued = agent !== 'rows';
  const promptCacheOptions = { mode: isContinued ? 'implicit' : 'explicit' };
  return {
    instructions: { role: 'system', content: instructions, providerOptions: BREAKPOINT },
    providerOptions: {
      anthropic: isContinued ? EPHEMERAL : {},
      openai: { store: false, promptCacheKey: 'bill', promptCacheOptions },
    },
  };
}

/** Runs one agent until it answers. Returns its `text` and its new `messages`. */
export async function runAgent({ createModel, callTool, callAgent }, request) {
  const { agent, provider, setting, messages } = request;
  const defineTool = (name, execute) => [name, { description: name, inputSchema, execute }];
  const delegate = async ({ topic }) =>
    (await callAgent({ ...request, agent: 'delegate', messages: [ask(topic)] })).text;
  const { text, responseMessages } = await generateText({
    model: createModel(provider),
    ...makeCacheSettings(agent, setting),
    messages,
    tools: Object.fromEntries([
      ...AGENTS[agent].tools.map((name) => defineTool(name, (input) => callTool(name, input))),
      ...AGENTS[agent].delegates.map((name) => defineTool(name, delegate)),
    ]),
    stopWhen: stepCountIs(MAX_STEPS),
    maxRetries: 0,
  });
  return { text, messages: responseMessages };
}

/** Returns the answer to each prompt. */
export function runWorkload({ callAgent }, { workload, provider, setting, prompts }) {
  const send = (messages) => callAgent({ agent: workload, provider, setting, messages });
  return workload === 'rows' ? runRows(send, prompts) : runTurns(send, prompts);
}

async function runTurns(send, prompts) {
  const history = [];
  const answers = [];
  for (const prompt of prompts) {
    history.push(ask(prompt));
    const { text, messages } = await send(history);
    history.push(...messages);
    answers.push(text);
  }
  return answers;
}

function runRows(send, rows) {
  return mapConcurrently(rows, ROWS_AT_ONCE, async (row) => (await send([ask(row)])).text);
}
