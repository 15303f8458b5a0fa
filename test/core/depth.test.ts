import { isDeeperThan } from '../../src/core/values/json';
import { planProblems } from '../../src/core/task/plan';
import { parseTaskInput } from '../../src/core/task/input';
import { step } from '../support/agents';

function nested(levels: number, wrap: (inner: unknown) => unknown = (inner) => [inner]): unknown {
  let value: unknown = 1;
  for (let level = 0; level < levels; level++) value = wrap(value);
  return value;
}

const problems = (input: unknown): string[] =>
  planProblems({ steps: [step('a', 'echo', { input })] }, undefined).map(({ message }) => message);

test.each([0, 1, 5])(
  '%d levels are deeper than a lower limit, and not deeper than an equal one',
  (levels) => {
    expect(isDeeperThan(nested(levels), levels)).toBe(false);
    expect(isDeeperThan(nested(levels + 1), levels)).toBe(true);
    expect(isDeeperThan({ a: [nested(levels)] }, levels + 1)).toBe(true);
  },
);

test('a million levels are measured without a stack overflow', () => {
  expect(isDeeperThan(nested(1_000_000), 100)).toBe(true);
});

test.each<[string, (inner: unknown) => unknown]>([
  ['lists', (inner) => [inner]],
  ['objects', (inner) => ({ inner })],
])('a plan of 90 levels of %s is valid, and one of 110 is rejected', (_what, wrap) => {
  expect(problems(nested(90, wrap))).toEqual([]);
  expect(problems(nested(110, wrap))).toEqual([expect.stringContaining('levels')]);
});

test('values that are not JSON, or far too deep, are rejected', () => {
  const circle: unknown[] = [];
  circle.push(circle);
  const cases = [
    [circle, 'JSON'],
    [1n, 'JSON'],
    [nested(100_000), 'levels'],
  ] as const;
  for (const [input, problem] of cases) {
    expect(problems(input)).toEqual([expect.stringContaining(problem)]);
    const act = (): unknown => parseTaskInput({ goal: 'g', plan: { steps: [step('a', 'echo', { input })] } });
    expect(act).toThrow(
      expect.objectContaining({ type: expect.stringMatching(/^(Input|Plan)Invalid$/) as string }),
    );
  }
});
