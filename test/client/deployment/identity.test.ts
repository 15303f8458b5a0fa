import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import type * as Queue from '../../../src/client/deployment/queue';
import { formatIdentity, isGone, isOnThisMachine, parseIdentity } from '../../../src/client/deployment/queue';
import { describeWorker } from '../../../src/workers/build-id';
import type * as Machine from '../../../src/util/machine';

const OWN = { ...describeWorker([]), store: '5e6f7a8b', isDev: true } as const;
const { pid: ENDED } = spawnSync('true');

afterEach(() => jest.restoreAllMocks());

/** Loads the modules as a process on a machine with these facts would. */
function loadOn(facts: { host: string; installed?: string; boot?: string; namespace?: string }) {
  const { host, installed = 'image', boot = 'first', namespace = 'first' } = facts;
  let modules!: typeof Queue & typeof Machine;
  jest.isolateModules(() => {
    modules = { ...require('../../../src/client/deployment/queue'), ...require('../../../src/util/machine') };
  });
  const spies = [
    jest.spyOn(os, 'hostname').mockReturnValue(host),
    jest.spyOn(fs, 'readlinkSync').mockReturnValue(namespace),
    jest
      .spyOn(fs, 'readFileSync')
      .mockImplementation((path) => (path === '/etc/machine-id' ? installed : boot)),
  ];
  const machine = modules.describeMachine();
  for (const spy of spies) spy.mockRestore();
  return { ...modules, ended: { ...OWN, ...machine, pid: ENDED } };
}

test('an identity keeps all its parts', () => {
  expect(parseIdentity(formatIdentity(OWN))).toEqual(OWN);
  expect(isOnThisMachine(OWN)).toBe(true);
  expect(isGone(formatIdentity(OWN))).toBe(false);
});

test('the pattern of version 0.8.0 reads the host, the team and the generation', () => {
  const [, pid, host, , team, generation] =
    /^(\d+)@([^/]*)\/([^/]+)(?:\/(.+?)(?:\/g(\d+))?)?$/.exec(formatIdentity(OWN)) ?? [];
  expect([pid, host, team, generation]).toEqual([OWN.pid, OWN.host, OWN.team, OWN.generation].map(String));
});

test.each([
  ['the same system', 'box', {}, { isHere: true, isGone: true }],
  ['another host name', 'box', { host: 'other' }, { isHere: false, isGone: false }],
  ['another machine with this name', 'box', { installed: 'other' }, { isHere: false, isGone: false }],
  ['this machine before a reboot', 'box', { boot: 'other' }, { isHere: true, isGone: false }],
  ['another container with this name', 'box', { namespace: 'other' }, { isHere: true, isGone: false }],
  ['this `localhost`', 'localhost', {}, { isHere: true, isGone: true }],
  ['another `localhost` from one image', 'localhost', { boot: 'other' }, { isHere: false, isGone: false }],
])('a process id that is unused here is judged rightly for %s', (_title, host, differences, expected) => {
  const here = loadOn({ host });
  const { ended } = loadOn({ host, ...differences });
  expect({ isHere: here.isOnThisMachine(ended), isGone: here.isGone(formatIdentity(ended)) }).toEqual(
    expected,
  );
});

test.each([
  ['box', true],
  ['localhost', false],
])('the host name %s of a worker of 0.8.0 proves its end: %s', (host, expected) => {
  expect(loadOn({ host }).isGone(`${ENDED}@${host}/0.8.0+abc/team/g2`)).toBe(expected);
});
