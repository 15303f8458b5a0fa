/** The state in which a user leaves their chats, and the faults of their erasure. */
import { unlessNotFound } from '../../../../../src/client/connection/grpc-status';
import type { Random } from '../../../../support/random';
import { type Life, check } from './life';
import { hasEnded } from './messages';
import { OPERATIONS, deleteHistory, send } from './operations';
import type { Page } from './page';

/** An action returns the names of the messages whose work it leaves unfinished. */
type Action = (life: Life, page: Page) => Promise<string[] | void>;

/** A life ends with any of these, in this order. */
const LEFTOVERS = {
  async photos({ user }) {
    const text = user.makeText(user.makeName(), 'book');
    await (await user.openChat('photos').send(text, { files: user.makePhotos() })).result();
  },
  async refused({ user }) {
    const sending = user.openChat('refused', 'porter').send(user.makeText(user.makeName()), {
      files: user.makePhotos('heic'),
    });
    check(await sending.then(() => false, Boolean), 'the model refuses a HEIC photo', '');
  },
  title: ({ thread, user }) => thread.setTitle(user.words),
  async fork({ user, stage: { client } }) {
    const turn = await user.openChat('forked').send(user.makeText(user.makeName(), 'book'));
    await turn.result();
    for await (const { type, number } of turn.events()) {
      if (type !== 'planned') continue;
      const fork = await client.fork(turn.id, { at: { number }, repeatEffects: true });
      return void (await client.task(fork.id).result());
    }
    throw new Error('Expected the turn to have a plan');
  },
  async job(life, page) {
    const name = await ask(life, page, 'expedition');
    // After untrusted text, the job starts only if an operator approves it.
    if (hasEnded(page.chat.lastMessage))
      await life.waitUntil('a job starts', () => [...life.world.waiting.keys()].some(isJob));
    return [name];
  },
  expired: (life, page) => OPERATIONS.expire.run(page, life),
} satisfies Record<string, Action>;

/** A life ends with at most one of these. */
const LAST_TURNS = {
  approval: (life, page) => abandon(life, page, 'book pay'),
  browser: (life, page) => abandon(life, page, 'book locate'),
  async queue(life, page) {
    const names = [await ask(life, page, 'book think')];
    if (!life.world.waiting.has((await life.waitForPause()) ?? '')) return names;
    for (const name of [life.user.makeName(), life.user.makeName()]) {
      await life.thread.send(life.user.makeText(name, 'book'));
      names.push(name);
    }
    return names;
  },
  async terminated(life, page) {
    const name = await ask(life, page, 'book pay');
    await OPERATIONS.terminate.run(page, life);
    return [name];
  },
} satisfies Record<string, Action>;

/** Writers that race with an erasure. `name` is the name of a new message. */
export const WRITERS = {
  send: ({ thread, user }, name) => thread.send(user.makeText(name, 'book'), { files: user.makePhotos() }),
  append: ({ thread, user }, name) =>
    thread.append([{ id: name, role: 'user', parts: [{ type: 'text', text: user.makeText(name) }] }]),
  setTitle: ({ thread, user }) => thread.setTitle(user.words),
} satisfies Record<string, (life: Life, name: string) => Promise<unknown>>;

const ACTIONS: Readonly<Record<string, Action>> = { ...LEFTOVERS, ...LAST_TURNS };
/** About the number of writes of a usual erasure. */
const WRITES_MAXIMUM = 80;

/**
 * Returns a line such as `title job approval watched killed@12 send@3`. With `watched`, the pages stay open. With
 * `deleted`, the user first deletes their chats. The erasure dies, or a writer starts, before the write with the given number.
 */
export function drawEnding(random: Random): string {
  const happens = (chance: number): boolean => random.between(0, 1) < chance;
  // The first writes stop the work and take the hold, so they get more faults.
  const drawWrite = (): number => Math.ceil(WRITES_MAXIMUM * random.between(0.01, 1) ** 2);
  return [
    ...Object.keys(LEFTOVERS).filter(() => happens(0.25)),
    happens(0.6) && random.oneOf(Object.keys(LAST_TURNS)),
    happens(0.3) && 'watched',
    happens(0.35) && `killed@${drawWrite()}`,
    happens(0.35) && `${random.oneOf(Object.keys(WRITERS))}@${drawWrite()}`,
    happens(0.2) && 'deleted',
  ]
    .filter(Boolean)
    .join(' ');
}

/** Leaves the chats as `ending` describes. Returns the names of the messages with unfinished work. */
export async function leaveChats(life: Life, ending: readonly string[]): Promise<string[]> {
  const unfinished: string[] = [];
  // The undo of these turns first waits out the time limit of their attempt, which is longer than a test can wait.
  for (const turn of life.cutOff) for (const id of [turn, `${turn}.resume`]) await deleteHistory(life, id);
  for (const word of ending.filter((one) => !['watched', 'deleted'].includes(one) && !one.includes('@'))) {
    const action = ACTIONS[word];
    if (action === undefined) throw new Error(`Expected an ending such as "approval", got "${word}"`);
    life.log(`ENDING ${word}`);
    unfinished.push(...((await action(life, life.pages[0] as Page)) ?? []));
  }
  for (const turn of life.terminated) {
    const hasHistory = await life.stage.client.temporal.workflow
      .getHandle(turn)
      .describe()
      .catch(unlessNotFound);
    if (hasHistory) unfinished.push(life.world.messages.get(turn) ?? '');
  }
  if (!ending.includes('watched')) for (const page of life.pages) page.close();
  return unfinished;
}

async function ask(life: Life, page: Page, actions: string): Promise<string> {
  const name = send(page, life, actions);
  await life.waitForPause();
  return name;
}

/** Leaves a turn that waits only for the user. Its work is not unfinished, because the page has shown it as done. */
async function abandon(life: Life, page: Page, actions: string): Promise<void> {
  await ask(life, page, actions);
  if (page.approval) life.stage.reached.add('erasure at an abandoned approval');
}

function isJob(task: string): boolean {
  return task.startsWith('job-');
}
