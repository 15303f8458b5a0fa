import { taskAccount } from '../../src/core/budget/budget';
import { displayAgent, displayMessage, displayStep, findStepId } from '../../src/core/naming/display-names';

test.each([
  ['support.support--refund-2', 'support.refund-2'],
  ['lead.front-desk.front-desk--book-room', 'lead.front-desk.book-room'],
  ['lead.car', 'lead.car'],
  ['my--step', 'my--step'],
])('the step %s is shown as %s, and both find it', (id, shown) => {
  const steps = [{ id: 'run' }, { id }];
  expect([displayStep(id), findStepId(shown, steps), findStepId(id, steps)]).toEqual([shown, id, id]);
});

test("a tool's step is also found by the spelling of the workbench", () => {
  const steps = [{ id: 'desk.desk--book-van' }, { id: 'desk.desk--book-van-2' }, { id: 'desk.car-hire' }];
  const typed = ['desk.bookVan', 'desk.book_van-2', 'desk.carHire'];
  expect(typed.map((one) => findStepId(one, steps))).toEqual([
    'desk.desk--book-van',
    'desk.desk--book-van-2',
    'desk.carHire',
  ]);
});

test("an id goes before another step's name", () => {
  expect(findStepId('a.b', [{ id: 'a.a--b' }, { id: 'a.b' }])).toBe('a.b');
});

test('the agents of tools and maps are named after the tool and the task', () => {
  expect(displayAgent('support--refund')).toBe('support.refund');
  expect(displayAgent('cadreMap', { map: { task: 'classify' } })).toBe('classify');
});

test.each([
  ['third.resume', 'third/1', 'The budget for the task "third"'],
  ['child', 'child/2', 'The budget that the task "child" inherits'],
  [`turn-${'0'.repeat(32)}`, undefined, 'The budget of the thread'],
  [undefined, undefined, 'The budget'],
])('the message of %s names the budget without its hash', (task, root, budget) => {
  const recorded = `Step "map" (cadreMap) failed: The budget ${taskAccount('third/1')} allows 10 calls`;
  expect(displayMessage(recorded, task, root)).toBe(`Step "map" failed: ${budget} allows 10 calls`);
});
