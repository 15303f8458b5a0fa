import type { TaskHandle } from '../../../src/assembly/task-handle';
import { Output } from '../../../src/cli-kit/output';
import { formatTeam, readTeam } from '../../../src/cli/task/team-lines';
import type { Stored } from '../../../src/core/values/stored';
import { INITIAL_TASK_STATE, type StepState, type TaskState } from '../../../src/core/event-log/state';
import type { ArtifactStore } from '../../../src/storage/artifact-store';

/** Returns the lines for completed steps with these states, and the number of reads. The store has only `sha256:0`. */
async function show(ends: readonly StepState[]): Promise<{ lines: string[]; reads: number }> {
  const state: TaskState = {
    ...INITIAL_TASK_STATE,
    plan: { steps: ends.map((_end, index) => ({ id: `s${index}`, agent: 'clerk', instruction: '' })) },
    steps: Object.fromEntries(ends.map((end, index) => [`s${index}`, end])),
  };
  const get = jest.fn(({ artifact }: { artifact: string }) =>
    artifact === 'sha256:0'
      ? Promise.resolve(Buffer.from('"Filed."'))
      : Promise.reject(new Error('It is down')),
  );
  const team = await readTeam({} as TaskHandle, state, { get } as unknown as ArtifactStore);
  return { lines: formatTeam(team, () => 'completed', new Output(false)), reads: get.mock.calls.length };
}

const completed = (output: Stored): StepState & { kind: 'completed' } => ({ kind: 'completed', output });

test('a thousand steps cause 32 reads, and a value that is not read shows its size', async () => {
  const ends = Array.from({ length: 1000 }, (_, index) =>
    completed({ artifact: `sha256:${index}`, bytes: 300 }),
  );
  const { lines, reads } = await show(ends);
  expect(reads).toBe(32);
  expect(lines.slice(2, 5)).toEqual([
    '│ out Filed.',
    's1    clerk  completed',
    '│ out (300 B in the artifact store)',
  ]);
  expect(lines).toHaveLength(1 + 1000 + 50 + 1);
});

test('a large value is not read', async () => {
  expect((await show([completed({ artifact: 'sha256:0', bytes: 300_000 })])).reads).toBe(0);
});

test('an agent that fell silent does not appear as completed', async () => {
  const report = { silent: true as const, calls: [{ name: 'book', done: 1 }] };
  const { lines } = await show([{ ...completed({ value: '' }), report }]);
  expect(lines.slice(1)).toEqual([
    's0    clerk  fell silent',
    '│ out (empty)',
    '│ !   gave no answer (book: 1 done)',
  ]);
});
