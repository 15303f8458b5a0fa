// peers.json has the peer dependencies from the package.json of each release.
import { PEER_RANGES } from '../../src/util/peer-version';

interface Manifest {
  readonly peerDependencies: Readonly<Record<string, string>>;
  readonly peerDependenciesMeta: Readonly<Record<string, { readonly optional?: boolean }>>;
  /** `PEER_RANGES` of the release. Before 0.4.0, these ranges were in `peerDependencies`. */
  readonly firstUse?: Readonly<Record<string, string>>;
}

const current = jest.requireActual<Manifest>('../../package.json');
const releases = jest.requireActual<Record<string, Manifest>>('./peers.json');

/** The first release had the Temporal SDK as a dependency. CHANGELOG.md describes that change. */
const SDK_PEERS = [
  ...['activity', 'client', 'common', 'proto', 'testing', 'worker', 'workflow'].map(
    (name) => `@temporalio/${name}`,
  ),
  'protobufjs',
];

/** Compares the alternatives of two ranges as text. To widen a range, add an alternative with `||`. */
function includesRange(range: string, earlier: string): boolean {
  return range === '*' || earlier.split(' || ').every((part) => range.split(' || ').includes(part));
}

function isRequired({ peerDependencies, peerDependenciesMeta }: Manifest, name: string): boolean {
  return name in peerDependencies && peerDependenciesMeta[name]?.optional !== true;
}

/** Returns the peers that can block an installation that worked with `release`. */
function listBlockingPeers(release: Manifest): string[] {
  return Object.entries(current.peerDependencies)
    .filter(
      ([name, range]) =>
        !includesRange(range, release.peerDependencies[name] ?? '*') ||
        (isRequired(current, name) && !isRequired(release, name)),
    )
    .map(([name]) => name);
}

describe.each(Object.entries(releases))('since the release %s', (commit, release) => {
  test('no peer has become narrower or required', () => {
    expect(listBlockingPeers(release)).toEqual(commit === '0169b45' ? SDK_PEERS : []);
  });

  test('no check at first use has become narrower', () => {
    const accepted = release.firstUse ?? release.peerDependencies;
    const narrowed = Object.entries(PEER_RANGES)
      .filter(([name, range]) => !includesRange(range, accepted[name] ?? range))
      .map(([name]) => name);
    // CHANGELOG.md describes this exception.
    expect(narrowed).toEqual(commit === '9ef85176' ? ['just-bash'] : []);
  });
});

test('each optional peer has a range for its first use', () => {
  expect(Object.keys(PEER_RANGES).sort()).toEqual(Object.keys(current.peerDependenciesMeta).sort());
});
