import { CadreClient } from 'cadre/client';
import { TestCadre } from 'cadre/testing';
import config, { poll, sent, unread } from '../../examples/patterns/monitor';
import { modelOfFile } from '../models/scripted';
import { until } from '../support/cli';

process.env['CADRE_MODEL'] = 'openai/gpt-6-luna';
const model = modelOfFile();

test('polls continue while a mail waits for a person, and no mail is answered twice', async () => {
  model.becomes(() => 'On its way');
  const team = await TestCadre.create(config);
  const { client } = team;
  jest.spyOn(CadreClient, 'connect').mockResolvedValue(client);
  const closing = jest.spyOn(client, 'close').mockResolvedValue();
  const runPoll = async () => (await client.start('poll', poll.schedule?.settings.input as object)).result();
  const approve = async (id: string): Promise<void> => {
    const task = client.task(`reply-${id}`);
    await until(async () => (await task.describe()).state.phase.kind === 'awaitingApproval');
    await task.answer('sender', 'yes', { hash: (await task.question('sender')).hash });
    await task.result();
  };
  try {
    await runPoll();
    // The first mail is unread again, as after a poll that was interrupted.
    unread.set('m1', 'Where is my lamp?').set('m2', 'Where is my desk?');
    await runPoll();
    await approve('m2');
    expect([...sent.values()]).toEqual(['m2: On its way']);
    await approve('m1');
    expect([...sent.values()]).toEqual(['m2: On its way', 'm1: On its way']);
    expect([unread.size, model.calls.length]).toEqual([0, 2]);
  } finally {
    closing.mockRestore();
    await team.close();
  }
});
