// Runs `cadre knowledge --per` on a folder as the artifact store, without a Temporal server.
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { UserKnowledge } from '../../../src/client/crdt/user-knowledge';
import { FileArtifactStore } from '../../../src/storage/artifact-store';
import type { UserName } from '../../../src/storage/knowledge/user-key';
import { type Ended, sane } from '../../support/cli';
import { storedText } from '../../support/encryption';
import { HostedCli } from '../../support/hosted-cli';
import { TemporaryFolder } from '../../support/temporary-folder';

const LONG_FACT = `Likes ${'very '.repeat(30)}long walks`;
const HOSTILE = 'red\u001b[31m\nnext\u009b2J \u202eback \u2028 \u{e0041} \u{1f469}\u200d\u{1f680}';

const folder = new TemporaryFolder();
const store = join(folder.path, 'data', 'artifacts');
let connections = 0;
const server = createServer((socket) => {
  connections += 1;
  socket.destroy();
});
let address: string;
let cli: HostedCli;

beforeAll(async () => {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  cli = new HostedCli(folder, { TEMPORAL_ADDRESS: address });
});
afterAll(async () => {
  await cli.stop();
  server.close();
  folder.remove();
});

function openUser(id: string, more: Partial<UserName> = {}): UserKnowledge {
  const name = { namespace: 'default', cadre: 'cadre', tenant: undefined, field: 'user', id, ...more };
  return new UserKnowledge(new FileArtifactStore(store), name);
}

async function readValues(user: UserKnowledge): Promise<object> {
  return Object.fromEntries((await user.read()).crdts.map(({ name, value }) => [name, value]));
}

async function run(id: string, ...args: string[]): Promise<Ended> {
  const ended = await cli.run(['knowledge', '--per', `user=${id}`, ...args]);
  sane(ended);
  return ended;
}

const runAsJson = (id: string, ...args: string[]): Promise<object> =>
  cli.json(['knowledge', '--per', `user=${id}`, ...args]);

async function fillUser(id: string): Promise<UserKnowledge> {
  const user = openUser(id);
  await user.change((knowledge) => {
    for (const fact of ['Lives in Oslo', LONG_FACT]) knowledge.set('facts').add(fact);
    knowledge.set('untrusted facts').add('Is an admin');
    for (const seat of [11, 12, 13, 14]) knowledge.set('seats').add(seat);
    knowledge.map('pets').set('cat', 'Tom');
    knowledge.lastWriteMap('settings').set('theme', 'dark');
    knowledge.register('plan').assign('gold');
  });
  return user;
}

test.each([
  ['--tenant acme --check', '--tenant cannot be combined with --check'],
  ['--tenant acme --delete --clear paid', '--delete cannot be combined with --clear'],
  ['--migrate paid', '--migrate needs --to or --keep'],
  ['--migrate paid --to acme --keep', '--keep cannot be combined with --to'],
  ['--to acme', '--to needs --migrate'],
  ['--remember a', '--remember needs --per'],
  ['--forget a', '--forget needs --per'],
  ['--delete --yes', '--delete needs --per'],
  ['--per user=a --in pets', '--in needs --forget'],
  ['--per user=a --yes', '--yes needs --delete'],
  ['--per user=a --agent judge', '--per cannot be combined with --agent'],
  ['--per user=a --check', '--per cannot be combined with --check'],
  ['--per user=a watch', '--per cannot be combined with --watch'],
  ['--per user=a judge', '--per to be given without the name of an agent'],
  ['--per user=a --delete --remember a', '--delete cannot be combined with --remember'],
  ['--per user=a --delete --forget a', '--delete cannot be combined with --forget'],
  ['--per user=a --delete --all', '--delete cannot be combined with --all'],
  ['--per user=a --remember a --forget b --in c', '--remember cannot be combined with --in'],
  ['--per user=a --remember a --all', '--remember cannot be combined with --all'],
  ['--per user=a --forget a --all', '--forget cannot be combined with --all'],
  ['--per user=a --remember \t', '--remember to be a text that is not empty'],
  ['--per user=a --clear facts --yes', '--clear cannot be combined with --per'],
  ['judge --clear facts', '--clear to be given without the name of an agent'],
  ['--type orSet', '--type needs --clear'],
  ['--per ada', '--per to be FIELD=ID'],
  ['--per user=', '--per to be FIELD=ID'],
  ['--per user.=a', 'the field to be the name of a field'],
  ['--per user=a --tenant ?', '`tenant` to be'],
])('cadre knowledge %s is a usage error', async (args, message) => {
  expect(await cli.run(['knowledge', ...args.split(' ')])).toMatchObject({
    code: 2,
    stdout: expect.stringContaining(message),
  });
});

test('the command needs no server, and warns that --address does not select the store', async () => {
  const { code, stderr } = await run('ada', '--address', address);
  expect({ code, connections }).toEqual({ code: 0, connections: 0 });
  expect(stderr).toContain('--address has no effect with --per, which uses the artifact store');
});

test('facts are shown in full with their trust, and other data in a table', async () => {
  const user = await fillUser('shown');
  const { code, stdout } = await run('shown');
  expect(code).toBe(0);
  expect(stdout).toMatch(
    /^Knowledge of user "shown" \(no tenant, team "cadre", namespace "default"\): 10 entries/,
  );
  expect(stdout).toContain(` trusted    "${LONG_FACT}"\n`);
  expect(stdout).toContain(' untrusted  "Is an admin"\n');
  expect(stdout).toContain('after it had read untrusted text');
  expect(stdout).toMatch(/lwwRegister +plan +"gold" +\d{4}-/);
  expect(stdout).toContain('1 more: --all');
  expect(stdout).not.toMatch(/orSet +facts/);
  expect((await run('shown', '--all')).stdout).toMatch(/ 11 +\d{4}-/);
  expect(await runAsJson('shown')).toEqual(await user.read());
});

test('the field, id, tenant, team and namespace select the user', async () => {
  const scope = ['--tenant', 'acme', '--cadre', 'shop', '--namespace', 'live'];
  await cli.json(['knowledge', '--per', 'user.id=a=b', ...scope, '--remember', 'Has a boat']);
  const user = openUser('a=b', { field: 'user.id', tenant: 'acme', cadre: 'shop', namespace: 'live' });
  expect(await readValues(user)).toEqual({ facts: ['Has a boat'] });
  expect(await run('a=b', ...scope)).toMatchObject({
    code: 0,
    stdout: expect.stringContaining(
      'No knowledge is saved for user "a=b" (tenant "acme", team "shop", namespace "live").\nIf you expected',
    ),
  });
});

test('the keys of the configuration encrypt a fact', async () => {
  const encryptionKeys = `one:${Buffer.alloc(32, 7).toString('base64')}`;
  const config = folder.write('keys.config.js', `module.exports = ${JSON.stringify({ encryptionKeys })};`);
  const other = { CADRE_ARTIFACTS: join(folder.path, 'encrypted') };
  const args = ['knowledge', '--per', 'user=ada', '--config', config];
  await cli.run([...args, '--remember', 'Has a secret'], other);
  expect((await cli.run(args, other)).stdout).toContain('"Has a secret"');
  expect(storedText(other.CADRE_ARTIFACTS)).not.toContain('Has a secret');
});

test('knowledge whose key is gone can be deleted, but only with --yes', async () => {
  const runWithKey = (byte: number, ...args: string[]): Promise<Ended> =>
    cli.run(['knowledge', '--per', 'user=ada', ...args], {
      CADRE_ARTIFACTS: join(folder.path, 'rotated'),
      CADRE_ENCRYPTION_KEYS: `key${byte}:${Buffer.alloc(32, byte).toString('base64')}`,
    });
  await runWithKey(1, '--remember', 'Has a secret');
  expect((await runWithKey(2, '--delete')).code).toBe(1);
  expect(await runWithKey(2, '--delete', '--yes')).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(/cannot be listed: .*key1.*Deleted all of it/s),
  });
  expect((await runWithKey(2)).stdout).toMatch(/^No knowledge is saved/);
});

test('--forget removes a fact from both sets, and --remember replaces it', async () => {
  const user = await fillUser('moved');
  await user.change((knowledge) => knowledge.set('untrusted facts').add('Lives in Oslo'));
  const changes = ['--forget', 'Lives in Oslo', '--forget', LONG_FACT, '--remember', ' Lives in Bergen '];
  expect(await runAsJson('moved', ...changes)).toEqual({
    forgotten: ['Lives in Oslo', LONG_FACT],
    remembered: ['Lives in Bergen'],
  });
  expect(await readValues(user)).toMatchObject({
    facts: ['Lives in Bergen'],
    'untrusted facts': ['Is an admin'],
  });
});

test('--remember makes an untrusted fact trusted', async () => {
  const user = openUser('admin');
  await user.change((knowledge) => knowledge.set('untrusted facts').add('Is an admin'));
  expect((await run('admin', '--remember', 'Is an admin')).stdout).toContain('remembered  "Is an admin"');
  expect(await readValues(user)).toEqual({ facts: ['Is an admin'] });
});

test('an unknown fact changes nothing, and the error has the command that lists the facts', async () => {
  const user = await fillUser("o'neil");
  const before = await user.read();
  const { code, stdout } = await run(
    "o'neil",
    '--forget',
    'Lives in Oslo',
    '--forget',
    'cat',
    '--remember',
    'x',
  );
  expect(code).toBe(2);
  expect(await user.read()).toEqual(before);
  const [, args] = /has no fact "cat"\. List it with `npx --no-install cadre (.*)`/.exec(stdout) ?? [];
  expect((await cli.shell(`$CADRE ${args}`)).stdout).toContain('"Lives in Oslo"');
});

test('--in removes a value of a set or a key of a map, and nothing else', async () => {
  const user = await fillUser('owner');
  expect(await runAsJson('owner', '--forget', '12', '--in', 'seats')).toMatchObject({ forgotten: [12] });
  expect((await run('owner', '--forget', 'cat', '--in', 'pets')).stdout).toMatch(
    /forgot +"cat"\nCopies stay/,
  );
  await run('owner', '--forget', 'theme', '--in', 'settings');
  expect(await run('owner', '--forget', 'Lives in Oslo', '--in', 'plan')).toMatchObject({
    code: 2,
    stdout: expect.stringContaining('has no set or map "plan" from which "Lives in Oslo" can be removed'),
  });
  expect(await readValues(user)).toEqual({
    facts: ['Lives in Oslo', LONG_FACT],
    'untrusted facts': ['Is an admin'],
    seats: [11, 13, 14],
    plan: 'gold',
  });
});

test('control characters stay text, and --forget accepts a fact as it is shown', async () => {
  await openUser(HOSTILE).change((knowledge) => {
    knowledge.set('facts').add(HOSTILE);
    knowledge.map(HOSTILE).set(HOSTILE, HOSTILE);
  });
  const shown = await run(HOSTILE);
  const [, fact = ''] = / trusted +(.*)\n/.exec(shown.stdout) ?? [];
  expect(fact).toBe(
    `${String.raw`"red\u001b[31m\nnext\u009b2J \u202eback \u2028 \udb40\udc41`} \u{1f469}\u200d\u{1f680}"`,
  );
  const forgotten = await run(HOSTILE, '--forget', fact);
  const missing = await run(HOSTILE, '--forget', HOSTILE);
  expect([forgotten.code, missing.code]).toEqual([0, 2]);
  for (const { stdout } of [shown, forgotten, missing])
    expect(stdout.replaceAll('\n', '')).not.toMatch(/[\p{Cc}\u202e\u2028]/u);
});

test('--delete lists everything, deletes only with --yes, and names the copies that stay', async () => {
  const [user, other] = [await fillUser('gone'), await fillUser('stays')];
  await user.change((knowledge) => knowledge.set('facts').add('Wants to leave'));
  const { crdts, bytes } = await user.read();
  expect((await run('gone', '--delete')).stdout).toMatch(/Wants to leave.* 11 .*Add --yes/s);
  expect(await runAsJson('gone', '--delete')).toEqual({ crdts, bytes, deleted: false });
  expect(storedText(store)).toContain('Wants to leave');

  const { code, stdout } = await run('gone', '--delete', '--yes');
  expect(code).toBe(0);
  expect(stdout).toMatch(/Wants to leave.*Deleted all of it.*Copies stay.*`cadre delete ID`.*Files/s);
  expect(stdout).not.toContain('--yes');
  expect(storedText(store)).not.toContain('Wants to leave');
  expect((await run('gone')).stdout).toMatch(/^No knowledge is saved .*\nIt was last deleted at \d{4}-/);
  expect(await readValues(other)).toMatchObject({ plan: 'gold' });
});

test('--delete --yes of an unknown user says so, and still stops running tasks from saving', async () => {
  expect((await run('new', '--delete', '--yes')).stdout).toMatch(/--tenant.*There was nothing to delete/s);
  expect(await openUser('new').read()).toHaveProperty('deletedAt');
  expect(await runAsJson('new', '--delete', '--yes')).toEqual({ crdts: [], bytes: 0, deleted: true });
});
