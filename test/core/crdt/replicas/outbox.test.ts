// Unit tests of the messages that one replica sends to the others.
import { readGossip } from '../../../../src/core/crdt/replicas/replica-messages';
import type { Gossip, ReceivedGossip } from '../../../../src/core/crdt/replicas/replica-messages';
import {
  type AgentEvent,
  type AgentState,
  evolveAgent,
  gossipEvent,
  newAgent,
  rememberedEvent,
} from '../../../../src/core/crdt/replicas/replica-state';
import { ROUND } from '../../../../src/core/crdt/replicas/gossip';
import { type OutgoingMessage, Outbox } from '../../../../src/core/crdt/replicas/outbox';
import { encodeContext, encodeKnowledge } from '../../../../src/core/crdt/knowledge-json';
import type { Operation } from '../../../../src/core/crdt/replica';
import { jsonBytes } from '../../../../src/core/values/json';

/** 2023-11-14, in ms, at the start of a round. */
const T = 1_700_000_000_000;
const found = (value: string): Operation => ({ type: 'orSet', name: 'facts', add: value });

/** Agent with an outbox and a clock. */
class Correspondent {
  state: AgentState;
  outbox = new Outbox();
  now = T;
  private tasks = 0;

  constructor(
    readonly member: string,
    run = '1',
  ) {
    this.state = newAgent('cadre', member, `${member}:${run}`);
    this.take({ type: 'joined', at: T });
  }

  take(event: AgentEvent): void {
    const evolved = evolveAgent(this.state, event);
    this.state = evolved.state;
    this.outbox.take(evolved, this.now);
  }

  remember(...operations: Operation[]): void {
    this.tasks += 1;
    const id = `${this.member}-${this.tasks}`;
    this.take(rememberedEvent({ version: 1, id, task: id, decisions: [], operations }, this.now));
  }

  hear({ gossip }: OutgoingMessage): OutgoingMessage | undefined {
    this.take(gossipEvent(gossip, this.now));
    return this.outbox.answer(this.state, heardOf(gossip));
  }

  /** Returns the messages of the next round, which are delivered. */
  round(): OutgoingMessage[] {
    this.now += this.outbox.dueIn(this.now);
    const letters = this.outbox.round(this.state, this.now);
    for (const letter of letters) this.outbox.delivered(letter);
    return letters;
  }

  continueAsNew(): void {
    this.outbox = Outbox.read(JSON.parse(JSON.stringify(this.outbox)), this.now, 9);
  }

  /** Gives the agent the knowledge of `other`, and empties its outbox. */
  meet(other: Correspondent): void {
    const gossip: Gossip = {
      version: 1,
      cadre: 'cadre',
      from: 'laptop',
      seen: encodeContext(other.state.replica.context),
      delta: encodeKnowledge(other.state.replica.knowledge),
      asks: false,
      measures: true,
    };
    this.take(gossipEvent(gossip, this.now));
  }
}

function heardOf(gossip: Gossip): ReceivedGossip {
  const read = readGossip(gossip);
  if (read.kind !== 'message') throw new Error('It is no message');
  return read.message;
}

/** Returns agents that know each other and have nothing left to send. */
function cadreOf(...members: string[]): Correspondent[] {
  const all = members.map((member) => new Correspondent(member));
  for (let time = 0; time < 2; time += 1) {
    for (const one of all) for (const other of all) if (one !== other) one.meet(other);
  }
  for (const one of all) while (one.outbox.isDirty) one.round();
  const latest = Math.max(...all.map(({ now }) => now)) + 2 * ROUND;
  for (const one of all) one.now = latest - (latest % ROUND) + 10;
  return all;
}

/**
 * Returns the message with which the first of 17 agents passes on new knowledge. It reaches all in three
 * rounds.
 */
function toldBy(...operations: Operation[]): {
  all: Correspondent[];
  a: Correspondent;
  letter: OutgoingMessage;
  to: Correspondent;
} {
  const all = cadreOf(
    ...Array.from({ length: 17 }, (_none, index) => `agent-${String(index).padStart(2, '0')}`),
  );
  const [a] = all as [Correspondent];
  a.remember(...operations);
  const [letter] = a.round() as [OutgoingMessage];
  return { all, a, letter, to: all.find(({ member }) => member === letter.to) as Correspondent };
}

const partsOf = ({ gossip }: OutgoingMessage): unknown[] =>
  (gossip.news ?? []).map(({ delta }) => delta.context);

test('new knowledge is sent at once to the members that are next in the tree', () => {
  const [a] = cadreOf('a', 'b', 'c', 'd') as [Correspondent];
  a.remember(found('yes'));
  expect(a.outbox.dueIn(a.now)).toBe(0);
  const letters = a.round();
  expect(letters.map(({ to }) => to)).toEqual(['b', 'c', 'd']);
  for (const letter of letters) {
    expect(partsOf(letter)).toEqual([{ 'a:1': [2, 2] }]);
    expect(letter.gossip).toMatchObject({ from: 'a', replica: 'a:1', asks: false });
  }
});

test('new knowledge at the end of a round is sent in the next', () => {
  const [a] = cadreOf('a', 'b') as [Correspondent];
  a.now += 985;
  a.remember(found('yes'));
  expect(a.outbox.dueIn(a.now)).toBe(5);
});

test('a second round waits for the next second', () => {
  const [a] = cadreOf('a', 'b') as [Correspondent];
  a.remember(found('yes'));
  a.round();
  a.remember(found('no'));
  expect(a.outbox.dueIn(a.now)).toBe(ROUND - 10);
});

test('new knowledge of one round is sent in one part', () => {
  const [a] = cadreOf('a', 'b') as [Correspondent];
  a.remember(found('yes'));
  a.remember(found('no'));
  expect(a.round().map(partsOf)).toEqual([[{ 'a:1': [2, 3] }]]);
});

test('a member that was sent everything is not compared with', () => {
  const [a, b] = cadreOf('a', 'b') as [Correspondent, Correspondent];
  a.hear(b.outbox.compare(b.state, 'a'));
  a.remember(found('yes'));
  expect(a.round()).toHaveLength(1);
  expect(a.round()).toEqual([]);
  expect(a.outbox.isDirty).toBe(false);
});

test('a member that was sent updates is compared with the next one, which may lack them', () => {
  const [a, b, c] = cadreOf('a', 'b', 'c') as [Correspondent, Correspondent, Correspondent];
  a.remember(found('yes'));
  for (const letter of a.round()) if (letter.to === 'b') expect(b.hear(letter)).toBeUndefined();
  expect(b.round()).toEqual([]);
  const [comparison, ...others] = b.round();
  expect(others).toEqual([]);
  expect(comparison).toMatchObject({ to: 'c', gossip: { asks: true } });
  expect(comparison?.gossip.news).toBeUndefined();
  // The agent does not have the knowledge yet, so it asks for it.
  const question = c.hear(comparison as OutgoingMessage);
  expect(question).toMatchObject({ to: 'b', gossip: { asks: true } });
  const answer = b.hear(question as OutgoingMessage);
  expect(answer).toMatchObject({ to: 'c', gossip: { asks: false } });
  expect(c.hear(answer as OutgoingMessage)).toBeUndefined();
  expect(c.state.replica.value('orSet', 'facts')).toEqual(['yes']);
});

test('a member that lacks nothing does not answer', () => {
  const [a, b] = cadreOf('a', 'b') as [Correspondent, Correspondent];
  expect(b.hear(a.outbox.compare(a.state, 'b'))).toBeUndefined();
});

test('a repeated message is passed on once', () => {
  const { letter, to } = toldBy(found('yes'));
  const sent = [letter, letter, letter, letter].flatMap((one) => {
    to.hear(one);
    return to.round();
  });
  const told = sent.filter((one) => partsOf(one).length > 0).map((one) => one.to);
  expect(told.length).toBeGreaterThan(0);
  expect(new Set(told).size).toBe(told.length);
  expect(to.outbox.isDirty).toBe(false);
  const again = toldBy(found('yes'));
  again.to.hear(again.letter);
  again.to.round();
  const { news } = again.to.outbox.toJSON();
  expect(news).toHaveLength(1);
  again.to.hear(again.letter);
  expect(again.to.outbox.toJSON().news).toEqual(news);
});

test('knowledge that an answer brought earlier is still passed on when its message comes', () => {
  const { letter, to, a } = toldBy(found('yes'));
  to.meet(a);
  to.hear(letter);
  const parts = [to.round(), to.round(), to.round()].flat().flatMap(partsOf);
  expect(parts).toContainEqual({ [`${a.member}:1`]: [2, 2] });
});

test('a member that asks for knowledge which is already on its way gets no answer', () => {
  const [a, b] = cadreOf('a', 'b') as [Correspondent, Correspondent];
  a.remember(found('yes'));
  const question = b.outbox.compare(b.state, 'a');
  expect(a.hear(question)).toBeUndefined();
  a.round();
  while (a.outbox.isDirty) a.round();
  expect(a.hear(question)).toMatchObject({ gossip: { asks: false } });
});

test('a message names knowledge that is on its way, so that no member asks for it', () => {
  const { letter, to, a } = toldBy(found('yes'));
  to.hear(letter);
  to.remember(found('no'));
  const letters = to.round();
  expect(letters.length).toBeGreaterThan(0);
  for (const { gossip } of letters) {
    const told = (gossip.news ?? []).flatMap(({ delta }) => Object.keys(delta.context));
    const pending = Object.keys(gossip.pending ?? {});
    expect([...told, ...pending].sort()).toEqual([`${a.member}:1`, `${to.member}:1`].sort());
  }
});

test('a replica outside the team gets no answer', () => {
  const [a] = cadreOf('a', 'b') as [Correspondent];
  const gossip: Gossip = { version: 1, cadre: 'cadre', from: 'My laptop', seen: {}, asks: true };
  expect(a.hear({ to: 'a', gossip })).toBeUndefined();
  expect(a.hear({ to: 'a', gossip: { ...gossip, from: 'a' } })).toBeUndefined();
});

test('a restarted member gets the knowledge again that its predecessor had', () => {
  const [a, b] = cadreOf('a', 'b') as [Correspondent, Correspondent];
  a.remember(found('yes'));
  a.round();
  const again = new Correspondent('b', '2');
  // It learns of the operation from an agent that does not have it.
  again.meet(b);
  const question = again.outbox.compare(again.state, 'a');
  expect(a.hear(question)).toMatchObject({ to: 'b', gossip: { delta: expect.anything() as unknown } });
});

describe('a message that is lost', () => {
  test('is replaced in the next round', () => {
    const [a] = cadreOf('a', 'b') as [Correspondent];
    a.remember(found('yes'));
    const [letter] = a.outbox.round(a.state, a.now);
    a.outbox.failed(letter as OutgoingMessage);
    a.now += ROUND;
    expect(a.outbox.round(a.state, a.now)).toMatchObject([{ to: 'b', gossip: { asks: true } }]);
  });

  test('is dropped if its receiver is gone', () => {
    const [a] = cadreOf('a', 'b') as [Correspondent];
    a.remember(found('yes'));
    const [letter] = a.outbox.round(a.state, a.now);
    a.outbox.failed(letter as OutgoingMessage);
    a.outbox.gone('b');
    a.take({ type: 'memberGone', at: a.now, member: 'b' });
    while (a.outbox.isDirty) expect(a.round()).toEqual([]);
  });
});

describe('the next run', () => {
  test('gets messages that are on their way, with their round', () => {
    const [a] = cadreOf('a', 'b', 'c', 'd', 'e', 'f') as [Correspondent];
    a.remember(found('yes'));
    const before = a.round().map(({ to }) => to);
    a.continueAsNew();
    const later = a.round().map(({ to }) => to);
    expect([...before, ...later]).toEqual(expect.arrayContaining(before));
    expect(new Set([...before, ...later]).size).toBe(before.length + later.length);
  });

  test('has no second round in the same second', () => {
    const [a] = cadreOf('a', 'b', 'c', 'd', 'e', 'f') as [Correspondent];
    a.remember(found('yes'));
    a.round();
    a.continueAsNew();
    expect(a.outbox.isDirty).toBe(true);
    expect(a.outbox.dueIn(a.now)).toBeGreaterThan(0);
  });

  test('repeats questions that were not answered yet', () => {
    const [a] = cadreOf('a', 'b') as [Correspondent];
    const joins = new Correspondent('c');
    const answer = a.hear(joins.outbox.hello(joins.state, 'a', joins.now));
    expect(answer?.to).toBe('c');
    a.continueAsNew();
    expect(a.round().find(({ to }) => to === 'c')).toMatchObject({ gossip: { asks: true } });
  });

  test('does not repeat answered questions', () => {
    const [a] = cadreOf('a', 'b') as [Correspondent];
    const joins = new Correspondent('c');
    const answer = a.hear(joins.outbox.hello(joins.state, 'a', joins.now)) as OutgoingMessage;
    a.outbox.delivered(answer);
    expect(a.outbox.toJSON().owed).toEqual([]);
  });

  test('gets at most 256 KiB, and asks for the rest', () => {
    const [a] = cadreOf('a', 'b') as [Correspondent];
    for (let index = 0; index < 50; index += 1) a.remember(found(`${index}${'x'.repeat(7000)}`));
    expect(jsonBytes(a.outbox)).toBeLessThan(256 * 1024);
    a.continueAsNew();
    expect(a.round()).toMatchObject([{ to: 'b', gossip: { asks: true } }]);
  });
});

test('more than 1 MiB of new knowledge is not sent, but asked for', () => {
  const many = (name: string, count: number): Operation[] =>
    Array.from({ length: count }, (_none, index) => found(`${name}${index}${'x'.repeat(7000)}`));
  const { letter, to, all } = toldBy(...many('a', 100));
  to.hear(letter);
  to.remember(...many('b', 40));
  const other = all.find((one) => one !== to && one.member !== letter.gossip.from) as Correspondent;
  other.remember(...many('c', 25));
  to.hear(other.round()[0] as OutgoingMessage);
  const [comparison] = to.round() as [OutgoingMessage];
  expect(comparison.gossip.news).toBeUndefined();
  const reader = all.find(({ member }) => member === comparison.to) as Correspondent;
  const question = reader.hear(comparison) as OutgoingMessage;
  expect(question.gossip.asks).toBe(true);
  expect(reader.hear(to.hear(question) as OutgoingMessage)).toBeUndefined();
  expect(reader.state.replica.value('orSet', 'facts')).toHaveLength(165);
});

describe('a member that starts', () => {
  test('includes knowledge that it got in the meantime in its first message', () => {
    const [a] = cadreOf('a', 'b') as [Correspondent];
    const joins = new Correspondent('c');
    joins.remember(found('yes'));
    expect(joins.outbox.isDirty).toBe(false);
    const hello = joins.outbox.hello(joins.state, 'a', joins.now);
    expect(hello.gossip.asks).toBe(true);
    expect(partsOf(hello)).toEqual([{ 'c:1': [1, 2] }]);
    expect(a.hear(hello)).toMatchObject({ to: 'c', gossip: { asks: false } });
    expect(a.state.replica.value('orSet', 'facts')).toEqual(['yes']);
  });

  test('sends it to all members when it knows them', () => {
    const [a] = cadreOf('a', 'b') as [Correspondent];
    const joins = new Correspondent('c');
    joins.now = a.now;
    joins.remember(found('yes'));
    joins.hear(a.hear(joins.outbox.hello(joins.state, 'a', joins.now)) as OutgoingMessage);
    const told = joins.round().filter((letter) => partsOf(letter).length > 0);
    expect(told.map(({ to }) => to)).toContain('b');
  });

  test('asks one existing member per round, until one answers', () => {
    const joins = new Correspondent('c');
    joins.outbox.seek(['a', 'b'], joins.now);
    expect(joins.outbox.dueIn(joins.now)).toBe(ROUND);
    expect([joins.round(), joins.round(), joins.round()].flat().map(({ to }) => to)).toEqual(['a', 'b', 'a']);
    const [a] = cadreOf('a', 'b') as [Correspondent];
    joins.meet(a);
    while (joins.outbox.isDirty) joins.round();
    expect(joins.outbox.toJSON().seeds).toEqual([]);
  });

  test('gives up after 30 rounds', () => {
    const joins = new Correspondent('c');
    joins.outbox.seek(['a'], joins.now);
    let asked = 0;
    while (joins.outbox.isDirty) asked += joins.round().length;
    expect(asked).toBe(30);
  });

  test('does not ask a missing member again', () => {
    const joins = new Correspondent('c');
    joins.outbox.seek(['a', 'b'], joins.now);
    joins.outbox.gone('a');
    expect([joins.round(), joins.round()].flat().map(({ to }) => to)).toEqual(['b', 'b']);
  });
});

describe('a member that leaves', () => {
  test('first sends all its knowledge to another member', () => {
    const [a, b] = cadreOf('a', 'b', 'c') as [Correspondent, Correspondent];
    a.take({ type: 'left', at: a.now });
    while (a.outbox.isDirty) a.outbox.round(a.state, (a.now += ROUND));
    expect(a.outbox.mayLeave(a.state)).toBe(false);
    expect(a.outbox.isDirty).toBe(true);
    const [will] = a.outbox.round(a.state, (a.now += ROUND));
    expect(will).toMatchObject({ to: 'b', gossip: { asks: false, delta: { reach: 'all' } } });
    expect(b.hear(will as OutgoingMessage)).toBeUndefined();
    a.outbox.delivered(will as OutgoingMessage);
    expect(a.outbox.mayLeave(a.state)).toBe(true);
    expect(b.state.replica.context).toEqual(a.state.replica.context);
  });

  test('can leave at once if there is no other member', () => {
    const alone = new Correspondent('a');
    alone.take({ type: 'left', at: alone.now });
    expect(alone.outbox.mayLeave(alone.state)).toBe(true);
  });

  test('asks for nothing', () => {
    const [a, b] = cadreOf('a', 'b') as [Correspondent, Correspondent];
    b.remember(found('yes'));
    const [news] = b.round();
    a.take({ type: 'left', at: a.now });
    const { news: _news, ...rest } = (news as OutgoingMessage).gossip;
    expect(a.hear({ to: 'a', gossip: rest })).toBeUndefined();
  });
});
