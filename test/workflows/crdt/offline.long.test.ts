// A replica outside Temporal exchanges updates with a team on a real server. Replicas that already agree send
// nothing.
import { Replica } from '../../../src/knowledge/replica';
import { AgentReplicas, rememberOf } from '../../support/agent-replicas';

const AGENTS = ['ada', 'ben', 'cyd'];
const DAY = 24 * 60 * 60 * 1000;

let cadre: AgentReplicas;
beforeAll(async () => {
  cadre = await AgentReplicas.start({ agents: AGENTS.map((name) => ({ name })) });
  await cadre.worker(['workflows', 'agents']);
  for (const name of AGENTS) {
    await cadre.replicas.remember(
      name,
      rememberOf(`task of ${name}`, [
        { type: 'orSet', name: 'facts', add: `of ${name}` },
        { type: 'pnCounter', name: 'sources', by: 2 },
      ]),
    );
  }
  await cadre.converged(AGENTS.length);
});
afterAll(() => cadre.close());

const FACTS = AGENTS.map((name) => `of ${name}`);

/** Returns the facts that `name` knows. */
async function factsOf(name: string): Promise<ReadonlySet<unknown>> {
  const { crdts } = await cadre.client.knowledge.read(name);
  const facts = crdts.find((one) => one.name === 'facts')?.value;
  return new Set(Array.isArray(facts) ? facts : []);
}

function factsIn({ knowledge }: Replica): ReadonlySet<unknown> {
  return new Set(knowledge.set('facts').values());
}

describe('a replica outside Temporal', () => {
  const laptop = Replica.create('laptop');

  test('exchanges all knowledge with the team', async () => {
    laptop.knowledge.set('facts').add('of the laptop');
    laptop.knowledge.counter('sources').increment(5);
    const { sent, received, member } = await cadre.client.knowledge.exchange(laptop, { agent: 'ben' });
    // Each agent has joined and done two operations.
    expect({ sent, received, member }).toEqual({ sent: 2, received: 3 * AGENTS.length, member: 'ben' });
    expect(factsIn(laptop)).toEqual(new Set([...FACTS, 'of the laptop']));
    expect(laptop.knowledge.counter('sources').value()).toBe(2 * AGENTS.length + 5);
    await cadre.converged(AGENTS.length);
    for (const name of AGENTS) expect(await factsOf(name)).toEqual(factsIn(laptop));
  });

  test('can exchange again with any agent, without an effect', async () => {
    const { versionVector } = laptop;
    for (const agent of AGENTS) {
      expect(await cadre.client.knowledge.exchange(laptop, { agent })).toEqual({
        member: agent,
        sent: 0,
        received: 0,
      });
    }
    expect(laptop.versionVector).toEqual(versionVector);
    expect((await cadre.client.knowledge.check()).agree).toBe(true);
  });

  test('continues from a file, with another id', async () => {
    const loaded = Replica.load(JSON.parse(JSON.stringify(laptop)));
    loaded.knowledge.set('facts').remove('of ada');
    loaded.knowledge.set('facts').add('of the file');
    laptop.knowledge.set('facts').add('of the laptop, later');
    await Promise.all([
      cadre.client.knowledge.exchange(loaded),
      cadre.client.knowledge.exchange(laptop, { agent: 'cyd' }),
    ]);
    await cadre.converged(AGENTS.length);
    const expected = new Set(['of ben', 'of cyd', 'of the file', 'of the laptop', 'of the laptop, later']);
    for (const name of AGENTS) expect(await factsOf(name)).toEqual(expected);
    await cadre.client.knowledge.exchange(laptop);
    expect(factsIn(laptop)).toEqual(expected);
  });

  test('with a clock that is days ahead is rejected, with the reason', async () => {
    const ahead = Replica.create('ahead', { now: () => Date.now() + 2 * DAY });
    ahead.knowledge.register('topic').assign('tomorrow');
    const before = await factsOf('ada');
    await expect(cadre.client.knowledge.exchange(ahead, { agent: 'ada' })).rejects.toMatchObject({
      type: 'ExchangeRefused',
      message: expect.stringMatching(
        /"ada" rejected the changes: .*"ahead:.*48 hours after the clock here/,
      ) as string,
    });
    expect(await factsOf('ada')).toEqual(before);
    expect((await cadre.client.knowledge.check()).agree).toBe(true);
    // The replica received the agents' knowledge anyway.
    expect(factsIn(ahead)).toEqual(before);
  });

  test('gets an error for an unknown agent', async () => {
    await expect(cadre.client.knowledge.exchange(laptop, { agent: 'zoe' })).rejects.toMatchObject({
      type: 'AgentNotFound',
    });
  });
});

test('a team whose agents agree becomes idle: no timer, workflow task or message is left', async () => {
  await cadre.converged(AGENTS.length);
  await expect(cadre.silent(AGENTS)).resolves.toBeUndefined();
});
