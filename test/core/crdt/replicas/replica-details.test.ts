// Unit tests of the details that the Web UI shows about an agent.
import { agentDetails } from '../../../../src/core/crdt/replicas/replica-details';
import { evolveAgent, newAgent, rememberedEvent } from '../../../../src/core/crdt/replicas/replica-state';
import { MESSAGE_VERSION } from '../../../../src/core/crdt/replicas/replica-messages';

const AT = Date.UTC(2026, 0, 31, 12);

test('a new agent has two lines that say so', () => {
  const joined = evolveAgent(newAgent('cadre', 'ada', 'ada:1'), { type: 'joined', at: AT }).state;
  expect(agentDetails(joined)).toBe(
    '**ada** gossips with no other replica yet\n\ntasks remembered: 0; decisions: 0\n\n\u00a0',
  );
});

test('the last decisions and the knowledge are tables, and text from agents is not rendered as Markdown', () => {
  const decisions = Array.from({ length: 7 }, (_none, index) => {
    return { type: 'noted', rationale: `a|b\n${index}`, task: 'a_task', step: 's' };
  });
  const operations = [{ type: 'gSet', name: 'a|set', add: 'x' } as const];
  const message = { version: MESSAGE_VERSION, id: 'one', task: 'a_task', decisions, operations };
  const { state } = evolveAgent(newAgent('cadre', 'ada', 'ada:1'), rememberedEvent(message, AT));
  const lines = agentDetails(state).split('\n');
  expect(lines[2]).toBe('tasks remembered: 1, the last at 2026-01-31 12:00:00 UTC; decisions: 7');
  expect(lines.slice(4, 7)).toEqual([
    '| decided | what | why | task |',
    '|---|---|---|---|',
    String.raw`| 2026-01-31 12:00:00 UTC | noted | a\|b 6 | a\_task |`,
  ]);
  expect(lines.filter((line) => line.includes('noted'))).toHaveLength(5);
  expect(lines).toContain(String.raw`| a\|set | gSet | 1 |`);
});
