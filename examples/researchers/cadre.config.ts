// Five researchers read a library in two rounds. They share their findings, and claim each page before they read it.
import { createHash } from 'node:crypto';
import {
  type AgentContext,
  ApplicationFailure,
  type ToolContext,
  defineTeam,
  defineTask,
  modelAgent,
  untrusted,
} from 'cadre';
import { z } from 'zod';

const model = 'openai/gpt-6-luna';
const input = z.object({ topic: z.string(), pages: z.array(z.string()) });

/**
 * Returns true if the page belongs to this step. Running steps do not see each other's knowledge, so this needs a record:
 * its first write wins. The record names the step, so a retry gets its own pages again.
 */
async function claim(page: string, { artifacts, task, step }: ToolContext): Promise<boolean> {
  const hash = (text: string) => createHash('sha256').update(text).digest('hex');
  const owner = await artifacts.record(`claims/${hash(task)}/${hash(page)}`, Buffer.from(step));
  return Buffer.from(owner).toString() === step;
}

async function fetchPage(page: string, signal: AbortSignal): Promise<string> {
  const response = await fetch(`${process.env['LIBRARY_URL']}/${encodeURIComponent(page)}`, { signal });
  // An ApplicationFailure retries the step. The model would get any other error, and leave its page unread.
  if (response.status >= 500) throw ApplicationFailure.retryable(`The library answered ${response.status}`);
  return response.text();
}

/** Findings come from pages, so they are marked as untrusted. The team keeps them, with one map per topic. */
async function formatFindings(topic: string, knowledge: AgentContext['knowledge']): Promise<string> {
  const findings = Object.entries(await knowledge.lastWriteMap(topic).value());
  const lines = findings.map(([page, finding]) => `- ${page}: ${JSON.stringify(finding)}`);
  return `Findings so far:\n${untrusted('findings', lines.join('\n'))}`;
}

const researcher = modelAgent({
  name: 'researcher',
  description: 'Reads two pages about a topic',
  model,
  instructions: 'Read two pages that have no finding yet, one at a time. Note a finding after each page.',
  input,
  prompt: async ({ topic, pages }, { knowledge }) =>
    `Topic: ${topic}\nPages: ${pages.join(', ')}\n${await formatFindings(topic, knowledge)}`,
  tools: {
    read: {
      description: 'Returns a page, unless another researcher has it',
      input: z.object({ page: z.string() }),
      effect: 'read',
      run: async ({ page }, context) =>
        (await claim(page, context)) ? fetchPage(page, context.signal) : 'Another researcher has this page.',
    },
    note: {
      description: 'Saves what a page says about the topic',
      input: z.object({ topic: z.string(), page: z.string(), finding: z.string() }),
      allowWritesAfterUntrusted: true,
      run({ topic, page, finding }, { knowledge }) {
        knowledge.lastWriteMap(topic).set(page, finding);
        return 'Noted.';
      },
    },
  },
});

const writer = modelAgent({
  name: 'writer',
  description: 'Writes a report',
  model,
  instructions: 'Write a report from the findings.',
  input: z.object({ topic: z.string() }),
  prompt: async ({ topic }, { knowledge }) => `Topic: ${topic}\n${await formatFindings(topic, knowledge)}`,
});

export const survey = defineTask({
  name: 'survey',
  description: 'Reads pages about a topic, and writes a report',
  input,
  // Each step sees the findings of the steps that completed before it started.
  async run({ topic, pages }, { call }) {
    for (const round of ['first', 'second']) {
      const ids = [1, 2, 3, 4, 5].map((number) => `${round}-${number}`);
      await Promise.all(ids.map((id) => call(researcher, { topic, pages }, { id })));
    }
    return call(writer, { topic });
  },
});

export default defineTeam({
  cadre: 'researchers',
  agents: [researcher, writer],
  tasks: [survey],
});
