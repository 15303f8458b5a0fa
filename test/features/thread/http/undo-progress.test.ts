import { UndoProgress } from '../../../../src/features/thread/http/undo-progress';

// The page of a cancelled turn gets no more approvals or browser calls.
test('a turn counts as cancelled with its answer, and not with a step of a delegate', () => {
  const progress = new UndoProgress({ readUndoneCalls: () => Promise.resolve([]) }, 'turn', { calls: [] });
  const cancelled = { type: 'step', state: 'cancelled', agent: 'a', cursor: '' } as const;
  progress.add({ ...cancelled, step: 'answer.clerk.search', caller: 'answer.clerk' });
  expect(progress.isCancelled).toBe(false);
  progress.add({ ...cancelled, step: 'answer' });
  expect(progress.isCancelled).toBe(true);
});
