// An edit hides a turn that still asks a question, with a real server, a worker and a scripted model.
import { z } from 'zod';
import { modelAgent } from '../../../../src';
import { listOpenQuestions } from '../../../../src/features/thread/http/approvals';
import { chatHandler } from '../../../../src/entries/http';
import { ScriptedModel } from '../../../../src/testing';
import { until } from '../../../support/cli';
import { type ServerCadre, startServerCadre } from '../../../support/server-cadre';

const support = modelAgent({
  name: 'support',
  description: 'For tests',
  instructions: 'Help.',
  model: ScriptedModel.imitate('openai/gpt-6-luna', ({ messages }) =>
    messages.at(-1)?.text === 'Locate me'
      ? { kind: 'answer', toolCalls: [{ name: 'locate', input: {} }] }
      : 'Done.',
  ),
  tools: {
    locate: { description: 'Runs in the browser', input: z.object({}), trusted: true, effect: 'read' },
  },
});

let cadre: ServerCadre;
beforeAll(async () => {
  cadre = await startServerCadre([support]);
});
afterAll(() => cadre.close());

/** Resumes the chat, and reads its stream until it has `text`. */
async function resumeUntil(text: string, { readOnly }: { readOnly: boolean }): Promise<void> {
  const handler = chatHandler({
    client: () => cadre.client,
    authorize: () => ({ thread: 'chat', agent: 'support', readOnly }),
  });
  const headers = { cadre: encodeURIComponent(JSON.stringify({ id: 'page', position: [] })) };
  const { body } = await handler(new Request('http://app.test/api/chat/chat/stream', { headers }));
  let received = '';
  for await (const piece of body?.pipeThrough(new TextDecoderStream()) ?? []) {
    received += piece;
    if (received.includes(text)) break;
  }
  expect(received).toContain(text);
}

test("a visitor leaves the question of a replaced turn open, and the owner's page dismisses it", async () => {
  const thread = cadre.client.thread('chat', { agent: 'support' });
  const replaced = await thread.submit({ id: 'first', text: 'Locate me', answers: ['browser'] });
  await until(async () => (await listOpenQuestions(replaced)).length === 1);
  const edit = await thread.submit({ text: 'Hello', replaces: 'first', answers: ['browser'] });

  // The handler deals with hidden turns before it starts the answer to the edit.
  await resumeUntil(`"messageId":"${edit.id}"`, { readOnly: true });
  expect(await listOpenQuestions(replaced)).toHaveLength(1);

  await resumeUntil('"type":"finish"', { readOnly: false });
  expect([await listOpenQuestions(replaced), await edit.result()]).toEqual([[], 'Done.']);
});
