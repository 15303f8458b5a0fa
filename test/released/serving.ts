import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';

/** A Node.js program that runs in `folder`, with the variables of its `.env`. */
export class Serving {
  private text = '';
  private readonly child: ChildProcess;

  constructor(
    folder: string,
    readonly args: readonly string[],
  ) {
    this.child = spawn(process.execPath, ['--env-file=.env', ...args], {
      cwd: folder,
      env: cleanEnvironment(),
      stdio: ['ignore', 'pipe', 'ignore'],
    });
  }

  /** Returns the first JSON value of the output. A command writes it when it is ready. */
  async ready(): Promise<unknown> {
    for await (const chunk of this.child.stdout ?? []) {
      this.text += String(chunk);
      // Temporal's core may warn of a slow machine on standard output, too.
      const value = /^[[{"].*\n/m.exec(this.text);
      if (value === null) continue;
      if (value[0].startsWith('{"error"')) throw new Error(`It failed: ${value[0]}`);
      return JSON.parse(value[0]);
    }
    throw new Error('It ended without a value');
  }

  async stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<void> {
    if (this.child.exitCode !== null || this.child.signalCode !== null) return;
    const ended = once(this.child, 'exit');
    this.child.kill(signal);
    await ended;
  }
}

/** Returns the environment without variables that select another server or folder. */
export function cleanEnvironment(): NodeJS.ProcessEnv {
  const kept = [
    'AWS_EC2_METADATA_DISABLED',
    'PATH',
    'HOME',
    'CADRE_TEMPORAL_BINARY',
    'CADRE_TEST_SERVER_BINARY',
  ];
  return Object.fromEntries(Object.entries(process.env).filter(([name]) => kept.includes(name)));
}

/** Returns an unused port on 127.0.0.1. */
export async function freePort(): Promise<number> {
  const probe = createServer().listen(0, '127.0.0.1');
  await once(probe, 'listening');
  const { port } = probe.address() as AddressInfo;
  probe.close();
  await once(probe, 'close');
  return port;
}
