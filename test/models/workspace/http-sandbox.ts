/** A hosted sandbox: a server with the default shell, and a client that reaches it only over HTTP. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { deserialize, serialize } from 'node:v8';
import type { Sandbox } from '../../../src';
import { justBash } from '../../../src/models/workspace/sandboxes/just-bash';
import type { SandboxSession } from '../../../src/models/workspace/sandboxes/sandbox';

export async function startHostedSandbox() {
  const sessions = new Map<string, SandboxSession>();
  const state = { opened: 0, failsAfter: '', commands: [] as string[] };
  async function answer(id: string, method: string, given: never, signal: AbortSignal): Promise<unknown> {
    if (method === 'open')
      return (sessions.set(String((state.opened += 1)), await justBash({ signal })), state.opened);
    const session = sessions.get(id) as SandboxSession;
    if (method === 'close') return (sessions.delete(id), session.close());
    if (method === 'list') return session.list(() => false);
    if (method !== 'run') return session[method as 'read'](given);
    let output = '';
    state.commands.push(given);
    const exitCode = await session.run({
      command: given,
      network: false,
      signal,
      onOutput: (text) => void (output += text),
    });
    if (state.failsAfter !== given) return { exitCode, output };
    state.failsAfter = '';
    throw new Error('lost');
  }
  const server = createServer((request, response) => {
    const [, id = '', method = ''] = (request.url ?? '').split('/');
    const gone = new AbortController();
    response.on('close', () => gone.abort());
    buffer(request)
      .then((body) => answer(id, method, deserialize(body) as never, gone.signal))
      .then(
        (result) => response.end(serialize(result)),
        () => response.writeHead(502).end(),
      );
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const post = async (path: string, given?: unknown, signal: AbortSignal | null = null) => {
    const { port } = server.address() as AddressInfo;
    const response = await fetch(`http://127.0.0.1:${port}/${path}`, {
      method: 'POST',
      body: serialize(given),
      signal,
    });
    if (!response.ok) throw new Error(`The host answered ${response.status}`);
    return deserialize(Buffer.from(await response.arrayBuffer()));
  };
  const sandbox: Sandbox = async () => {
    const id = await post('new/open');
    return {
      write: (changes) => post(`${id}/write`, changes),
      list: () => post(`${id}/list`),
      read: (files) => post(`${id}/read`, files),
      close: () => post(`${id}/close`),
      async run({ command, signal, onOutput }) {
        const { exitCode, output } = await post(`${id}/run`, command, signal).catch((error: unknown) => {
          if (!signal.aborted) throw error;
          return { exitCode: 137, output: '' };
        });
        onOutput(output);
        return exitCode;
      },
    };
  };
  return { sandbox, sessions, state, close: () => (server.closeAllConnections(), server.close()) };
}
