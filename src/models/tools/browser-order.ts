/**
 * The order of the calls in an answer with browser calls: the server's tools and delegates, then the browser, then approvals.
 *
 * Steps start only when the attempt is suspended, which an open record prevents. So calls wait for them before their records begin.
 */
import { setImmediate } from 'node:timers/promises';
import type { AgentContext } from '../../activities/agent-context';
import { BrowserQuestion } from './browser-question';

export class BrowserOrder {
  /** Shared by the browser calls that need no approval. */
  readonly question: BrowserQuestion;
  private readonly onServer: Promise<unknown>[] = [];
  private readonly inBrowser: Promise<unknown>[] = [];
  private readonly steps: Promise<unknown>[] = [];
  private serverEnded: Promise<void> | undefined;

  constructor(context: AgentContext) {
    this.question = new BrowserQuestion(context);
  }

  noteStep(output: Promise<unknown>): void {
    this.steps.push(output);
  }

  /** Calls `record` when the call may begin. */
  admit<Result>(
    isBrowser: boolean,
    isApprovalNeeded: Promise<boolean>,
    record: () => Promise<Result>,
  ): Promise<Result> {
    const recording = isApprovalNeeded.then(async (isNeeded) => {
      if (isBrowser || isNeeded) await this.waitForServer();
      return record();
    });
    const unlessApproved = isApprovalNeeded.then((isNeeded) => (isNeeded ? undefined : recording));
    (isBrowser ? this.inBrowser : this.onServer).push(unlessApproved.catch(() => undefined));
    return recording;
  }

  /** Resolves when the browser calls that need no approval have ended. */
  async waitForBrowser(): Promise<void> {
    await Promise.all(this.inBrowser);
  }

  private async waitForServer(): Promise<void> {
    // Lets the AI SDK start all calls of the answer.
    await setImmediate();
    if (this.inBrowser.length === 0) return;
    await (this.serverEnded ??= this.settleServer());
  }

  private async settleServer(): Promise<void> {
    await Promise.all(this.onServer);
    // Lets the tools with `compensate` call their steps.
    await setImmediate();
    await Promise.allSettled(this.steps);
  }
}
