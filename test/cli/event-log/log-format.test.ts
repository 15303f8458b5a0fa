// Unit tests of the lines of a log over several runs. Logs of one run are tested in log-files.test.ts.
import { writeEvents } from '../../../src/cli/event-log/log-format';
import { Output } from '../../../src/cli-kit/output';
import type { LoggedTaskEvent } from '../../../src/core/event-log/projection';

async function* eventsOf(...runs: readonly string[]): AsyncGenerator<LoggedTaskEvent> {
  const entry = { time: 0, actor: 'task', eventId: 1, type: 'cancelRequested' } as const;
  for (const [index, runId] of runs.entries()) yield { ...entry, number: index + 1, runId };
}

async function linesOf(events: AsyncIterable<LoggedTaskEvent>, isWanted = () => true): Promise<string[]> {
  let text = '';
  const written = jest.spyOn(process.stdout, 'write').mockImplementation((chunk) => {
    text += String(chunk);
    return true;
  });
  try {
    await writeEvents(events, isWanted, new Output(false));
  } finally {
    written.mockRestore();
  }
  return text.trimEnd().split('\n');
}

test('the next run is named, because its event ids start again', async () => {
  const lines = await linesOf(eventsOf('one', 'one', 'two'));
  expect(lines.map((line) => line.trim().split(/ +/).slice(0, 2))).toEqual([
    ['#', 'TIME'],
    ['1', '1970-01-01T00:00:00.000'],
    ['2', '1970-01-01T00:00:00.000'],
    ['run', 'two'],
    ['3', '1970-01-01T00:00:00.000'],
  ]);
});

test('a log without events is reported', async () => {
  expect(await linesOf(eventsOf())).toEqual(['No events']);
  expect(await linesOf(eventsOf('one'), () => false)).toEqual(['None of the 1 event matches']);
});
