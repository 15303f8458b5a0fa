// Knowledge per user through a long outage, and a shared view through a long task.
import { CadreError } from '../../../src/core/errors/failures';
import { rounds } from '../../support/size';
import { act, cadre, count, start, useTeam, valuesOf } from './users-stage';

useTeam();

test('the save waits through an outage that outlasts ten attempts', async () => {
  const { artifacts } = cadre.client;
  const record = artifacts.record.bind(artifacts);
  let failures = 0;
  jest
    .spyOn(artifacts, 'record')
    .mockImplementation((name, content) =>
      name.startsWith('knowledge/') && (failures += 1) <= 10
        ? Promise.reject(new CadreError('ArtifactsUnavailable', 'down'))
        : record(name, content),
    );
  await (await start('plain', 'lu', [count])).result();
  expect(await valuesOf('lu')).toEqual({ n: 1 });
}, 300_000);

test('many steps in a row see all earlier ones, with requests of the same size', async () => {
  const length = rounds(60, 300);
  const next = act(
    ({ knowledge }) => (knowledge.counter('long').increment(), knowledge.counter('long').value()),
  );
  const task = await start(
    'sharing',
    'max',
    Array.from({ length }, () => next),
  );
  expect(await task.result()).toBe(length);
  const { events } = await cadre.client.temporal.workflow.getHandle(task.id).fetchHistory();
  const sizes =
    events?.flatMap(
      (event) => event.activityTaskScheduledEventAttributes?.input?.payloads?.[1]?.data?.length ?? [],
    ) ?? [];
  expect(Math.max(...sizes)).toBeLessThan(1000);
}, 600_000);
