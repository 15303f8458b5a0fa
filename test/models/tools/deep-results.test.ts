import { ApplicationFailure } from '@temporalio/common';
import { z } from 'zod';
import { defineTask, defineTeam, modelAgent } from '../../../src';
import { FunctionCache } from '../../../src/activities/run/function-cache';
import { readChatRequest } from '../../../src/features/thread/http/chat-request';
import { recordOutput } from '../../../src/models/tools/tool-output';
import type { AiTool } from '../../../src/models/tools/tool-types';
import { storesOf } from '../../../src/testing/call-agent';
import { executeRun } from '../../../src/testing/local-task/execute-run';
import { LocalTask } from '../../../src/testing/local-task/local-task';
import { modelOfFile } from '../scripted';

const model = modelOfFile();

const nest = (levels: number): string => '['.repeat(levels) + ']'.repeat(levels);
const record = (output: unknown) => recordOutput({} as AiTool, { toolCallId: 'c1', input: {}, output });

test("a tool's result has at most 500 levels", async () => {
  expect(JSON.stringify((await record(JSON.parse(nest(500)))).output)).toBe(nest(500));
  for (const levels of [501, 100_000])
    expect(await record(JSON.parse(nest(levels)))).toEqual({
      output: null,
      modelOutput: { type: 'text', value: expect.stringMatching(/has run.*500 levels/) as string },
    });
});

test.each([
  ['completed', ['book']],
  ['failed', ['book', 'cancel']],
])('a task that has %s after a booking with a deep result has the effects %j', async (kind, expected) => {
  const effects: string[] = [];
  const book = {
    description: 'Books a room',
    input: z.object({}),
    run: (): unknown => (effects.push('book'), JSON.parse(nest(501))),
    compensate: () => void effects.push('cancel'),
  };
  const clerk = modelAgent({
    name: 'clerk',
    description: 'Books rooms',
    model: 'openai/gpt-6-luna',
    instructions: 'Book.',
    tools: { book },
  });
  const job = defineTask({
    name: 'job',
    description: 'Books a room',
    input: z.object({}),
    run: async (_input, { call }) => {
      await call(clerk, 'one room');
      if (kind === 'failed') throw ApplicationFailure.nonRetryable('No flight');
      return null;
    },
  });
  let lastRequest = '';
  model.becomes((request) => {
    const isFirst = lastRequest === '';
    lastRequest = JSON.stringify(request);
    return isFirst ? { kind: 'answer', toolCalls: [{ name: 'book', input: {} }] } : 'done';
  });
  const stores = storesOf({});
  const config = defineTeam({ cadre: 'shop', agents: [clerk], tasks: [job] });
  const task = await LocalTask.prepare('test', 'job', {}, stores.artifacts, { config });
  const log = task.newRecord();
  const functions = new FunctionCache();
  const worker = { ...stores, full: true, accounts: undefined, functions, recordOfRow: () => log };

  const outcome = await executeRun(task.newRun(log, worker), log.state, true, undefined);

  expect({ kind: outcome.kind, effects }).toEqual({ kind, effects: expected });
  expect(lastRequest).toContain('The tool has run, but its result is nested too deeply');
});

test('a circular result does not count as deep', async () => {
  const output: Record<string, unknown> = {};
  output['self'] = output;
  expect(await record(output)).toEqual({ output: { self: null } });
});

test("a browser's result that is nested too deeply becomes the tool's error", async () => {
  const part = `{"type":"tool-read","toolCallId":"c1","state":"output-available","input":{},"output":${nest(100_000)}}`;
  const request = new Request('http://app.test/api/chat', {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: `{"id":"chat","messages":[{"id":"answer","role":"assistant","parts":[${part}]}]}`,
  });
  expect(await readChatRequest(request, { maxMessageBytes: 1e6, maxRequestBytes: 1e6 })).toMatchObject({
    parts: [{ state: 'output-error', errorText: expect.stringContaining('500 levels') as string }],
  });
});
