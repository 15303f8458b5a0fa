import { callTask } from 'cadre/testing';
import config from '../../examples/patterns/user-context';
import { modelOfFile } from '../models/scripted';

process.env['CADRE_MODEL'] = 'openai/gpt-6-luna';
const model = modelOfFile();

/** The model calls the tool, and answers with its result. */
function ask(id: string, tenant: string): Promise<string> {
  model.calls.length = 0;
  model.becomes(({ turn, messages }) =>
    turn === 1
      ? { kind: 'answer', toolCalls: [{ name: 'listOrders', input: {} }] }
      : JSON.stringify(messages.at(-1)),
  );
  return callTask(
    'support',
    { text: 'My orders?' },
    { config, full: true, context: { user: { id } }, tenant },
  );
}

test.each([
  ['ada', 'acme', 'kettle'],
  ['bob', 'acme', 'piano'],
  ['ada', 'globex', 'canoe'],
])(
  'the tool returns only the orders of %s at %s, and the model sees neither name',
  async (id, tenant, item) => {
    expect((await ask(id, tenant)).match(/kettle|piano|canoe/g)?.filter((one) => one !== item)).toEqual([]);
    expect(model.calls).toHaveLength(2);
    expect(JSON.stringify(model.calls)).not.toMatch(new RegExp(`\\b(${id}|${tenant})\\b`));
  },
);

test('a tenant without money left makes no call, and the error names the tenant', async () => {
  await expect(ask('ada', 'trial')).rejects.toMatchObject({
    type: 'BudgetReached',
    message: expect.stringContaining('The budget of the tenant "trial" for the day'),
  });
  expect(model.calls).toEqual([]);
});
