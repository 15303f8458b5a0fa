/** One chat with two pages, and the record of its user's clicks that the rules compare with the thread. */
import { randomUUID } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { unlessNotFound } from '../../../../../src/client/connection/grpc-status';
import { NEEDS_ATTENTION } from '../../../../../src/core/naming/names';
import type { Thread } from '../../../../../src/features/thread/client/thread';
import { type ChatHandler, type ChatMessage, chatHandler } from '../../../../../src/entries/http';
import { readName } from './messages';
import { Network, type Verdict } from './network';
import { Page, type PageOptions } from './page';
import type { Stage } from './stage';
import type { User } from './user';
import type { World } from './world';

/** Only ends a life that hangs. In ms. */
const PATIENCE = Number(process.env['CADRE_TEST_PATIENCE'] ?? 180_000);
const POLL_INTERVALS = [200, 1500] as const;

export const WAIT_RULE = 'a page that waits can say for what';

export class BrokenRule extends Error {
  constructor(
    readonly rule: string,
    evidence: unknown = '',
  ) {
    super(`Broken rule: ${rule}. ${JSON.stringify(evidence, undefined, 1)}`);
  }
}

export function check(holds: boolean, rule: string, evidence: unknown): void {
  if (!holds) throw new BrokenRule(rule, evidence);
}

/** The settings that a seed chooses. */
interface LifeOptions extends PageOptions {
  readonly hasTenant: boolean;
  readonly model: 'large' | 'small';
}

export class Life {
  readonly user: User;
  readonly world: World;
  readonly thread: Thread;
  readonly pages: Page[] = [];
  /** The pages with read-only access. */
  readonly visitors: Page[] = [];
  /** The names of the messages that the quota refuses. */
  readonly overQuota = new Set<string>();
  /** The networks of all pages so far. The request of a closed page may still be in the handler. */
  readonly networks: Network[] = [];
  readonly verdicts: Verdict[] = [];
  /** The names of the messages that a click has knowingly removed or stopped. */
  readonly removed = new Set<string>();
  readonly stopped = new Set<string>();
  readonly terminated = new Set<string>();
  readonly terminatedAnswers = new Set<string>();
  /** The terminated turns whose agent was running. */
  readonly cutOff = new Set<string>();
  /** The calls that the user has approved, or refused with a click or a message. */
  readonly approved = new Set<string | undefined>();
  readonly refused = new Set<string | undefined>();
  /** The calls that a new message has refused. An edit does not count, because the handler may refuse it. */
  readonly dismissed = new Set<string | undefined>();
  /** The names of imported messages, and whether their import has ended. */
  readonly imports = new Map<string, boolean>();
  readonly serverErrors: string[] = [];
  readonly trace: string[] = [];
  /** The browser calls for which a page has given an output. */
  readonly located = new Set<string | undefined>();
  /** The choice in the model picker, which both pages share. */
  model: LifeOptions['model'];
  hasKilledWorker = false;
  private readonly handler: ChatHandler;
  readonly began = Date.now();

  constructor(
    readonly stage: Stage,
    private readonly options: LifeOptions,
    readonly killWorker: () => Promise<void>,
  ) {
    [this.world, this.user] = stage.addUser(options.hasTenant);
    this.model = options.model;
    const { id, settings } = this.user;
    this.thread = this.user.openChat('chat');
    this.handler = chatHandler({
      client: () => stage.client,
      authorize: ({ headers }, { chatId, action, message }) =>
        this.applyQuota(action, message as ChatMessage | undefined) ?? {
          ...settings,
          context: {
            user: { id },
            model: this.model,
            // One life's rate limit must not slow down the others.
            ...(this.world.isRateLimited && { breaker: `life-${this.user.number}` }),
          },
          thread: `${id}/${chatId}`,
          approver: id,
          undo: true,
          readOnly: headers.has('visitor'),
          ...(this.user.number % 2 === 0 && { answerId: randomUUID() }),
        },
      onError: (error) => this.log(`The handler reports ${(error as Error).stack}`),
    });
  }

  /** Each accepted message uses up its quota, so the page must not depend on a repetition. */
  private applyQuota(action: string, message: ChatMessage | undefined): Response | undefined {
    const name = message && readName(message);
    if (name === undefined || action === 'regenerate') return undefined;
    if (this.overQuota.has(name)) return new Response('The quota is used up', { status: 503 });
    const isCounted = this.verdicts.some((one) => one.name === name && one.status === 200);
    return isCounted ? new Response('An accepted message was counted again', { status: 429 }) : undefined;
  }

  log(line: string): void {
    this.trace.push(`${Date.now() - this.began} ${line}`);
  }

  readHistory(options: Parameters<ChatHandler['messages']>[1] = {}): Promise<ChatMessage[]> {
    return this.handler.messages({ thread: this.thread.id }, options);
  }

  async loadPage(label: string, isVisitor = false): Promise<Page> {
    const network = new Network(this.handler, this.verdicts, (line) => this.log(`${label}${line}`));
    this.networks.push(network);
    return new Page(network, await this.readHistory(), { ...this.options, isVisitor });
  }

  /** Waits until `holds` returns true. The time limit starts again when the progress changes. Throws BrokenRule. */
  async waitUntil(
    rule: string | (() => string),
    holds: () => boolean | Promise<boolean>,
    readProgress = (): number => this.world.prompts.size,
  ): Promise<void> {
    let [progress, since] = [readProgress(), Date.now()];
    for (
      let wait: number = POLL_INTERVALS[0];
      !(await holds());
      wait = Math.min(1.3 * wait, POLL_INTERVALS[1])
    ) {
      if (readProgress() !== progress) [progress, since] = [readProgress(), Date.now()];
      if (Date.now() - since > PATIENCE) throw new BrokenRule(typeof rule === 'string' ? rule : rule());
      await delay(wait);
    }
  }

  /** Waits until the handler has answered all requests. The delay outlasts the transport's wait before a repetition. */
  waitForResponses(): Promise<void> {
    const count = (): number => this.networks.reduce((sum, { requests }) => sum + requests, 0);
    return this.waitUntil('each request gets a response', async () => {
      if (this.networks.some(({ unanswered }) => unanswered > 0)) return false;
      const before = count();
      await delay(250);
      return count() === before;
    });
  }

  /** Waits until the thread is idle, or waits for a person or for slow work. Returns its running turn. */
  async waitForPause(): Promise<string | undefined> {
    let turn: string | undefined;
    await this.waitForResponses();
    await this.stage.waitForWorker();
    let needsPerson = false;
    const nameRule = (): string => (needsPerson ? WAIT_RULE : 'the chat comes to rest');
    await this.waitUntil(nameRule, async () => {
      needsPerson = false;
      if (this.networks.some(({ isAccepting }) => isAccepting)) return false;
      // Unlike other reads, this one repairs nothing, so the pages get no help from the test.
      [turn] = (await this.thread['queue'].read()).turns;
      if (turn === undefined) return this.pages.every(({ isBusy }) => !isBusy);
      if (this.terminated.has(turn)) return true;
      const task = await this.stage.client.temporal.workflow.getHandle(turn).describe().catch(unlessNotFound);
      // A stopped turn must leave the queue, even if its compensation needs a person.
      if (task?.raw.workflowExtendedInfo?.cancelRequested) return false;
      if (this.world.waiting.has(turn)) return true;
      needsPerson = Boolean(task?.memo?.[NEEDS_ATTENTION]);
      const isReading = ({ isBusy, chat }: Page): boolean =>
        isBusy && chat.lastMessage?.metadata?.waitsFor !== 'operator';
      return needsPerson && !this.pages.some(isReading);
    });
    return turn;
  }
}
