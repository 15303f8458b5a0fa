// Opens the files that users of the release keep outside the data folder: exports, a replica file and a cassette.
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { TaskLog, checkExport, compareLogs, fileSource, foldTask } from 'cadre/client';
import { Replica } from 'cadre/knowledge';
import { Cassette, callAgent } from 'cadre/testing';
import { TemporaryFolder } from '../../support/temporary-folder';
import { collect } from '../client-steps';
import { Results } from '../results';
import { clerk } from './team/agents';

const folder = new TemporaryFolder();
const file = (name: string): string => join(folder.path, name);
const results = new Results(join(__dirname, 'files-results.json'));

beforeAll(() => {
  execFileSync('tar', ['-xzf', join(__dirname, 'stored.tar.gz'), '-C', folder.path]);
  process.env['EFFECTS'] = file('effects.log');
});

afterAll(() => {
  results.close();
  folder.remove();
});

/** Compares a result with that of the release. */
function isReleased(name: string, value: unknown): void {
  expect(results.problems(name, value)).toEqual([]);
}

describe('files of this release', () => {
  test.each(['scouting', 'order-42'])('the export of %s is whole, and reads as it did', async (id) => {
    const path = file(`files/${id}.json`);
    isReleased(`${id} checked`, await checkExport(path));
    const log = new TaskLog(await fileSource(path));
    const events = await collect(log.events());
    isReleased(`${id} events`, events);
    isReleased(`${id} state`, await log.stateAt('last'));
    isReleased(`${id} state at 5`, await log.stateAt({ number: 5 }));
    isReleased(`${id} why`, await log.why());
    isReleased(`${id} diff`, await log.diff({ number: 3 }, 'last'));
    const { state } = await log.stateAt('last');
    expect(foldTask(events)).toEqual(state);
    isReleased(`${id} compared`, compareLogs(events, events.slice(0, 4)));
  });

  test('a replica file opens, knows what it knew, and merges', () => {
    const replica = Replica.load(JSON.parse(readFileSync(file('files/replica.json'), 'utf8')));
    const { knowledge } = replica;
    isReleased('replica', {
      facts: knowledge.set('facts').values(),
      places: knowledge.growOnlySet('places').values(),
      sources: knowledge.counter('sources').value(),
      visits: knowledge.growOnlyCounter('visits').value(),
      latest: knowledge.register('latest').value(),
      status: knowledge.multiValueRegister('status').values(),
      owners: knowledge.map('owners').value(),
      seen: knowledge.lastWriteMap('seen').value(),
      trips: knowledge.log('trips').values(),
      versionVector: replica.versionVector,
    });
    const other = Replica.create('tower');
    expect(other.merge(replica.delta(other.seen))).toBe(true);
    expect(other.knowledge.counter('sources').value()).toBe(knowledge.counter('sources').value());
  });

  test('a cassette answers what the present agent asks', async () => {
    const cassette = await Cassette.open(file('files/clerk.json'), { mode: 'upgrade' });
    Object.assign(process.env, { OPENAI_BASE_URL: cassette.openai, OPENAI_API_KEY: 'any' });
    const called = await callAgent(
      clerk,
      { complaint: 'It has not come.' },
      { answers: { '2.refund': 'yes' } },
    );
    await cassette.close();
    expect(called.output).toEqual({ decision: 'refund', reason: 'a person agreed' });
    isReleased('clerk', { output: called.output, usage: called.usage });
  });
});
