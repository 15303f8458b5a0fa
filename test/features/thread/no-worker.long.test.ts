// A sender waits 30 s for a worker before it gives up.
import { CliStage } from '../../support/cli-stage';

let stage: CliStage;
beforeAll(async () => void (stage = await CliStage.start()));
afterAll(() => stage.close());

test('without a worker, `send` throws NoWorker and the messages stay', async () => {
  const thread = (await stage.client()).thread('one', { agent: 'echo' });
  const sent = await Promise.allSettled([thread.send('hi'), thread.send('hi')]);
  expect(sent).toMatchObject([{ reason: { type: 'NoWorker' } }, { reason: { type: 'NoWorker' } }]);
  expect((await thread.messages()).map(({ text, failure }) => failure?.type ?? text)).toEqual(['hi', 'hi']);
});
