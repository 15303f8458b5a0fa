/** Everything that can happen to a chat. To add an operation, add an entry to {@link OPERATIONS}. */
import { unlessNotFound } from '../../../../../src/client/connection/grpc-status';
import type { ChatMessage } from '../../../../../src/entries/http';
import { dismissTurn } from './dismissal';
import { type Life, check } from './life';
import { hasEnded, listCalls, readName } from './messages';
import type { Page } from './page';
import { PHOTO } from './user';
import { OBSTACLES, checkWait } from './waits';

export interface Operation {
  /** The relative frequency among the operations that are possible. */
  readonly weight: number;
  /** A step passes one of these to `run`. */
  readonly variants?: readonly string[];
  /** Default: always. */
  readonly isPossible?: (page: Page, life: Life) => boolean;
  readonly run: (page: Page, life: Life, variant: string) => unknown;
}

/**
 * The actions that a message asks of the model. `think` is a slow tool, and `ponder` a slow answer. The compensation of
 * `rent` fails until an operator helps. With `photo`, the message has a picture.
 */
const ACTIONS = [
  '',
  'book',
  'book',
  'think',
  'book think',
  'pay',
  'book pay',
  'think pay',
  'locate',
  'locate book',
  'research',
  'archivist',
  'archivist book',
  'ponder',
  'book ponder',
  'rent',
  'rent book think',
  'photo',
  'photo book',
];

export const OPERATIONS = {
  send: { weight: 7, variants: ACTIONS, run: (page, life, actions) => send(page, life, actions) },
  sendOverQuota: {
    weight: 1,
    run({ chat }, { user, overQuota }) {
      const name = user.makeName();
      overQuota.add(name);
      void chat.sendMessage({ text: user.makeText(name, 'book') });
    },
  },
  sendAndWait: {
    weight: 1,
    variants: Object.keys(OBSTACLES),
    run: (page, life, reason) =>
      checkWait(life, page, reason as keyof typeof OBSTACLES, () => send(page, life)),
  },
  switchModel: {
    weight: 3,
    run(_page, life) {
      life.model = life.model === 'large' ? 'small' : 'large';
    },
  },
  dismiss: {
    weight: 5,
    isPossible: ({ approval, browserCall }) => (approval ?? browserCall) !== undefined,
    run: (_page, life) => dismissTurn(life),
  },
  visit: {
    weight: 1,
    variants: ['', 'stop', 'retry'],
    async run(_page, life, click) {
      const visitor = await life.loadPage('visitor', true);
      life.visitors.push(visitor);
      if (click === 'stop') visitor.stop();
      if (click === 'retry' && hasMessage(visitor)) void visitor.chat.regenerate();
    },
  },
  editLast: {
    weight: 2,
    variants: ACTIONS,
    isPossible: hasMessage,
    run: (page, life, actions) => send(page, life, actions, listOwn(page).at(-1)),
  },
  editFirst: {
    weight: 1,
    variants: ACTIONS,
    isPossible: hasMessage,
    run: (page, life, actions) => send(page, life, actions, listOwn(page)[0]),
  },
  retry: {
    weight: 5,
    isPossible: ({ chat }) => hasEnded(chat.lastMessage) && chat.messages.at(-2)?.role === 'user',
    run(page, life) {
      const message = page.chat.messages.at(-2) as ChatMessage;
      noteRemoval(page, life, message);
      page.sent.add(readName(message));
      void page.chat.regenerate();
    },
  },
  approve: {
    weight: 12,
    isPossible: ({ approval }) => approval !== undefined,
    run: (page, life) => respond(page, life, true),
  },
  refuse: {
    weight: 6,
    isPossible: ({ approval }) => approval !== undefined,
    run: (page, life) => respond(page, life, false),
  },
  output: {
    weight: 15,
    isPossible: ({ browserCall }) => browserCall !== undefined,
    run: giveOutput,
  },
  stop: {
    weight: 7,
    isPossible: ({ showsStop }) => showsStop,
    run(page, life) {
      const unfinished = page.chat.messages.slice(page.chat.messages.findLastIndex(hasEnded) + 1);
      for (const name of [...[...unfinished, ...page.waiting].map(readName), ...page.sent])
        life.stopped.add(name);
      page.stop();
    },
  },
  focus: { weight: 3, run: (page) => page.focus() },
  remount: { weight: 1, run: (page) => page.mount() },
  reload: {
    weight: 2,
    async run(page, life) {
      const index = life.pages.indexOf(page);
      page.close();
      life.pages[index] = await life.loadPage('AB'.charAt(index));
    },
  },
  finishWork: {
    weight: 6,
    isPossible: (_page, { world }) => world.waiting.size > 0,
    run: (_page, { world }) => world.finishWork(),
  },
  import: {
    weight: 1,
    run(_page, life) {
      const name = life.user.makeName();
      const messages = ['user', 'assistant'].map((role) => ({
        id: `${role}-${name}`,
        role,
        parts: [{ type: 'text', text: life.user.makeText(name) }],
      }));
      life.imports.set(name, false);
      void life.thread
        .append(messages)
        .catch((error: unknown) => life.serverErrors.push(String(error)))
        .finally(() => life.imports.set(name, true));
    },
  },
  kill: {
    weight: 2,
    isPossible: ({ showsStop }) => showsStop,
    run(_page, life) {
      life.hasKilledWorker = true;
      return life.killWorker();
    },
  },
  terminate: {
    weight: 2,
    isPossible: ({ showsStop }) => showsStop,
    async run(_page, life) {
      const turn = await life.waitForPause();
      if (turn === undefined) return;
      life.terminated.add(turn);
      life.terminatedAnswers.add(await life.thread.answerIds.read(turn));
      if (life.world.waiting.has(turn)) life.cutOff.add(turn);
      await life.stage.client.temporal.workflow.getHandle(turn).terminate().catch(unlessNotFound);
    },
  },
  expire: {
    weight: 1,
    isPossible: ({ chat }) => chat.messages.some(hasEnded),
    run: (_page, life) => expireHistories(life),
  },
} satisfies Record<string, Operation>;

function listOwn({ chat }: Page): ChatMessage[] {
  return chat.messages.filter(({ role }) => role === 'user');
}

function hasMessage(page: Page): boolean {
  return listOwn(page).length > 0;
}

/** Returns the name of the new message. */
export function send(page: Page, life: Life, actions = '', replaced?: ChatMessage): string {
  const name = life.user.makeName();
  if (replaced) noteRemoval(page, life, replaced);
  for (const answer of page.chat.messages)
    if (answer.metadata?.status === 'waiting' || answer.metadata?.waitsForOperator)
      for (const { input } of listCalls(answer)) {
        life.refused.add(input?.call);
        if (!replaced) life.dismissed.add(input?.call);
      }
  page.sent.add(name);
  void page.chat.sendMessage({
    text: `${life.user.makeText(name, actions)} SECRET-${Number.parseInt(name, 10)}`,
    ...(actions.includes('photo') && { files: [PHOTO] }),
    ...(replaced && { messageId: replaced.id }),
  });
  return name;
}

/** An edit or a retry may remove all that its page has shown, except the messages before `first`. */
function noteRemoval({ chat: { messages }, shown }: Page, life: Life, first: ChatMessage): void {
  const kept = new Set(messages.slice(0, messages.indexOf(first)).map(readName));
  for (const name of shown) if (!kept.has(name)) life.removed.add(name);
}

async function respond({ chat, approval: call }: Page, life: Life, approved: boolean): Promise<void> {
  (approved ? life.approved : life.refused).add(call?.input?.call);
  await chat.addToolApprovalResponse({ id: call?.approval?.id ?? '', approved });
}

/** The output names its call, so that it cannot pass for that of another call with the same id. */
async function giveOutput({ chat, browserCall }: Page, life: Life): Promise<void> {
  const output = browserCall?.input?.call;
  life.located.add(output);
  await chat.addToolOutput({ tool: 'locate', toolCallId: browserCall?.toolCallId ?? '', output });
  const others = chat.messages.flatMap(listCalls).filter(({ input }) => input?.call !== output);
  check(
    others.every((call) => call.output !== output),
    "a browser's output reaches only its own call",
    others,
  );
}

/** Deletes the histories of the ended turns, as Temporal does after its retention period. */
async function expireHistories(life: Life): Promise<void> {
  await life.waitForPause();
  for (const { id } of (await life.readHistory()).filter(hasEnded))
    if ((await readStatus(life, id)) !== 'RUNNING') await deleteHistory(life, id);
}

export async function deleteHistory(life: Life, id: string): Promise<void> {
  const { workflowService, options } = life.stage.client.temporal;
  const request = { namespace: options.namespace, workflowExecution: { workflowId: id } };
  await workflowService.deleteWorkflowExecution(request).catch(unlessNotFound);
  await life.waitUntil('Temporal deletes a history', async () => (await readStatus(life, id)) === undefined);
}

async function readStatus({ stage }: Life, id: string): Promise<string | undefined> {
  return (await stage.client.temporal.workflow.getHandle(id).describe().catch(unlessNotFound))?.status.name;
}
