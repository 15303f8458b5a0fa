/** Serves the page's chats with the handler of users' apps. The browser never names a thread, so it cannot write into a user's. */
import type { CadreClient } from '../../../assembly/cadre-client';
import type { InboxItem } from '../../../client/task/inbox';
import { type FailureInfo, inputInvalid, isCadreError } from '../../../core/errors/failures';
import { rootCause } from '../../../core/engine/ending';
import { type TaskState, planStep, stepState } from '../../../core/event-log/state';
import { ANSWER_STEP } from '../../../core/thread/turn';
import { readScope } from '../../../core/task/task-scope';
import { cellOf } from '../../../format/field';
import { opensFor } from '../../../storage/thread/thread-tenants';
import { openTenants } from '../../thread/client/thread-access';
import type { ChatAccess } from '../../thread/http/chat-access';
import { type ChatHandler, createChatHandler } from '../../thread/http/chat-handler';
import { Refusal } from '../../thread/http/refusal';
import {
  CHAT_OWNER,
  CHAT_ROUTE,
  type ChatHistory,
  type LeftEffects,
  type ListedChat,
  readChatAgent,
  readChatId,
} from '../chat-api';
import { listLeftEffects } from './left-effects';
import { pageFailure } from './page-failure';
import { TeamThreads } from './team-threads';

const HISTORY_LIMIT = 100;

export class Chats {
  readonly handle: ChatHandler;

  /** `user` signs the approvals. */
  constructor(
    private readonly client: CadreClient,
    user: string,
  ) {
    this.handle = createChatHandler(
      {
        client: () => client,
        authorize: (_request, { chatId, body = {} }) =>
          this.checkTenant(grantAccess(chatId, body, user || CHAT_OWNER)),
        files: { route: CHAT_ROUTE },
        messageMetadata: ({ agent, usage, cost, unseen }) => ({
          agent,
          tokens: usage?.totalTokens,
          cost,
          unseen,
        }),
        // The reader is the developer, so errors go to the page and not to the log.
        errorText: ({ message }) => message,
        onError: () => undefined,
      },
      describeError,
    );
  }

  /** The handler would refuse another tenant without a reason, because its readers are usually users. */
  private async checkTenant(access: ChatAccess): Promise<ChatAccess> {
    const { thread, tenant } = access;
    if (tenant === undefined) return access;
    const tenants = await openTenants(this.client, new TeamThreads(this.client).keyOf(thread)).read();
    if (opensFor(tenants, tenant)) return access;
    throw new Refusal(
      403,
      `This chat belongs to the tenant "${tenants.join('", "')}", but the field Tenant has "${tenant}". Change the field back, or start a new chat.`,
    );
  }

  async list(): Promise<ListedChat[]> {
    const threads = await this.client.threads({ owner: CHAT_OWNER, allTenants: true });
    return threads.flatMap(({ id: thread, title, first, activeAt }) => {
      const id = readChatId(thread);
      return id === undefined ? [] : [{ id, title: cellOf(title ?? first.text), activeAt }];
    });
  }

  async history(id: string): Promise<ChatHistory> {
    const { thread } = locateChat(id);
    const messages = await this.handle.messages({ thread }, { chatId: id, limit: HISTORY_LIMIT });
    return {
      messages,
      key: new TeamThreads(this.client).keyOf(thread),
      more: messages.length >= HISTORY_LIMIT,
    };
  }

  async questions(id: string): Promise<InboxItem[]> {
    const thread = this.client.thread(locateChat(id).thread);
    const [turn] = await thread.openTurns();
    return new TeamThreads(this.client).questions(turn?.id, await thread.jobs());
  }

  effects(id: string): Promise<LeftEffects[]> {
    const { thread } = locateChat(id);
    return listLeftEffects(this.client, { id: thread, key: new TeamThreads(this.client).keyOf(thread) });
  }

  /** Returns the failure of a turn. For a failed step, returns the error that has caused it. */
  async failure(id: string, turn: string): Promise<FailureInfo | null> {
    const messages = await this.client.thread(locateChat(id).thread).messages({ limit: HISTORY_LIMIT });
    const failure = messages.findLast((message) => message.turn === turn)?.failure ?? null;
    if (failure?.type !== 'StepFailed') return failure;
    // A thread outlives the histories of its turns.
    const task = await this.client
      .task(turn)
      .describe()
      .catch(() => undefined);
    return (task && findCause(task.state)) ?? failure;
  }
}

function findCause(state: TaskState): FailureInfo | undefined {
  const [step, ended] = [planStep(state, ANSWER_STEP), stepState(state, ANSWER_STEP)];
  return step && ended.kind === 'failed' ? rootCause(state, { ...ended, step }).failure : undefined;
}

/** Throws InputInvalid. */
function locateChat(id: string): Pick<ChatAccess, 'thread' | 'agent'> {
  const agent = readChatAgent(id);
  if (agent === undefined)
    throw inputInvalid("the chat's id", "an agent's name, a hyphen and 12 hexadecimal digits", id);
  return { thread: `${CHAT_OWNER}/${id}`, agent };
}

function grantAccess(
  id: string,
  { context, tenant, undo }: Readonly<Record<string, unknown>>,
  approver: string,
): ChatAccess {
  try {
    return {
      ...locateChat(id),
      ...readScope({ context, tenant }),
      owner: CHAT_OWNER,
      approver,
      approvesDelegates: true,
      approvesAfterUntrusted: true,
      undo: undo === true && 'all',
    };
  } catch (error) {
    throw new Refusal(400, pageFailure(error).message);
  }
}

function describeError(error: unknown): string {
  // The handler wraps NoWorker in advice about its options, which the reader has not set.
  const isWrapped = isCadreError(error) && error.type === 'NoWorker' && isCadreError(error.cause);
  const { type, message, fix } = pageFailure(isWrapped ? error.cause : error);
  return `${type}: ${message}${fix === undefined ? '' : `. ${fix}`}`;
}
