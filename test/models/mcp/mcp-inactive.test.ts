// Uses a real MCP server over stdin and stdout, which `prepare` switches on and off.
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { splitServers } from '../../../src/models/mcp/active-servers';
import { closeMcpServers } from '../../../src/models/mcp/mcp-connections';
import type { McpProgram } from '../../../src/models/mcp/mcp-server';
import { modelAgent } from '../../../src/models/model-agent';
import { FileArtifactStore } from '../../../src/storage/artifact-store';
import type { Script } from '../../../src/testing/scripted-model';
import { TemporaryFolder } from '../../support/temporary-folder';
import { callScripted, modelOfFile } from '../scripted';

const model = modelOfFile();
afterEach(() => closeMcpServers());
const folder = TemporaryFolder.ofEachTest();

function seen(): string[] {
  const file = join(folder.path, 'seen');
  return existsSync(file) ? readFileSync(file, 'utf8').trim().split('\n') : [];
}

const NAMED = { read_file: { effect: 'read' }, write_file: {} } as const;
const KINDS = [
  ['named tools', NAMED],
  ['all tools', 'all'],
] as const;
const files = (tools: McpProgram['tools']): McpProgram => ({
  command: process.execPath,
  args: [join(__dirname, 'server.js'), folder.path, 'Reads a file'],
  tools,
});
const down = (tools: McpProgram['tools']): McpProgram => ({ command: 'no-such-program', tools });
const agentWith = (mcp: Record<string, McpProgram>, activeTools: string[], more: object = {}) =>
  modelAgent({
    name: 'reader',
    description: 'an agent',
    model: 'openai/gpt-6-luna',
    instructions: 'Do what the step says.',
    mcp,
    prepare: () => ({ activeTools }),
    ...more,
  });
const asks = (name: string, input: unknown = {}) =>
  ({ kind: 'answer', toolCalls: [{ name, input }] }) as const;
const offered = () => (model.calls.at(-1)?.request.body['tools'] as { name: string }[] | undefined) ?? [];

test.each<[string, string[] | undefined, string[]]>([
  ['no list', undefined, ['git', 'git_hub', 'git_lab', 'mail']],
  ['an empty list', [], []],
  ['a named tool', ['mail_send'], ['mail']],
  ['a tool that its server does not name', ['mail_read'], []],
  ['a tool of a server with all tools', ['git_log'], ['git']],
  ['a named tool that begins like another server', ['git_hub_search'], ['git_hub']],
  ['a tool that begins like two servers with all tools', ['git_lab_search'], ['git_lab']],
  ['an own tool that begins like a server', ['git_help'], []],
])('%s activates the right servers', (_what, activeTools, expected) => {
  const servers = {
    git: down('all'),
    git_hub: down({ search: {} }),
    git_lab: down('all'),
    mail: down({ send: {} }),
  };
  expect(Object.keys(splitServers(servers, activeTools, ['git_help']).active)).toEqual(expected);
});

describe.each(KINDS)('a server with %s', (_kind, tools) => {
  test('is not started without an active tool', async () => {
    const { output, decisions } = await callScripted(
      model,
      agentWith({ files: files(tools) }, []),
      {},
      () => 'Hi',
    );
    expect({ output, decisions, seen: seen() }).toEqual({ output: 'Hi', decisions: [], seen: [] });
  });

  test('fails the step if it is down, but only if one of its tools is active', async () => {
    const mcp = { files: files(tools), other: down(tools) };
    await callScripted(model, agentWith(mcp, ['files_read_file']), {}, () => 'Hi');
    expect(offered().map(({ name }) => name)).toEqual(['files_read_file']);
    const failing = callScripted(model, agentWith(mcp, ['other_read_file']), {}, () => 'Hi');
    await expect(failing).rejects.toMatchObject({ type: 'ToolsUnavailable' });
  });

  test('may have a limit in `calls` while it is inactive', async () => {
    const agent = agentWith({ files: down(tools) }, [], { calls: { files_write_file: { max: 1 } } });
    expect((await callScripted(model, agent, {}, () => 'Hi')).output).toBe('Hi');
  });

  test('fails the step if it is inactive and `calls` requires its tool', async () => {
    const agent = agentWith({ files: down(tools) }, [], { calls: { files_write_file: { min: 1 } } });
    const failing = callScripted(model, agent, {}, () => 'I have written it.');
    await expect(failing).rejects.toMatchObject({ type: 'WorkIncomplete' });
  });

  test('keeps the result of its call if it becomes inactive between two attempts', async () => {
    const artifacts = new FileArtifactStore(join(folder.path, 'store'));
    const first: Script = ({ turn }) =>
      turn === 1 ? asks('files_write_file') : { kind: 'error', status: 500 };
    const calls = { files_write_file: { min: 1 } };
    const before = agentWith({ files: files(tools) }, ['files_write_file'], { calls });
    await expect(callScripted(model, before, {}, first, { artifacts })).rejects.toThrow('answered 500');
    await closeMcpServers();
    const after = agentWith({ files: files(tools) }, [], { calls });
    const { output } = await callScripted(model, after, {}, () => 'done', { artifacts, attempt: 2 });
    expect(output).toBe('done');
    expect(seen()).toEqual(['started', 'wrote', 'closed']);
    expect(model.calls).toHaveLength(1);
    expect(JSON.stringify(model.calls[0]?.request.messages)).toContain('tool files_write_file');
    expect(offered()).toEqual([]);
  });

  test('is listed if it becomes active between two attempts', async () => {
    const artifacts = new FileArtifactStore(join(folder.path, 'store'));
    const failing = callScripted(
      model,
      agentWith({ files: files(tools) }, []),
      {},
      () => ({ kind: 'error', status: 500 }),
      { artifacts },
    );
    await expect(failing).rejects.toThrow('answered 500');
    const after = agentWith({ files: files(tools) }, ['files_read_file']);
    const script: Script = ({ turn }) => (turn === 1 ? asks('files_read_file', { path: 'a.txt' }) : 'done');
    await callScripted(model, after, {}, script, { artifacts, attempt: 2 });
    expect(seen()).toEqual(['started', 'read a.txt']);
  });
});

test("the error for a misspelt tool lists the server's tools", async () => {
  const failing = callScripted(model, agentWith({ files: down(NAMED) }, ['file_read_file']), {}, () => 'Hi');
  await expect(failing).rejects.toThrow('(files_read_file, files_write_file), got "file_read_file"');
});
