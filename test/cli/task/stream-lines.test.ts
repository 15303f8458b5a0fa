import { Output } from '../../../src/cli-kit/output';
import { StreamLines } from '../../../src/cli-kit/task/stream-lines';
import type { StreamedText } from '../../../src/client/streams/task-stream';
import type { LoggedTaskEvent } from '../../../src/core/event-log/projection';

let written: string[];
let lines: StreamLines;
beforeEach(() => {
  written = [];
  const output = new Output(false);
  jest.spyOn(output, 'line').mockImplementation((text) => void written.push(text ?? ''));
  lines = new StreamLines(output);
});

let now = 0;
function streams(text: string, more: Partial<StreamedText> = {}): void {
  lines.write({ step: 'write', agent: 'writer', attempt: 1, text, time: (now += 1), ...more });
}

function happens(event: object): void {
  lines.end({ number: 1, time: (now += 1), ...event } as unknown as LoggedTaskEvent);
}

/** Returns the text after the name of the step. */
const texts = (): string[] => written.map((line) => line.slice(line.indexOf('│') + 2));

test('lines are written when they are complete, after the name of their step', () => {
  streams('Good ');
  expect(written).toEqual([]);
  streams('day.\nAnd ');
  streams('more.\n\n', { step: 'check' });
  expect(written).toEqual(['        write         │ Good day.', '        check         │ more.']);
});

test('the rest of a line is written before the event that ends its step', () => {
  streams('Good ');
  streams('day', { step: 'check' });
  happens({ type: 'stepCompleted', step: 'write' });
  expect(texts()).toEqual(['Good']);
  happens({ type: 'taskCompleted' });
  expect(texts()).toEqual(['Good']);
});

test('the text of a planner or a voter ends with its event', () => {
  streams('a plan', { step: 'plan' });
  happens({ type: 'planned' });
  streams('yes', { step: 'vote/1' });
  happens({ type: 'ballotCast', step: 'vote' });
  expect(texts()).toEqual(['a plan', 'yes']);
});

test('a long line is broken at a space, or after 100 characters', () => {
  streams(`${'word '.repeat(30)}\n${'x'.repeat(150)}`);
  happens({ type: 'stepCompleted', step: 'write' });
  expect(texts()).toEqual([
    'word '.repeat(20).trim(),
    'word '.repeat(10).trim(),
    'x'.repeat(100),
    'x'.repeat(50),
  ]);
});

test('missed text is marked, and another attempt starts a new line', () => {
  streams('Good ');
  streams('day', { skipped: 7 });
  streams('Yes\n', { attempt: 2 });
  expect(texts()).toEqual(['Good … day', 'Yes']);
});

test('streamed text cannot control the terminal', () => {
  streams('a\u001b[2J\u0007b\r\u001b[31mc\n');
  expect(texts()).toEqual(['a [2J b [31mc']);
});
