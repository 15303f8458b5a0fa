import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { buildSync } from 'esbuild';
import type { AgentCall, Behaviour } from './http-agent';

/** Sends the service's URL. Answers each message with the calls so far. Ends with the test's process. */
const PROGRAM = `
const { HttpAgent } = require(${JSON.stringify(join(__dirname, 'http-agent.ts'))});
process.once('disconnect', () => process.exit());
HttpAgent.start().then((service) => {
  process.on('message', ({ behaviour }) => {
    if (behaviour !== undefined) service.becomes(behaviour);
    process.send(service.calls);
  });
  process.send(service.url);
});`;

/**
 * `HttpAgent` in its own process, for tests that count calls per second. In the test's process, a stall would log
 * the calls of several seconds at the same time. Await each method before you call the next one.
 */
export class HttpAgentProcess {
  private constructor(
    private readonly child: ChildProcess,
    readonly url: string,
  ) {}

  static async start(): Promise<HttpAgentProcess> {
    const { outputFiles } = buildSync({
      stdin: { contents: PROGRAM, resolveDir: __dirname },
      bundle: true,
      platform: 'node',
      write: false,
    });
    const child = spawn(process.execPath, ['-e', outputFiles[0]?.text ?? ''], {
      stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
    });
    const [url] = (await once(child, 'message')) as [string];
    return new HttpAgentProcess(child, url);
  }

  /** Changes the behaviour for new calls. */
  async becomes(behaviour: Behaviour): Promise<void> {
    await this.ask({ behaviour });
  }

  /** Returns the calls so far, in the order of their arrival. */
  readCalls(): Promise<AgentCall[]> {
    return this.ask({});
  }

  async close(): Promise<void> {
    if (this.child.kill('SIGKILL')) await once(this.child, 'exit');
  }

  private async ask(message: { behaviour?: Behaviour }): Promise<AgentCall[]> {
    this.child.send(message);
    const [calls] = (await once(this.child, 'message')) as [AgentCall[]];
    return calls;
  }
}
