/**
 * The transport to a local MCP server. The MCP client's own transport signals only the program itself, so a server
 * behind `npx` or a shell script would keep running.
 */
import type { JSONRPCMessage, ReadBuffer, Transport } from '@modelcontextprotocol/client';
import { type GroupLeader, spawnInGroup } from '../../util/process-group';
import { within } from '../../util/waiting';
import type { McpProgram } from './mcp-server';

/** Time in ms for a server to exit after its input has closed. */
const EXIT_WAIT = 2000;
/** Longest wait in ms for the last output. A process that has left the group may keep the pipes open. */
const OUTPUT_WAIT = 1000;

interface RunningProgram extends GroupLeader {
  readonly exited: Promise<unknown>;
  /** Resolves when the program has exited and all its output has arrived. */
  readonly drained: Promise<unknown>;
}

export class ProgramTransport implements Transport {
  onclose?: Transport['onclose'];
  onerror?: Transport['onerror'];
  onmessage?: Transport['onmessage'];
  private running: RunningProgram | undefined;
  private closing: Promise<void> | undefined;

  constructor(
    private readonly program: McpProgram,
    private readonly output: Pick<ReadBuffer, 'append' | 'readMessage'>,
    private readonly onStderr: (text: string) => void,
  ) {}

  /** Rejects if the program cannot be started. */
  async start(): Promise<void> {
    const { command, args = [], env, cwd } = this.program;
    const { PATH, HOME } = process.env;
    const { child, group } = await spawnInGroup(command, args, { cwd, env: { PATH, HOME, ...env } });
    const exited = new Promise((resolve) => child.once('exit', resolve));
    const drained = new Promise((resolve) => child.once('close', resolve));
    this.running = { child, group, exited, drained };
    for (const stream of child.stdio) stream?.on('error', (error) => this.onerror?.(error));
    child.stdout.on('data', (chunk: Buffer) => this.receive(chunk));
    child.stderr.setEncoding('utf8').on('data', this.onStderr);
    void exited.then(() => this.close());
  }

  /** A failed write is not reported here. Its request fails when the program has ended, or at its timeout. */
  send(message: JSONRPCMessage): Promise<void> {
    const stdin = this.running?.child.stdin;
    if (stdin === undefined) return Promise.reject(new Error('Not connected'));
    return new Promise((resolve) => stdin.write(`${JSON.stringify(message)}\n`, () => resolve()));
  }

  /** Ends the program and its child processes. Never rejects. */
  close(): Promise<void> {
    this.closing ??= this.stop();
    return this.closing;
  }

  private async stop(): Promise<void> {
    if (this.running !== undefined) {
      const { child, group, exited, drained } = this.running;
      child.stdin.end();
      await within(exited, EXIT_WAIT);
      await group.end();
      await within(drained, OUTPUT_WAIT);
      for (const stream of child.stdio) stream?.destroy();
    }
    this.onclose?.();
  }

  private receive(chunk: Buffer): void {
    try {
      this.output.append(chunk);
    } catch (error) {
      // The message exceeds the buffer's limit of 10 MB.
      this.onerror?.(error as Error);
      void this.close();
    }
    while (this.deliverMessage());
  }

  /** Returns false if no complete line is left. */
  private deliverMessage(): boolean {
    try {
      const message = this.output.readMessage();
      if (message === null) return false;
      this.onmessage?.(message);
    } catch (error) {
      this.onerror?.(error as Error);
    }
    return true;
  }
}
