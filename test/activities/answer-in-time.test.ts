import { answerInTime } from '../../src/activities/budget/answer-in-time';
import { CadreError } from '../../src/core/errors/failures';

const never = () => new Promise<never>(() => undefined);
const fail = () => Promise.reject(new CadreError('ArtifactsUnavailable', 'down'));
afterEach(() => jest.useRealTimers());

test.each([
  ['task.abc', 'ArtifactsUnavailable', 'fails', fail],
  ['task.abc', 'ArtifactsUnavailable', 'hangs', never],
  ['task.abc', 'NoWorker', 'answers', () => Promise.resolve()],
  ['cadre', 'NoWorker', 'fails', fail],
])('the silent account %s is reported as %s if the store %s', async (account, type, _how, readStored) => {
  jest.useFakeTimers();
  const error = answerInTime(account, never(), new AbortController().signal, readStored).catch(
    (one: unknown) => one,
  );
  await jest.advanceTimersByTimeAsync(40_000);
  expect(await error).toMatchObject({ type });
});
