// Replicas outside Temporal exchange updates with agents that were restored from a backup. No server is
// needed.
import {
  type AgentState,
  evolveAgent,
  newAgent,
  rememberedEvent,
  restoreAgent,
  snapshotOf,
} from '../../src/core/crdt/replicas/replica-state';
import { knowledgePart, writerReport } from '../../src/core/crdt/replicas/replica-report';
import { decodeKnowledge } from '../../src/core/crdt/knowledge-json';
import type { Operation } from '../../src/core/crdt/replica';
import { jsonBytes } from '../../src/core/values/json';
import { Replica } from '../../src/knowledge';

const T = 1_700_000_000_000;
const MINUTE = 60_000;

/** Agent on a server, with the server's clock. */
class Server {
  private tasks = 0;
  now = T;
  state: AgentState = newAgent('cadre', 'ada', 'ada:1');

  constructor() {
    this.state = evolveAgent(this.state, { type: 'joined', at: T }).state;
  }

  remember(...names: string[]): void {
    this.now += MINUTE;
    for (const name of names) {
      this.apply([
        { type: 'orSet', name: 'facts', add: name },
        { type: 'pnCounter', name: 'count', by: 1 },
        { type: 'appendLog', name: 'log', append: name },
        { type: 'lwwRegister', name: 'last', assign: name },
      ]);
    }
  }

  apply(operations: readonly Operation[]): void {
    this.tasks += 1;
    const message = { version: 1, id: `${this.tasks}`, task: 'task', decisions: [], operations };
    this.state = evolveAgent(this.state, rememberedEvent(message, this.now)).state;
  }

  backup(): string {
    return JSON.stringify(snapshotOf(this.state));
  }

  restore(backup: string): void {
    this.now += MINUTE;
    this.state = restoreAgent(JSON.parse(backup));
  }

  /** Does the same steps as `CadreClient.exchange`. */
  exchange(outside: Replica): void {
    const writers = [writerReport(this.state)];
    outside.separateLost(writers);
    const part = knowledgePart(this.state, outside.seen);
    outside.merge(part.delta);
    outside.observe(writers, part.seen, this.now);
    this.state.replica.merge(decodeKnowledge(outside.delta(part.seen), 'the delta'), this.now);
  }

  known(): unknown {
    return known((type, name) => this.state.replica.value(type, name));
  }
}

type Read = (type: 'orSet' | 'pnCounter' | 'appendLog' | 'lwwRegister', name: string) => unknown;

function known(read: Read): unknown {
  const facts = new Set(read('orSet', 'facts') as string[]);
  const log = [...(read('appendLog', 'log') as string[])].sort();
  return { facts, log, count: read('pnCounter', 'count'), last: read('lwwRegister', 'last') };
}

function knownTo({ knowledge }: Replica): unknown {
  return known((type, name) => {
    if (type === 'orSet') return knowledge.set(name).values();
    if (type === 'pnCounter') return knowledge.counter(name).value();
    return type === 'appendLog' ? knowledge.log(name).values() : knowledge.register(name).value();
  });
}

function laptop(name = 'laptop'): Replica {
  return Replica.create(name, { now: () => T + 10 * MINUTE });
}

function all(names: readonly string[], last = names.at(-1)): unknown {
  return { facts: new Set(names), log: [...names].sort(), count: names.length, last };
}

test.each([
  ['nothing', []],
  ['less than it lost', ['x']],
  ['as much as it lost', ['x', 'y']],
  ['more than it lost', ['x', 'y', 'z']],
])('both sides have all writes if the server has written %s since it was restored', (_title, later) => {
  const [server, outside] = [new Server(), laptop()];
  server.remember('a', 'b');
  const backup = server.backup();
  server.remember('c', 'd');
  server.exchange(outside);
  server.restore(backup);
  if (later.length > 0) server.remember(...later);
  const loaded = Replica.load(JSON.parse(JSON.stringify(outside)));
  const expected = all(['a', 'b', 'c', 'd', ...later]);
  for (let times = 0; times < 3; times += 1) {
    server.exchange(loaded);
    expect([server.known(), knownTo(loaded)]).toEqual([expected, expected]);
  }
});

test('knowledge that several replicas have counts once', () => {
  const [server, one, other] = [new Server(), laptop('one'), laptop('other')];
  server.remember('a');
  const backup = server.backup();
  server.remember('b');
  server.exchange(one);
  server.remember('c');
  server.exchange(other);
  server.restore(backup);
  server.remember('x', 'y');
  for (const outside of [one, other, one]) server.exchange(outside);
  expect(server.known()).toEqual(all(['a', 'b', 'c', 'x', 'y']));
  for (const outside of [one, other]) expect(knownTo(outside)).toEqual(server.known());
});

test('a backup that is restored twice loses nothing either time', () => {
  const [server, outside] = [new Server(), laptop()];
  server.remember('a', 'b');
  const backup = server.backup();
  server.remember('c');
  server.exchange(outside);
  for (const later of ['x', 'y']) {
    server.restore(backup);
    server.remember(later);
    server.exchange(outside);
  }
  const expected = all(['a', 'b', 'c', 'x', 'y']);
  expect([server.known(), knownTo(outside)]).toEqual([expected, expected]);
});

test('entries that were removed after the backup stay removed', () => {
  const [server, outside] = [new Server(), laptop()];
  server.remember('a', 'b');
  const backup = server.backup();
  server.exchange(outside);
  outside.knowledge.set('facts').remove('a');
  server.exchange(outside);
  server.restore(backup);
  server.remember('x');
  server.exchange(outside);
  expect(server.state.replica.value('orSet', 'facts')).toEqual(['b', 'x']);
});

test('a server that was never restored has lost nothing, however long it pauses', () => {
  const [server, one, other] = [new Server(), laptop('one'), laptop('other')];
  for (const name of ['a', 'b', 'c', 'd', 'e', 'f']) {
    server.remember(name);
    server.exchange(name < 'd' ? one : other);
    other.merge(one.delta(other.seen));
  }
  server.exchange(one);
  for (const outside of [one, other]) expect(Object.keys(outside.versionVector)).toEqual(['ada:1']);
});

test('the state of an agent with many counters keeps its size limit', () => {
  const server = new Server();
  const operations = Array.from({ length: 2000 }, (_none, index): Operation => {
    return { type: 'gCounter', name: `counter ${index}`, by: 1 };
  });
  server.apply(operations);
  server.remember('a');
  expect(jsonBytes(server.state.pauses ?? [])).toBeLessThanOrEqual(64 * 1024);
});
