import { Command } from 'commander';
import { z } from 'zod';
import { defineTask } from '../../../src/activities/tasks/define-task';
import { step } from '../../../src/activities/tasks/step';
import { runCommand } from '../../../src/cli/commands/run';
import { RUN_OPTIONS, choiceLines, fieldsUsage, readFields } from '../../../src/cli/task/task-fields';
import { agent } from '../../support/agents';
import { TemporaryFolder } from '../../support/temporary-folder';

const echo = agent('echo', (input) => input);
const task = (input: z.ZodObject) =>
  defineTask({ name: 'ship', description: 'Ships', input, plan: (given) => step(echo, given) });

test('RUN_OPTIONS has every option of cadre run', () => {
  const program = new Command();
  runCommand(program, async () => undefined);
  const names = program.commands.flatMap(({ options }) => options.map(({ long }) => long?.slice(2)));
  expect(new Set<string | undefined>(RUN_OPTIONS)).toEqual(new Set([...names, 'help']));
});

test('the usage of a task gives a field in --input if an option of cadre run has its name', () => {
  const version = z.string();
  expect(fieldsUsage(task(z.object({ version, address: z.string(), id: z.number().optional() })))).toBe(
    `--version <string> --input '{ "address": <string>, "id": <number> }'`,
  );
  expect(fieldsUsage(task(z.object({ version, id: z.number().optional() })))).toBe(
    `--version <string> [--input '{ "id": <number> }']`,
  );
});

const order = defineTask({
  name: 'order',
  description: 'Orders',
  input: z.object({ count: z.number(), zip: z.string(), sizes: z.array(z.number()) }),
  plan: (given) => step(echo, given),
});

test('a number with separators is rejected, and a text keeps them', () => {
  expect(readFields(['--count', '5', '--zip', '02139'], undefined, order)).toEqual({
    count: 5,
    zip: '02139',
  });
  expect(readFields(['--zip', '1.000'], undefined, order)).toEqual({ zip: '1.000' });
  expect(() => readFields(['--count', '1.000'], undefined, order)).toThrow(
    'Expected --count to be a number written as 1000 or 1.0000, got "1.000"',
  );
  expect(() => readFields(['--count', '0,5'], undefined, order)).toThrow(/written as 0\.5, got "0,5"/);
});

test('--input is JSON, or a file with it', () => {
  const folder = new TemporaryFolder();
  try {
    const file = folder.write('input.json', '\ufeff{ "zip": "02139" }\r\n');
    expect(readFields([], file, order)).toEqual({ zip: '02139' });
    expect(readFields([], '\ufeff{ "zip": "02139" }', order)).toEqual({ zip: '02139' });
    folder.write('input.json', '{');
    expect(() => readFields([], file, order)).toThrow(/^The file .*input\.json of --input is not JSON: /);
    expect(() => readFields([], 'nowhere.json', order)).toThrow(/^--input is not JSON: /);
  } finally {
    folder.remove();
  }
});

test('the usage names the allowed values if they are few', () => {
  const tone = z.enum(['plain', 'playful']);
  expect(fieldsUsage(task(z.object({ tone })))).toBe('--tone <plain|playful>');
  const country = z.enum(Array.from({ length: 50 }, (_, index) => `country-${index}`));
  expect(fieldsUsage(task(z.object({ country })))).toBe('--country <string>');
});

test('choices are shown for nullable enums, unions of literals, long enums, lists and objects', () => {
  const size = z.enum(['s', 'm']);
  const long = ['billing', 'shipping', 'returns', 'technical support'];
  const sort = task(
    z.object({
      size: size.nullable(),
      level: z.union([z.literal(1), z.literal(2)]),
      desk: z.enum(long),
      boxes: z.array(z.object({ size })),
    }),
  );
  expect(fieldsUsage(sort)).toContain('--size <s|m|null> --level <1|2>');
  expect(choiceLines(sort)).toEqual([`desk: ${long.join(' | ')}`, 'boxes[].size: s | m']);
});
