// Tests the account that a lead reads after its delegate has failed.
import type { AnyAgent } from '../../../src/activities/define-agent';
import { defineTeam } from '../../../src/activities/team/define-team';
import { callTask } from '../../../src/testing/call-task';
import { type Move, begun, makeAgent, makeTask, standing, tools, useMoves } from './travel';

const model = useMoves();
const UNDONE = 'These calls were undone and have no effect';
const STAYS = 'These calls ran, so check their effects before you rely on them or repeat them';
const UNKNOWN = 'These calls may have had an effect, so check before you repeat them';

const clerk = makeAgent('clerk');
const leadOf = (agent: AnyAgent, more: object = {}, options: object = {}) =>
  makeAgent('lead', { agents: [{ agent, onFailure: 'return', ...options }], ...more });
const lastLine = () => model.read()?.split('\n').at(-1);

/** Rejects if a person is asked. */
function play(lead: AnyAgent, moves: Record<string, Move[]>, ...others: AnyAgent[]): Promise<unknown> {
  model.script(moves);
  const config = defineTeam({ agents: [lead, ...others], tasks: [makeTask(lead)] });
  return callTask('run-lead', {}, { config, full: true });
}

describe('the caller of a failed delegate', () => {
  test('reads what was undone, what stays and what is unknown', async () => {
    await play(leadOf(clerk), {
      lead: ['clerk'],
      clerk: ['search seat mail mail:Oslo', 'mail:lost', 'crash'],
    });
    expect(lastLine()).toBe(`[${UNDONE}: clerk--seat. ${STAYS}: mail (2 calls). ${UNKNOWN}: mail.]`);
    expect(model.read()).toMatch(/failed: Broken\n[^\n]*$/);
  });

  test('reads only the error if no write began', async () => {
    await play(leadOf(clerk), { lead: ['clerk'], clerk: ['search', 'crash'] });
    expect(lastLine()).toMatch(/failed: Broken$/);
  });

  test('reads of the write that has ended the delegate', async () => {
    const writer = makeAgent('clerk', { tools: { crash: { ...tools.crash, effect: 'write' } } });
    await play(leadOf(writer), { lead: ['clerk'], clerk: ['crash'] });
    expect(lastLine()).toBe(`[${UNKNOWN}: crash.]`);
  });

  test.each([
    ['has failed', ['hotel visa', 'mail', 'crash'], []],
    ['has completed', ['hotel visa', 'mail'], ['crash']],
  ])('reads the work of a nested delegate that %s', async (_case, moves, later) => {
    const manager = makeAgent('manager', { agents: [clerk] });
    await play(leadOf(manager), { lead: ['manager'], manager: ['clerk', ...later], clerk: moves });
    expect(lastLine()).toBe(`[${UNDONE}: hotel. ${STAYS}: mail, visa.]`);
  });

  test('reads that code around a model may have written', async () => {
    const wrapped: typeof clerk = { ...clerk, act: (input, context) => clerk.act(input, context) };
    await play(leadOf(wrapped), { lead: ['clerk'], clerk: ['crash'] });
    expect(lastLine()).toBe(`[${UNKNOWN}: clerk.]`);
  });

  test('may call it again under max if all its work is undone', async () => {
    const moves = { lead: ['clerk', 'clerk'], clerk: ['seat', 'crash', 'seat'] };
    await play(leadOf(clerk, { calls: { clerk: 1 } }), moves);
    expect([begun(), standing()]).toEqual([['seat', 'seat'], ['seat']]);
  });

  test.each(['mail', 'mail:lost', 'visa', 'visa:lost'])('may not exceed max if %s stays', async (move) => {
    const moves = { lead: ['clerk', 'clerk'], clerk: ['seat', move, 'crash', 'seat'] };
    await play(leadOf(clerk, { calls: { clerk: { max: 1 } } }), moves);
    expect(lastLine()).toContain('its limit of 1 call is reached');
  });

  test('writes without a question if the whole team is trusted', async () => {
    const moves = { lead: ['clerk', 'mail clerk'], clerk: ['seat', 'crash', 'seat'] };
    expect(await play(leadOf(clerk), moves)).toBe('Done.');
  });

  test('asks before a write if the failure may quote an untrusted agent', async () => {
    const middle = makeAgent('middle', { agents: [makeAgent('clerk', { trusted: false })] });
    const manager = makeAgent('manager', { agents: [middle] });
    const moves = { lead: ['manager', 'mail'], manager: ['middle'], middle: ['clerk'], clerk: ['crash'] };
    await expect(play(leadOf(manager), moves)).rejects.toThrow('May the tool mail run');
  });
});

test('the caller of a replaced delegate reads the work of both agents', async () => {
  const skills = ['travel'];
  const moves = { lead: ['clerk'], clerk: ['seat mail', 'crash'], backup: ['seat mail'] };
  await play(leadOf(makeAgent('clerk', { skills })), moves, makeAgent('backup', { skills }));
  expect(lastLine()).toBe(
    `[backup took over from clerk.] [${UNDONE}: clerk--seat. ${STAYS}: mail, backup--seat.]`,
  );
});

test('a delegate that remembers reads once what stays of its failed call', async () => {
  const moves = { lead: ['clerk', 'clerk', 'clerk'], clerk: ['mail', 'crash'] };
  await play(leadOf(clerk, {}, { remembers: true }), moves);
  const [first, , second = '', third] = model
    .requests()
    .filter(({ system }) => system.startsWith('clerk'))
    .map(({ messages }) => messages[0]?.text);
  expect(second).toBe(`[An earlier call of you has failed. ${STAYS}: mail.]\n\n${first}`);
  expect(third?.split(STAYS)).toHaveLength(2);
});
