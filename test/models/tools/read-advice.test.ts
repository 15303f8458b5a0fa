// A failure and a warning advise `effect: 'read'` only for a tool that may be a read.
import { z } from 'zod';
import { defineTask, defineTeam, modelAgent } from '../../../src';
import { callTask } from '../../../src/testing';
import { serverOfFile } from '../mcp/local-server';
import { modelOfFile } from '../scripted';

const model = modelOfFile();
const server = serverOfFile();

const ADVICE = "If db_get changes nothing, set `effect: 'read'` on it";
const input = z.object({});
const run = (): never => {
  throw new Error('503');
};

const ownTool = (fields: object) => (rights: object) => ({
  tools: { db_get: { description: 'Gets', input, run, ...fields, ...rights } },
});
const mcpTool = (annotations: object) => (rights: object) => {
  server.tools = { get: { run, annotations } };
  return { mcp: { db: { url: server.url, tools: { get: rights } } } };
};

/** Returns the task's failure, or its warnings. */
async function readMessages(options: object): Promise<string[]> {
  model.becomes(({ turn }) =>
    turn === 1 ? { kind: 'answer', toolCalls: [{ name: 'db_get', input: {} }] } : 'done',
  );
  const common = { description: 'Reports', instructions: 'Report.', model: 'openai/gpt-6-luna' };
  const agent = modelAgent({ name: 'reporter', ...common, ...options });
  const task = defineTask({
    name: 'job',
    description: 'Reports',
    input,
    run: (_, { call }) => call(agent, 'Go'),
  });
  const messages: string[] = [];
  await callTask(
    'job',
    {},
    {
      config: defineTeam({ agents: [agent], tasks: [task] }),
      onEvent: (event) => {
        if (event.type === 'taskCompleted')
          messages.push(...(event.warnings ?? []).map(({ message }) => message));
      },
    },
  ).catch((error: Error) => messages.push(error.message));
  return messages;
}

describe.each([
  ['WorkIncomplete', {}, /A call of db_get did not complete/],
  ['a warning', { onFailure: 'return' }, /^reporter had a call of db_get that failed/],
])('%s', (_message, rights, text) => {
  test.each([
    ['advises a read for a tool without `effect`', ownTool({}), true],
    ['advises a read for an MCP tool without hints', mcpTool({}), true],
    ['advises none for a declared write', ownTool({ effect: 'write' }), false],
    ['advises none for a write by a function', ownTool({ effect: () => 'write' }), false],
    ['advises none for a tool with `compensate`', ownTool({ compensate: () => undefined }), false],
    ["advises none for a server's write", mcpTool({ readOnlyHint: false }), false],
    ["advises none for a server's destructive tool", mcpTool({ destructiveHint: true }), false],
  ])('%s', async (_what, makeOptions, isAdvised) => {
    const messages = await readMessages(makeOptions(rights));
    expect(messages[0]).toMatch(text);
    expect(new Set(messages.map((message) => message.includes(ADVICE)))).toEqual(new Set([isAdvised]));
  });
});
