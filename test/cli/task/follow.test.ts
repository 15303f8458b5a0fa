// Tests what a command prints about the server that it started.
import { EXIT } from '../../../src/cli-kit/exit';
import { withTeam } from '../../../src/cli-kit/task/follow';
import { Output } from '../../../src/cli-kit/output';

const stop = jest.fn(() => Promise.resolve());
const close = jest.fn(() => Promise.resolve());
let origin: 'started' | 'running';

jest.mock('../../../src/cli-kit/session', () => ({
  openSessionWithServer: () =>
    Promise.resolve({ config: { cadre: 'press' }, server: { origin, address: 'here', stop }, close }),
}));
jest.mock('../../../src/cli-kit/with-worker', () => ({ hasWorker: () => Promise.resolve(true) }));

async function linesAfter(code: number): Promise<string> {
  stop.mockClear();
  const output = new Output(false);
  const line = jest.spyOn(output, 'line').mockImplementation(() => undefined);
  expect(await withTeam({ worker: false }, output, () => Promise.resolve(code))).toBe(code);
  expect(stop).toHaveBeenCalled();
  return line.mock.calls.flat().join('\n');
}

test('after Ctrl-C, a command that started the server names the two commands that continue the task', async () => {
  origin = 'started';
  expect(await linesAfter(EXIT.interrupted)).toMatch(
    /server .* stops, too.*`npx --no-install cadre server` .*`npx --no-install cadre worker`/,
  );
});

test('after its end, a command that started the server says how to open the Web UI again', async () => {
  origin = 'started';
  expect(await linesAfter(1)).toMatch(/stops now.*`npx --no-install cadre server`/);
});

test('a command that found a running server prints neither', async () => {
  origin = 'running';
  expect(await linesAfter(EXIT.interrupted)).not.toContain('npx --no-install cadre server');
});
