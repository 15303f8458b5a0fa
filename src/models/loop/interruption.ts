/**
 * Ends a run of the loop when a tool ends the attempt, as with a question to a person. The AI SDK would take that for an
 * error of the tool, and report a finished step. So it never gets the result of such a call.
 */
import { setImmediate } from 'node:timers/promises';
import type { ToolRun } from '../tools/tool-run';
import type { AiTool } from '../tools/tool-types';

export class Interruption {
  private running = 0;
  private interrupt: (() => void) | undefined;

  constructor(private readonly tools: ToolRun) {}

  /** Waits for `work`. Throws the error that ends the attempt, once the other calls of the answer have ended. */
  async watch(work: Promise<unknown>): Promise<void> {
    await Promise.race([work, new Promise<void>((resolve) => (this.interrupt = resolve))]);
    this.tools.throwIfEnded();
  }

  wrap(tool: AiTool): AiTool {
    const { execute } = tool;
    if (execute === undefined) return tool;
    const watched: typeof execute = async (input, options) => {
      this.running += 1;
      try {
        return (await execute(input, options)) as unknown;
      } catch (error) {
        if (!this.tools.hasEnded) throw error;
        return new Promise(() => undefined);
      } finally {
        this.running -= 1;
        if (this.tools.hasEnded) void setImmediate().then(() => this.running === 0 && this.interrupt?.());
      }
    };
    return { ...tool, execute: watched };
  }
}
