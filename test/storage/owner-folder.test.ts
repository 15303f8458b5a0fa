import { FileArtifactStore } from '../../src/storage/artifact-store';
import { CallJournal } from '../../src/storage/calls/call-journal';
import { linkTarget, ownerFolder, ownerOfAction } from '../../src/storage/owner-folder';
import { TemporaryFolder } from '../support/temporary-folder';
import { withFlatCalls } from '../support/earlier-data';

const RUN = '019a0000-0000-7000-8000-000000000001';
const HEX = '0123456789abcdef';
const folder = TemporaryFolder.ofEachTest();

test.each([
  [`order/${RUN}/pay/act`, { id: 'order', run: RUN }],
  [`order/${RUN}/7/undo`, { id: 'order', run: RUN }],
  [`order/${RUN}~${RUN}/vote/2/act`, { id: 'order', run: RUN }],
  [`order/${RUN}/${HEX}/act/tool-1`, { id: 'order', run: RUN }],
  [`a/${HEX}/child/${RUN}/pay/act`, { id: `a/${HEX}/child`, run: RUN }],
  [`rows/${HEX}/17/pay/act`, { id: 'rows', run: HEX }],
  [`rows/${HEX}/17/3/act`, { id: 'rows', run: HEX }],
  [`rows/${HEX}/17~2/pay/act`, { id: 'rows', run: HEX }],
  ['test/pay/act', undefined],
])('the owner of %s is %j', (action, owner) => {
  expect(ownerOfAction(action)).toEqual(owner);
});

test('a link can only lead to an inbox or an answer', () => {
  const links = `${ownerFolder({ id: 'order', run: RUN })}/links`;
  const targets = ['steering/ab', 'steering/ids/ab', 'threads/ab'].map((name) =>
    linkTarget(`${links}/${name}/link`),
  );
  expect(targets).toEqual(['steering/ab', 'steering/ids/ab', undefined]);
});

test.each(['calls', 'tasks'])('a journal that began in %s/ continues there', async (top) => {
  const store = new FileArtifactStore(folder.path);
  async function recordCall(index: number): Promise<void> {
    const journal = new CallJournal(store, `order/${RUN}/pay/act`, 'payer');
    await journal.open();
    expect(await journal.recall('0')).toEqual(index === 0 ? undefined : { try: 1 });
    await journal.begin({ call: String(index), kind: 'tool', name: 'pay', try: 1 } as never);
    await journal.record(String(index), { try: 1 });
  }
  await (top === 'calls' ? withFlatCalls(() => recordCall(0)) : recordCall(0));
  await recordCall(1);
  expect(await store.removeRecords(top)).toBe(4);
});
