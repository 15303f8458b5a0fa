/** Erases the user at the end of a life, and checks the rules of an erasure. They have no exceptions. */
import { failureInfo } from '../../../../../src/core/errors/failure-info';
import type { Erasure } from '../../../../../src/features/deletion/client/erasure';
import { WRITERS, leaveChats } from './ending';
import { type Life, check } from './life';
import { MortalClient } from './mortal-client';
import type { Neighbour } from './neighbour';
import type { User } from './user';

type Eraser = Pick<MortalClient, 'client' | 'ledger'>;

/** The failures with which an erasure and a writer may report their race. */
const RACE_FAILURE = /^(DeletionUnfinished|MessageRefused)$/;

/** Throws BrokenRule. */
export async function checkErasure(life: Life, ending: string, neighbour: Neighbour): Promise<void> {
  const { stage, user, world } = life;
  const words = ending.split(' ').filter(Boolean);
  const unfinished = await leaveChats(life, words);
  if (world.prompts.size > 0) {
    const places = (await stage.search.scan())(user.words);
    check(places.length > 0, 'the search finds the words before the erasure', '');
  }
  const racer = user.makeName();
  const listEffects = (): string[] => world.listEffects().filter((call) => world.names.get(call) !== racer);
  const lasting = listEffects().filter((call) => !unfinished.includes(world.names.get(call) ?? ''));
  const callsBefore = world.modelCalls.length;

  if (words.includes('deleted')) await deleteChats(life);
  await eraseUnderFaults(life, words, racer);

  const effects = listEffects();
  check(effects.join() === lasting.join(), 'an erasure undoes the unfinished work, and no other', {
    effects: effects.map((call) => world.names.get(call)),
    unfinished,
  });
  // Work that the erasure has missed now continues, and leaves traces.
  world.finishWork();
  const find = await stage.search.scan();
  const left = find(user.words, user.id);
  check(left.length === 0, "an erasure leaves neither the user's words nor their id", left);
  const calls = world.modelCalls.slice(callsBefore).filter((name) => name !== racer);
  check(calls.length === 0, 'an erasure causes no model call', calls);
  const listed = await stage.client.threads({ owner: user.id });
  check(listed.length === 0, 'an erased user has no threads', listed);
  await neighbour.checkData(find);
}

async function deleteChats({ stage: { client, ledger, reached }, user, world }: Life): Promise<void> {
  const chats = await client.threads({ owner: user.id });
  // Unlike an erasure, a deletion refuses a chat with a fork.
  const deletable = chats.filter(({ id }) => !id.endsWith('/forked'));
  for (const { id } of deletable) await client.delete(id, { ledger });
  if (deletable.length < chats.length) return;
  if (user.tenant !== undefined && world.listEffects().length > 0)
    reached.add("tenant's memory without a chat");
}

/** Names the user's tenant only if the erasure asks for it. */
async function eraseUser({ id, memory, tenant }: User, { client, ledger }: Eraser): Promise<Erasure> {
  const options = { owner: id, memories: [memory], ledger, allTenants: tenant !== undefined };
  try {
    return await client.erase(options);
  } catch (error) {
    if (tenant === undefined || !String(error).includes('no thread of this owner names a tenant'))
      throw error;
    return client.erase({ ...options, memories: [{ ...memory, tenant }] });
  }
}

/** Returns when an erasure that no writer has raced reports success. */
async function eraseUnderFaults(life: Life, ending: readonly string[], racer: string): Promise<void> {
  const { stage, user } = life;
  const faults = ending.filter((word) => word.includes('@')).map((word) => word.split('@'));
  const erase = async (eraser: Eraser): Promise<void> => {
    life.log('The erasure starts');
    const report = await eraseUser(user, eraser);
    life.log(`The erasure reports ${JSON.stringify(report)}`);
  };
  const failures: unknown[] = [];
  const writers: Promise<unknown>[] = [];
  const allowRace = (error: unknown): void => {
    life.log(`The race causes ${String(error)}`);
    if (writers.length === 0 || !RACE_FAILURE.test(failureInfo(error).type)) failures.push(error);
  };
  let reportDeath: ((dying: Promise<'killed'>) => void) | undefined;
  const death = new Promise<'killed'>((resolve) => (reportDeath = resolve));
  const mortal = new MortalClient(stage, (number, method) => {
    for (const [fault] of faults.filter(([, at]) => Number(at) === number)) {
      life.log(`FAULT ${fault} before write ${number} (${method})`);
      if (fault === 'killed') reportDeath?.(mortal.die().then(() => 'killed'));
      else writers.push(WRITERS[fault as keyof typeof WRITERS](life, racer).catch(allowRace));
    }
  });

  const isKilled = (await Promise.race([erase(mortal).catch(allowRace), death])) === 'killed';
  if (isKilled) await erase(stage).catch(allowRace);
  await Promise.all(writers);
  if (failures.length > 0) throw failures[0];
  if (writers.length > 0) await erase(stage);
}
