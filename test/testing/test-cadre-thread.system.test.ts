// The time-skipping server cannot wait for new events of a history, but threads and live output need them.
import { z } from 'zod';
import { defineTeam, modelAgent } from '../../src';
import { TestCadre } from '../../src/testing';
import { modelOfFile } from '../models/scripted';

const model = modelOfFile();

test('a test follows a turn that waits for an approval, and gets each event once', async () => {
  model.becomes(({ turn }) =>
    turn === 1 ? { kind: 'answer', toolCalls: [{ name: 'refund', input: {} }] } : 'Refunded.',
  );
  const support = modelAgent({
    name: 'support',
    description: 'Helps',
    model: 'openai/gpt-6-luna',
    instructions: 'Help.',
    tools: { refund: { description: 'Refunds', input: z.object({}), approval: true, run: () => 'done' } },
  });
  const team = await TestCadre.create(defineTeam({ agents: [support] }));
  try {
    const turn = await team.client.thread('late', { agent: 'support' }).send('My order is late.');
    const followed = [];
    for await (const event of turn.events({ follow: true })) {
      followed.push(event);
      if (event.type === 'questionAsked') await turn.answer(event.step, 'yes', { hash: event.hash });
    }
    const recorded = [];
    for await (const event of turn.events()) recorded.push(event);

    expect(followed).toEqual(recorded);
    expect(await turn.result()).toBe('Refunded.');
  } finally {
    await team.close();
  }
});
