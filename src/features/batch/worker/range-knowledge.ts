/** The reads of the team's knowledge in a batch. */
import type { Member } from '../../../core/crdt/replicas/members';
import { READ_WAIT_MAXIMUM, type Replicas } from '../../../core/crdt/replicas/replicas';

/** Time in ms for which rows share one read of a replica. */
const READ_AGE_MAXIMUM = 1000;

/**
 * Returns `replicas` with shared reads, because each read loads the history of a workflow. After `refresh`, reads have
 * everything that was saved before it.
 */
export function withSharedReads(replicas: Replicas): Replicas & { refresh(): void } {
  const reads = new Map<Member, { read: ReturnType<Replicas['read']>; waitsUntil: number }>();
  let names: Promise<readonly string[]> | undefined;
  const listNames = async (): Promise<readonly string[]> => {
    try {
      return (await replicas.listNames?.()) ?? [];
    } finally {
      setTimeout(() => (names = undefined), READ_AGE_MAXIMUM).unref();
    }
  };
  return {
    team: replicas.team,
    sharedNames: replicas.sharedNames,
    findEarlierNames: replicas.findEarlierNames?.bind(replicas),
    listNames: () => (names ??= listNames()),
    refresh: () => reads.clear(),
    confirm: (member, id) => replicas.confirm(member, id).finally(() => reads.clear()),
    catchUp: (member) => replicas.catchUp(member),
    ensure: (member) => replicas.ensure(member),
    hasLeft: (member) => replicas.hasLeft(member),
    report: (member) => replicas.report(member),
    remember: (member, message) => replicas.remember(member, message),
    // One row's signal must not end the read of the others, so it is not passed on.
    read(member, { timeLimit = READ_WAIT_MAXIMUM } = {}) {
      const waitsUntil = performance.now() + timeLimit;
      const known = reads.get(member);
      if (known !== undefined && known.waitsUntil <= waitsUntil) return known.read;
      const read = replicas.read(member, { timeLimit });
      const shared = { read, waitsUntil };
      const forget = (): boolean => reads.get(member) === shared && reads.delete(member);
      reads.set(member, shared);
      read.then(() => {
        shared.waitsUntil = 0;
        setTimeout(forget, READ_AGE_MAXIMUM).unref();
      }, forget);
      return read;
    },
  };
}
