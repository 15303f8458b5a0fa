import { cpSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { defineTask, defineTeam, modelAgent } from 'cadre';
import { callTask } from 'cadre/testing';
import { z } from 'zod';
import config, { published } from '../../examples/skills/cadre.config';
import { loadSkills } from '../../examples/skills/load-skills';
import { modelOfFile } from '../models/scripted';
import { Cli, ROOT } from '../support/cli';
import { startDevServer } from '../support/dev-server';
import { TemporaryFolder } from '../support/temporary-folder';

process.env['CADRE_MODEL'] = 'openai/gpt-6-luna';
const model = modelOfFile();
const folder = TemporaryFolder.ofEachTest();
const VALID = '---\ndescription: Writes notes.\n---\nBe brief.\n';

/** Lets the model call `readSkill` with `input`, then publish a text, and then answer. */
function scriptModel(input: Record<string, string>): void {
  const calls = [
    { name: 'readSkill', input },
    { name: 'publish', input: { text: 'Notes' } },
  ];
  published.clear();
  model.calls.length = 0;
  model.becomes(({ turn }) => {
    const call = calls[turn - 1];
    return call === undefined ? 'Notes' : { kind: 'answer', toolCalls: [call] };
  });
}

const getSkillResult = (): string | undefined => model.calls[1]?.request.messages.at(-1)?.text;

describe('the team', () => {
  const write = (): Promise<unknown> => callTask('write', { request: 'Notes for 2.1' }, { config });

  test('the prompt has the descriptions of all skills, and the model reads the text of one', async () => {
    scriptModel({ name: 'release-notes' });
    expect(await write()).toBe('Notes');
    const [first, second] = model.calls.map(({ request }) => JSON.stringify(request.body));
    expect(first).toContain('- incident-report: Writes the report of an outage.');
    expect(first).toContain('- release-notes: Writes release notes.');
    expect(first).not.toContain('Group the changes');
    expect(second).toContain('Group the changes');
    expect(second).not.toContain('Start with the impact');
  });

  test('a write tool needs no approval after the model has read a skill', async () => {
    scriptModel({ name: 'release-notes' });
    await write();
    expect([...published.values()]).toEqual(['Notes']);
  });

  test('the same write needs a person if the read tool is not trusted', async () => {
    const { readSkill } = loadSkills(join(ROOT, 'examples', 'skills', 'skills'));
    const publish = jest.fn(() => 'published');
    const writer = modelAgent({
      name: 'writer',
      description: 'Writes',
      instructions: 'Write.',
      tools: {
        readSkill: { ...readSkill, trusted: false },
        publish: { description: 'Publishes', input: z.object({ text: z.string() }), run: publish },
      },
    });
    const task = defineTask({
      name: 'write',
      description: 'Writes',
      input: z.object({}),
      run: (_, { call }) => call(writer, 'Notes'),
    });
    scriptModel({ name: 'release-notes' });
    const team = defineTeam({ agents: [writer], tasks: [task] });
    await expect(callTask('write', {}, { config: team })).rejects.toThrow('May the tool publish run');
    expect(publish).not.toHaveBeenCalled();
  });

  test.each([
    [{ name: 'poems' }, 'Choose one of: incident-report, release-notes'],
    [{ name: 'constructor' }, 'There is no such skill'],
    [{ name: '..', file: 'cadre.config.ts' }, 'There is no such skill'],
    [{ name: '../skills/release-notes' }, 'There is no such skill'],
    [{ name: 'release-notes', file: '../../cadre.config.ts' }, 'it contains ".."'],
    [{ name: 'release-notes', file: __filename }, 'a path is relative to the folder'],
    [{ name: 'release-notes', file: 'style.md' }, 'The skill release-notes has no file style.md'],
  ])('the model gets an error for %j, and its next write needs no approval', async (input, error) => {
    scriptModel(input);
    await write();
    expect(getSkillResult()).toContain(error);
    expect([...published.values()]).toEqual(['Notes']);
  });

  test.each(['commonjs', 'module'])('a copy runs in a project of the type %s', async (type) => {
    cpSync(join(ROOT, 'examples', 'skills'), folder.path, { recursive: true });
    folder.write('package.json', JSON.stringify({ type }));
    folder.install('yaml', 'zod');
    scriptModel({ name: 'release-notes' });
    const server = await startDevServer();
    const { CADRE_MODEL = '', OPENAI_BASE_URL = '', OPENAI_API_KEY = '' } = process.env;
    const cli = new Cli(folder, {
      TEMPORAL_ADDRESS: server.address,
      CADRE_MODEL,
      OPENAI_BASE_URL,
      OPENAI_API_KEY,
    });
    try {
      expect(await cli.run(['run', 'write', '--request', 'Notes for 2.1'])).toMatchObject({ code: 0 });
    } finally {
      await cli.stop();
      await server.stop();
    }
    expect(getSkillResult()).toContain('Group the changes');
    expect(model.calls[2]?.request.messages.at(-1)?.text).toBe('published');
  });
});

describe('loadSkills', () => {
  test.each([
    ['a literal block', '---\ndescription: |-\n  Writes notes:\n  short ones.\nname: notes\n---\n'],
    ['a folded block', '---\ndescription: >\n  Writes notes:\n  short ones.\n---\n'],
    ['double quotes', '---\ndescription: "Writes notes: short ones." # a comment\n---\n'],
    ['single quotes', "---\ndescription: 'Writes notes: short ones.'\n---"],
    ['CRLF', '---\r\ndescription: |-\r\n  Writes notes:\r\n  short ones.\r\n---\r\nText\r\n'],
    ['a byte order mark', '\uFEFF---\ndescription: "Writes notes: short ones."\n---\n'],
    ['a rule in its text', '---\ndescription: "Writes notes: short ones."\n---\ndescription: no\n---\n'],
  ])('reads the description of a file with %s', (_, text) => {
    folder.write('notes/SKILL.md', text);
    expect(loadSkills(folder.path).list).toBe('- notes: Writes notes: short ones.');
  });

  test.each([
    ['no front matter', '# Notes\ndescription: Writes notes.\n', 'must begin with YAML front matter'],
    ['unclosed front matter', '---\ndescription: Writes notes.\n', 'must begin with YAML front matter'],
    ['invalid YAML', '---\ndescription: Use it for: notes\n---\n', /is not valid YAML: .* at line 2/],
    ['empty front matter', '---\n---\n', 'needs a "description"'],
    ['no description', '---\nname: notes\n---\n', 'needs a "description"'],
    ['a list as description', '---\ndescription: [a, b]\n---\n', 'needs a "description"'],
  ])('names a file with %s', (_, text, message) => {
    const path = folder.write('notes/SKILL.md', text);
    expect(() => loadSkills(folder.path)).toThrow(message);
    expect(() => loadSkills(folder.path)).toThrow(path);
  });

  test('ignores other files and folders, and refuses a folder without skills', () => {
    folder.write('README.md', 'Our skills');
    folder.write('drafts/idea.md', 'Later');
    expect(() => loadSkills(folder.path)).toThrow('has no skill');
    folder.write('notes/SKILL.md', VALID);
    expect(loadSkills(folder.path).list).toBe('- notes: Writes notes.');
  });

  test('reads another file of a skill, but follows no link out of it', async () => {
    folder.write('skills/notes/SKILL.md', VALID);
    folder.write('skills/notes/references/style.md', 'Use verbs.');
    symlinkSync(folder.write('private.md', 'Private'), join(folder.path, 'skills', 'notes', 'link.md'));
    const { readSkill } = loadSkills(join(folder.path, 'skills'));
    expect(await readSkill.run({ name: 'notes', file: 'references/style.md' })).toBe('Use verbs.');
    await expect(readSkill.run({ name: 'notes', file: 'link.md' })).rejects.toThrow(
      'leads out of the folder',
    );
  });
});
