/** Ends a turn that its user has abandoned, and checks the rules of `thread.dismiss`. */
import { type Life, check } from './life';

/** Does nothing if a click has already answered the turn's question. Throws BrokenRule. */
export async function dismissTurn(life: Life): Promise<void> {
  const { world, thread, stage } = life;
  const turn = await life.waitForPause();
  const open = world.toolCalls.findLast(({ task }) => task === turn);
  if (open === undefined || !['pay', 'locate'].includes(open.tool) || life.terminated.has(open.task)) return;
  if ([life.approved, life.refused, life.located].some((answered) => answered.has(open.call))) return;
  const listEffects = (): string[] =>
    world.listEffects().filter((call) => world.names.get(call) === open.name);
  const countModelCalls = (): number => world.modelCalls.filter((name) => name === open.name).length;
  const effects = listEffects();
  const modelCalls = countModelCalls();

  // Pages show a dismissed turn as cancelled.
  life.stopped.add(await thread.answerIds.read(open.task));
  check(await thread.dismiss(), 'an abandoned turn can be dismissed', open);
  await stage.client.temporal.workflow.getHandle(open.task).result();

  check(listEffects().join() === effects.join(), 'a dismissal changes no effect', [effects, listEffects()]);
  check(countModelCalls() === modelCalls, 'a dismissal causes no model call', world.modelCalls);
  if (effects.length > 0) stage.reached.add('dismissed turn with an effect');
}
