/** Makes an answer wait, and checks that its pages name the reason. `Life.waitForPause` checks the wait for an operator. */
import { hasExactBudget, readSettledAccount } from './budget';
import { type Life, WAIT_RULE } from './life';
import type { Page } from './page';

/** Starts an obstacle. Returns the function that removes it, or undefined if this life cannot have it. */
type Obstacle = (life: Life) => Promise<(() => unknown) | undefined>;

export const OBSTACLES = {
  provider({ world }) {
    world.isRateLimited = true;
    return Promise.resolve(() => (world.isRateLimited = false));
  },
  /** A colleague's call reserves all that the tenant has left. */
  async budget(life) {
    const { stage, user, world } = life;
    if (user.tenant === undefined || !hasExactBudget(life)) return undefined;
    const { limits, used } = await readSettledAccount(life);
    // An account learns its limit from the first call.
    if (limits.microUsd === undefined) return undefined;
    const input = { name: user.makeName(), microUsd: limits.microUsd - used.microUsd };
    const task = await stage.client.start('reserve', input, { tenant: user.tenant });
    await life.waitUntil("a colleague's call gets the rest of the budget", () => world.waiting.has(task.id));
    return () => world.finishWork();
  },
} satisfies Record<string, Obstacle>;

/** Does nothing if other work could get ahead of the message. Throws BrokenRule. */
export async function checkWait(
  life: Life,
  page: Page,
  reason: keyof typeof OBSTACLES,
  send: () => unknown,
): Promise<void> {
  const isBusy = (await life.waitForPause()) !== undefined;
  if (isBusy || (await life.thread.jobs()).length > 0) return;
  const removeObstacle = await OBSTACLES[reason](life);
  if (removeObstacle === undefined) return;
  const waitForReason = ({ chat }: Page): Promise<void> =>
    life.waitUntil(WAIT_RULE, () => chat.lastMessage?.metadata?.waitsFor === reason);
  try {
    send();
    await waitForReason(page);
    const fresh = await life.loadPage('fresh');
    await waitForReason(fresh).finally(() => fresh.close());
    life.stage.reached.add(`wait for a ${reason}`);
  } finally {
    removeObstacle();
  }
}
