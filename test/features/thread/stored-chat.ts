/** Writes the records of a long chat directly, so that no cache of this process has seen it. */
import { randomUUID } from 'node:crypto';
import type { CadreClient } from '../../../src/assembly/cadre-client';
import type { ThreadMessage } from '../../../src/core/thread/message';
import { NEW_THREAD } from '../../../src/core/thread/records';
import { threadKey, turnId } from '../../../src/core/thread/turn';
import { userMessage } from '../../../src/core/thread/user-message';
import { Claims } from '../../../src/storage/thread/claims';
import { JobList } from '../../../src/storage/thread/job-list';
import { ownedThreadRecord } from '../../../src/storage/thread/owner-index';
import { JsonRecord, Transcript, TurnRecords } from '../../../src/storage/thread/thread-store';

interface StoredChat {
  readonly turns: number;
  /** Time of the last answer. */
  readonly at: number;
  /** Number of completed jobs. */
  readonly jobs?: number;
  /** False for a chat of the first releases. */
  readonly hasClaims?: boolean;
}

export async function storeChat(
  { artifacts, temporal, cadre }: CadreClient,
  id: string,
  { turns, at, jobs = 0, hasClaims = true }: StoredChat,
): Promise<void> {
  const { namespace } = temporal.options;
  const [owner = ''] = id.split('/');
  const key = threadKey(namespace, cadre, id);
  const [transcript, list, epoch] = [
    new Transcript(artifacts, key),
    new JobList(artifacts, key),
    randomUUID(),
  ];
  const outcome = { output: { value: null } };
  const writes: Promise<unknown>[] = [
    transcript.owner.write(owner),
    new JsonRecord(artifacts, ownedThreadRecord({ namespace, cadre }, owner, key)).write(id),
  ];
  for (let number = 1; number <= turns; number += 1) {
    const turn = turnId(key, `q${number}`);
    const answer: ThreadMessage = {
      id: turn,
      turn,
      role: 'assistant',
      text: '',
      parts: [{ type: 'tool', tool: 'look', toolCallId: `c${number}`, input: {}, output: 'shipped' }],
    };
    const messages = [userMessage(turn, { id: `q${number}`, text: `Question ${number}` }), answer];
    const state = { ...NEW_THREAD, ended: number };
    writes.push(transcript.entry(number).write({ turn, messages, outcome, state, at: at - turns + number }));
    const claim = { epoch, number, items: [{ turn, claim: number }], ended: number - 1 };
    if (hasClaims) writes.push(new Claims(artifacts, key).record(claim).write(claim));
    if (number === turns) writes.push(new TurnRecords(artifacts, turn).end.write(outcome));
  }
  for (let number = 1; number <= jobs; number += 1) {
    const job = { id: `job-${key}-${number}`, name: 'dig', turn: turnId(key, 'q1'), at };
    writes.push(list.entry(number).write(job), list.reported(job.id).write({ status: 'completed' }));
  }
  await Promise.all(writes);
}
