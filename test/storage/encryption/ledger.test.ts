import { join } from 'node:path';
import type { EffectLedger } from '../../../src/storage/ledger/effect-ledger';
import { encryptLedger } from '../../../src/storage/encryption/encrypt-ledger';
import { openKeyring } from '../../../src/storage/encryption/keyring';
import { FileLedger } from '../../../src/storage/ledger/file-ledger';
import { MemoryLedger } from '../../../src/storage/ledger/memory-ledger';
import { type NamedLedger, openLedger } from '../../../src/storage/ledger/open-ledger';
import { NEW_KEY, OLD_KEY, WRONG_KEY, keyringOf, storedText, withBase64 } from '../../support/encryption';
import { EFFECT, intent, ledgerLaws } from '../../support/ledger-laws';
import { S3Server } from '../../support/s3-server';
import { TemporaryFolder } from '../../support/temporary-folder';

const folder = TemporaryFolder.ofEachTest();
const PAID = { value: 'paid' };

describe.each(['file', 'bucket'])('an encrypted ledger in a %s', (kind) => {
  let s3: S3Server;
  let ledgers = 0;
  const opened: NamedLedger[] = [];
  beforeAll(async () => {
    s3 = await S3Server.start();
  });
  afterEach(async () => {
    for (const ledger of opened.splice(0)) if (ledger instanceof FileLedger) await ledger.close();
    s3.objects.clear();
  });
  afterAll(() => s3.close());

  function open(...keys: string[]): EffectLedger {
    const place =
      kind === 'file'
        ? { CADRE_LEDGER: join(folder.path, `ledger-${ledgers}.db`) }
        : s3.environment(`ledger-${ledgers}`);
    const ledger = openLedger({ ...place, CADRE_DATA: folder.path, CADRE_ENCRYPTION_KEYS: keys.join(',') });
    opened.push(ledger);
    return ledger;
  }

  ledgerLaws(() => {
    ledgers += 1;
    return [open(OLD_KEY, NEW_KEY), open(NEW_KEY, OLD_KEY)];
  });

  test.each([true, false])(
    'a search finds names and outcomes only without a key (key: %s)',
    async (hasKey) => {
      const ledger = hasKey ? open(OLD_KEY) : open();
      const effect = { ...EFFECT, name: 'secret name' };
      await ledger.begin(effect, intent('a'));
      await ledger.settle(effect, { value: 'secret outcome' });
      const stored = storedText(folder.path) + withBase64(Buffer.concat([...s3.objects.values()]).toString());
      expect([stored.includes('secret name'), stored.includes('secret outcome')]).toEqual([!hasKey, !hasKey]);
    },
  );

  test('keeps a clear intent and a clear outcome', async () => {
    await open().begin(EFFECT, intent('a'));
    expect(await open(OLD_KEY).begin(EFFECT, intent('b'))).toEqual({ kind: 'unknown', intent: intent('a') });
    await open().settle(EFFECT, PAID);
    expect(await open(OLD_KEY).settle(EFFECT, { value: 'late' })).toEqual({ outcome: PAID, undone: false });
  });

  test('does not let a process without the key begin the effect again', async () => {
    await open(OLD_KEY).begin(EFFECT, intent('a'));
    expect(await open().begin(EFFECT, intent('b'))).toEqual({ kind: 'unknown', intent: intent('a') });
    await open(OLD_KEY).settle(EFFECT, PAID);
    for (const ledger of [open(), open(WRONG_KEY)]) {
      await expect(ledger.begin(EFFECT, intent('b'))).rejects.toMatchObject({ type: 'EncryptionKeyMissing' });
      await expect(ledger.settle(EFFECT, { value: 'late' })).rejects.toMatchObject({
        type: 'EncryptionKeyMissing',
      });
    }
    expect(await open(NEW_KEY, OLD_KEY).begin(EFFECT, intent('c'))).toEqual({ kind: 'done', outcome: PAID });
  });
});

test('a custom ledger gets encrypted outcomes, and effects with the same JSON', async () => {
  const custom = new MemoryLedger();
  const settle = jest.spyOn(custom, 'settle');
  expect((await encryptLedger(custom, keyringOf(OLD_KEY)).settle(EFFECT, PAID)).outcome).toEqual(PAID);
  const [effect, outcome] = settle.mock.calls[0] ?? [];
  expect(JSON.stringify(effect)).toBe(JSON.stringify(EFFECT));
  expect(withBase64(JSON.stringify(outcome))).not.toContain('"paid"');
});

test('no effect begins while the key service is down', async () => {
  const plain = new MemoryLedger();
  const ledger = encryptLedger(
    plain,
    openKeyring(() => Promise.reject(new Error('down'))),
  );
  await expect(ledger.begin(EFFECT, intent('a'))).rejects.toMatchObject({ type: 'KeyServiceUnavailable' });
  expect(await plain.begin(EFFECT, intent('b'))).toEqual({ kind: 'fresh' });
});
