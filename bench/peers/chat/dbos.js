/** A hand-written loop on DBOS. Each model call and each tool call is a step, and the pieces go through a durable stream. */
import { setImmediate as yieldTurn, setTimeout as delay } from 'node:timers/promises';
import { createOpenAICompatible } from '@ai-sdk/openai-compatible';
import { DBOS } from '@dbos-inc/dbos-sdk';
import { createUIMessageStreamResponse, streamText } from 'ai';
import { z } from 'zod';
import { serve, settings } from '../../chat/serve.js';
import { INSTRUCTIONS, lookUp } from '../../chat/work.js';
import { loadMessages, saveMessages } from './messages.js';
import { createRoutes } from './routes.js';

const STREAM = 'page';
const MAX_STEPS = 5;
const model = createOpenAICompatible({ name: 'local', baseURL: process.env.MODEL_URL })('chat');
const tools = { order: { description: 'Looks up an order', inputSchema: z.object({ order: z.string() }) } };

/** Writes `chunks` in groups, one per interval. The first text and the last group do not wait for the interval. */
async function writeChunks(chunks) {
  const waiting = [];
  let writing;
  const { promise: ended, resolve: end } = Promise.withResolvers();
  const flush = async () => {
    await yieldTurn();
    while (waiting.length > 0) {
      const group = waiting.splice(0);
      const hasText = group.some(({ type }) => type === 'text-delta');
      const pause = hasText && Promise.race([delay(settings.interval), ended]);
      await DBOS.writeStream(STREAM, group);
      await pause;
    }
    writing = undefined;
  };
  for await (const chunk of chunks) {
    waiting.push(chunk);
    writing ??= flush();
  }
  end();
  await writing;
}

async function* readChunks(id) {
  for await (const group of DBOS.readStream(id, STREAM)) yield* group;
}

async function callModel(chat, added) {
  // The step loads the chat itself, so that no checkpoint has a copy of it.
  const messages = [...(await loadMessages(chat)), ...added];
  const result = streamText({ model, tools, instructions: INSTRUCTIONS, messages });
  await writeChunks(result.toUIMessageStream({ sendStart: added.length === 0, sendFinish: false }));
  return { messages: await result.responseMessages, calls: await result.toolCalls };
}

async function callTool({ toolCallId, toolName, input }) {
  const value = lookUp(input);
  await DBOS.writeStream(STREAM, [{ type: 'tool-output-available', toolCallId, output: value }]);
  const result = { type: 'tool-result', toolCallId, toolName, output: { type: 'json', value } };
  return { role: 'tool', content: [result] };
}

async function runTurn(chat, id) {
  const added = [];
  for (let step = 0; step < MAX_STEPS; step += 1) {
    const { messages, calls } = await DBOS.runStep(() => callModel(chat, added), { name: 'model' });
    added.push(...messages);
    if (calls.length === 0) break;
    for (const call of calls) added.push(await DBOS.runStep(() => callTool(call), { name: 'tool' }));
  }
  await DBOS.runStep(() => saveMessages(chat, id, added), { name: 'save' });
  await DBOS.writeStream(STREAM, [{ type: 'finish' }]);
  await DBOS.closeStream(STREAM);
}

const turn = DBOS.registerWorkflow(runTurn, { name: 'turn' });

async function answer(chat, id) {
  await DBOS.startWorkflow(turn, { workflowID: id })(chat, id);
  return createUIMessageStreamResponse({ stream: ReadableStream.from(readChunks(id)) });
}

DBOS.setConfig({
  name: 'shop',
  systemDatabaseUrl: process.env.DATABASE_URL,
  logLevel: 'error',
  runAdminServer: false,
});
await DBOS.launch();
await serve(await createRoutes(answer));
