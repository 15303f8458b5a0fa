// Empties collections on the states of replicas, without a server.
import { makeClearingDelta } from '../../../src/core/crdt/clearing';
import { type Operation, ReplicaState } from '../../../src/core/crdt/replica';
import { CRDT_NAMES, type CrdtName } from '../../../src/core/crdt/types';

const CHANGES: Record<CrdtName, (value: number) => object> = {
  gCounter: (by) => ({ by }),
  pnCounter: (by) => ({ by }),
  lwwRegister: (assign) => ({ assign }),
  mvRegister: (assign) => ({ assign }),
  gSet: (add) => ({ add }),
  orSet: (add) => ({ add }),
  lwwMap: (value) => ({ set: `${value}`, value }),
  orMap: (value) => ({ set: `${value}`, value }),
  appendLog: (append) => ({ append }),
};

function exchange(first: ReplicaState, second: ReplicaState): void {
  first.merge(second.knowledge, 0);
  second.merge(first.since(second.context), 0);
}

test.each(CRDT_NAMES)(
  'a cleared %s stays empty after merges with old replicas, and keeps new writes',
  (type) => {
    const place = { type, name: 'cleared' };
    const write = (replica: ReplicaState, value: number, name = place.name) =>
      replica.apply({ type, name, ...CHANGES[type](value) } as Operation, 0);
    const [first, second] = [ReplicaState.create('first'), ReplicaState.create('second')];
    write(first, 1, 'other');
    write(first, 1);
    const offline = first.copy('offline');
    write(first, 2);
    write(second, 3);

    // The removal reaches only the first replica, which has not received the write of the second one.
    first.merge(makeClearingDelta([first.knowledge, second.knowledge], place, '@clear:1'), 0);
    exchange(first, second);
    expect([first.entries(place).size, second.entries(place).size]).toEqual([0, 0]);

    write(offline, 4);
    exchange(second, offline);
    const expected = ReplicaState.create('expected');
    write(expected, 4);
    for (const replica of [second, offline]) {
      expect(replica.value(type, place.name)).toEqual(expected.value(type, place.name));
      expect(replica.entries({ type, name: 'other' }).size).toBe(1);
    }
  },
);
