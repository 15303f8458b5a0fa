import { callTask } from 'cadre/testing';
import config, { refunds } from '../../examples/patterns/tool-approval';
import { modelOfFile } from '../models/scripted';

process.env['CADRE_MODEL'] = 'openai/gpt-6-luna';
const model = modelOfFile();

test.each([
  [40, {}, [40], 'refunded'],
  [120, { '1.approval': 'yes' }, [120], 'refunded'],
  [120, { '1.approval': 'no' }, [], 'A person refused'],
])('a refund of %i dollars with the answers %j pays %j', async (dollars, answers, paid, result) => {
  refunds.clear();
  model.calls.length = 0;
  model.becomes(({ turn }) =>
    turn === 1
      ? { kind: 'answer', toolCalls: [{ name: 'refund', input: { order: '42', dollars } }] }
      : 'Sorry',
  );
  const input = { customer: 'Ada', text: 'The lamp of order 42 is broken.' };
  expect(await callTask('complaint', input, { config, answers })).toBe('Sorry');
  expect([...refunds.values()]).toEqual(paid);
  const { system, messages } = model.calls[1]?.request ?? {};
  expect(system).toContain('write an answer to Ada');
  expect(messages?.map(({ text }) => text)).toEqual([input.text, '', expect.stringContaining(result)]);
});
