import { selectionOfFlags } from '../../src/cli-kit/options/selection-flags';
import { flagsOfSelection } from '../../src/format/selection-flags';
import { type TaskSelection, fixSelection, isEmptySelection } from '../../src/core/task/selection';

const NOW = Date.parse('2026-12-30T12:00Z');
const TEN = Date.parse('2026-12-30T10:00Z');

test.each(['2h', '2026-12-30T10:00', '2026-12-30T11:00+01:00', TEN, new Date(TEN)])(
  '%p is ten in UTC',
  (since) => {
    expect(fixSelection({ since }, NOW)).toEqual({ since: TEN });
  },
);

test.each<[object, RegExp]>([
  [{ tenant: '' }, /`tenant`.*variable/],
  [{ agent: ' ' }, /`agent`/],
  [{ task: null }, /`task`/],
  [{ tenant: '--yes' }, /`tenant`/],
  [{ since: '' }, /`since`/],
  [{ since: '2' }, /`since`/],
  [{ since: TEN / 1000 }, /ms since 1970/],
  [{ until: new Date('never') }, /`until`/],
  [{ since: '1h', until: '2h' }, /before `until`/],
  [{ buildId: 'b' }, /only `buildId`/],
  [{ deployment: 'shop' }, /only `deployment`/],
])('%j is refused', (selection, message) => {
  expect(isEmptySelection(selection as TaskSelection)).toBe(false);
  expect(() => fixSelection(selection as TaskSelection, NOW)).toThrow(message);
});

test('a fixed selection means the same later', () => {
  const fixed = fixSelection({ since: '100y', until: '2h' }, NOW);
  expect(fixSelection(fixed, NOW + 1000)).toEqual(fixed);
});

test('flags are named in errors, and quoted in commands', () => {
  expect(() => selectionOfFlags({ deployment: 'shop' })).toThrow('--build-id');
  expect(flagsOfSelection({ deployment: 'shop', buildId: "a'$b", since: TEN }).join(' ')).toBe(
    "--deployment shop --build-id 'a'\\''$b' --since 2026-12-30T10:00:00.000Z",
  );
});
