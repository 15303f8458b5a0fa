import { readFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { FileArtifactStore } from '../../src/storage/artifact-store';
import { openArtifacts } from '../../src/storage/open-artifacts';
import { refuseDefaultFolder } from '../../src/workers/admission/default-folder';

function check(address: string, variables: Record<string, string> = {}): () => void {
  const environment = { HOME: '/home/node', ...variables };
  return () => refuseDefaultFolder(openArtifacts(environment), address, environment);
}

test.each(['temporal:7233', '203.0.113.7:7233', '[2001:db8::1]:7233', 'localhost.example.com:7233'])(
  'the default folder is refused with Temporal at %s',
  (address) => {
    expect(check(address)).toThrow(`Temporal is on another machine (${address})`);
    expect(check(address, { XDG_DATA_HOME: '/data' })).toThrow('default folder');
  },
);

test.each(['localhost:7233', 'localhost', '127.0.0.2:7233', '[::1]:7233', `${hostname()}:7233`])(
  'the default folder is accepted with Temporal on this machine: case %#',
  (address) => expect(check(address)).not.toThrow(),
);

test('a folder that a variable or the code has chosen is accepted', () => {
  expect(check('temporal:7233', { CADRE_DATA: '/data' })).not.toThrow();
  expect(check('temporal:7233', { CADRE_ARTIFACTS: '/data' })).not.toThrow();
  expect(() => refuseDefaultFolder(new FileArtifactStore('/data'), 'temporal:7233', {})).not.toThrow();
});

test('the Dockerfile of `cadre init` chooses no folder, so its worker needs a store', () => {
  const dockerfile = readFileSync(
    join(__dirname, '..', '..', 'examples', 'first-team', 'Dockerfile'),
    'utf8',
  );
  expect(dockerfile).not.toMatch(/^(VOLUME|ENV.*CADRE_(DATA|ARTIFACTS))/m);
});
