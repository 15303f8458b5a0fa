// Runs the examples of the board and of memory: first the assistant on one worker, then both demos like a user.
import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { TestCadre } from 'cadre/testing';
import config from '../../examples/assistant/cadre.config';
import { answer as answerUser } from '../../examples/assistant/script';
import { modelOfFile } from '../models/scripted';
import { codeBlocks } from '../docs/code-blocks';
import { Cli, ROOT } from '../support/cli';
import { startDevServer } from '../support/dev-server';
import { TemporaryFolder } from '../support/temporary-folder';

const folder = TemporaryFolder.ofEachTest();
const model = modelOfFile();
let team: TestCadre;

beforeAll(async () => {
  team = await TestCadre.create(config);
});
afterAll(() => team.close());

/** Sends the message in a new thread, and returns the answer. */
async function chat(id: string, text: string): Promise<string> {
  model.becomes(answerUser);
  model.calls.length = 0;
  const thread = team.client.thread(randomUUID(), { agent: 'assistant', context: { user: { id } } });
  return (await thread.send(text)).result();
}

/** Returns the contents of all records in a folder of the artifact store. */
async function readRecords(prefix: string): Promise<string> {
  const { artifacts } = team.client;
  let all = '';
  for await (const { name } of artifacts.listRecords?.(prefix) ?? [])
    all += Buffer.from((await artifacts.recall(name)) ?? []).toString();
  return all;
}

const readRequests = (): string => JSON.stringify(model.calls.map(({ request }) => request.body));

test('remembers a user across threads, shows nothing to another user, and forgets on request', async () => {
  await chat('ada', 'I live in Tromsø.');
  expect(await chat('ada', 'Where do I live?')).toBe('You live in Tromsø.');
  expect(await readRecords('knowledge')).toContain('Tromsø');

  expect(await chat('bob', 'Where do I live?')).toBe('I do not know where you live.');
  expect(readRequests()).not.toContain('Tromsø');

  expect(await chat('ada', 'Forget where I live.')).toBe('I have forgotten it.');
  expect(await readRecords('knowledge')).not.toContain('Tromsø');
  expect(await chat('ada', 'Where do I live?')).toBe('I do not know where you live.');
  expect(readRequests()).not.toContain('Tromsø');
  // The guide names these copies.
  expect(await readRecords('tasks')).toContain('Tromsø');
});

async function runDemo(name: string): Promise<string> {
  const server = await startDevServer();
  try {
    const cli = new Cli(folder, { TEMPORAL_ADDRESS: server.address });
    const { code, stdout } = await cli.spawn(process.execPath, [join(ROOT, 'examples', name, 'demo.js')], {})
      .ended;
    expect({ code, stdout }).toEqual({ code: 0, stdout });
    return stdout;
  } finally {
    await server.stop();
  }
}

/** Returns the output that a guide shows for a command. */
function findOutput(guide: string, command: string): string | undefined {
  const line = `$ ${command}\n`;
  return codeBlocks(`docs/guides/${guide}.md`)
    .find(({ code }) => code.startsWith(line))
    ?.code.slice(line.length);
}

test('a researcher changes course after a note, survives a killed worker, and gets a withdrawal', async () => {
  const stdout = await runDemo('researchers');
  const lines = stdout.split('\n').map((line) => line.trim().replace(/ +/g, ' '));
  const story = [
    'route looks up the ferry to calais',
    'ports posts "The port of Calais is closed."',
    'route gets the note "The port of Calais is closed."',
    'route looks up the ferry to dunkirk',
    '(the demo kills the worker, and starts another one)',
    'fares fails: The page "tariff" is gone',
    'route gets the withdrawal of "The ferry to Dunkirk is free today."',
    'The port of Calais is closed. Take the ferry to Dunkirk at 10:00. Its fare is unknown.',
    "✓ A running researcher changed course after another's note.",
    '✓ The killed worker lost no note and doubled none, and no model call was repeated.',
    "✓ The failed researcher's note was withdrawn: its reader was notified, and the writer never saw it.",
  ];
  expect(lines.filter((line) => story.includes(line))).toEqual(story);
}, 300_000);

test('the assistant prints the lines of the guide', async () => {
  expect(await runDemo('assistant')).toBe(findOutput('memory', 'npm run demo:assistant'));
}, 300_000);
