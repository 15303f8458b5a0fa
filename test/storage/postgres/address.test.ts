import { inspect } from 'node:util';
import { stackSettings } from '../../../src/features/lambda/cli/stack/stack-settings';
import { openArtifacts } from '../../../src/storage/open-artifacts';
import { openLedger } from '../../../src/storage/open-ledger';

const withoutPassword = /^Expected (?!.*hunter)/s;

test.each([
  'postgres://ada:1/hunter@db/app',
  'postgres://ada:1?hunter@db/app',
  'postgres://ada:hunter#2@db/app',
  'postgres:ada:hunter@db/app',
  '"postgres://ada:hunter@db/app"',
  'jdbc:postgresql://db/app?password=hunter',
  'postgres://ada:hunter@db/app?cadre_schema=a"b',
  'postgres://ada:hunter@db/app?connection_limit=0',
])('%s is refused without its password', (address) => {
  expect(() => openArtifacts({ CADRE_ARTIFACTS: address })).toThrow(withoutPassword);
  expect(() => openLedger({ CADRE_LEDGER: address })).toThrow(withoutPassword);
});

test('a logged store names its database, and not its password', () => {
  const environment = { CADRE_ARTIFACTS: 'postgresql://ada:hunter@db/app?password=hunter' };
  const logged = inspect([openArtifacts(environment), openLedger(environment)], {
    depth: 20,
    showHidden: true,
  });
  expect(logged).toContain('postgres://db/app');
  expect(logged).not.toContain('hunter');
});

test('the template of a Lambda stack takes no address with a password', () => {
  expect(() => stackSettings({ env: ['CADRE_STREAMS=postgres://ada:hunter@db/app'] }, {})).toThrow(
    withoutPassword,
  );
});
