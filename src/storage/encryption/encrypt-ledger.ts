/**
 * Encrypts the outcomes in any ledger. An encrypted outcome has the form of a reference, `encrypted:BASE64`, so
 * that a reader without encryption fails instead of returning a wrong result.
 */
import { type Stored, isArtifactReference } from '../../core/values/stored';
import type { Effect, EffectLedger } from '../ledger/effect-ledger';
import { withHiddenName } from './effect-name';
import { type Keyring, keyMissing } from './keyring';
import { type Layers, overlay } from './overlay';

const PREFIX = 'encrypted:';

/**
 * Returns `ledger` with encryption. Clear outcomes stay readable. Without a keyring, it writes clear outcomes and
 * throws EncryptionKeyMissing for encrypted ones.
 */
export function encryptLedger<Ledger extends EffectLedger>(
  ledger: Ledger,
  keyring: Keyring | undefined,
): Ledger {
  return overlay(ledger, keyring, methodsOf);
}

function methodsOf({
  plain,
  keyring,
}: Layers<EffectLedger>): Pick<EffectLedger, 'begin' | 'settle' | 'withdraw'> {
  const marked = (effect: Effect): Effect => (keyring === undefined ? effect : withHiddenName(effect));
  return {
    begin: async (effect, ...intent) => {
      // Load the keys now: after the effect, a failing key service would lose its outcome.
      await keyring?.seal(new Uint8Array(), '');
      const standing = await plain.begin(marked(effect), ...intent);
      if (standing.kind !== 'done') return standing;
      return { kind: 'done', outcome: await decrypt(keyring, effect, standing.outcome) };
    },
    settle: async (effect, outcome) => {
      const settlement = await plain.settle(
        marked(effect),
        keyring ? await encrypt(keyring, effect, outcome) : outcome,
      );
      return { ...settlement, outcome: await decrypt(keyring, effect, settlement.outcome) };
    },
    withdraw: (effect, intentId) => plain.withdraw(marked(effect), intentId),
  };
}

async function encrypt(keyring: Keyring, effect: Effect, outcome: Stored): Promise<Stored> {
  const sealed = await keyring.seal(Buffer.from(JSON.stringify(outcome)), contextOf(effect));
  return { artifact: PREFIX + Buffer.from(sealed).toString('base64'), bytes: sealed.length };
}

async function decrypt(keyring: Keyring | undefined, effect: Effect, outcome: Stored): Promise<Stored> {
  if (!isArtifactReference(outcome) || !outcome.artifact.startsWith(PREFIX)) return outcome;
  const sealed = Buffer.from(outcome.artifact.slice(PREFIX.length), 'base64');
  if (keyring === undefined) throw keyMissing(sealed);
  const json = Buffer.from(await keyring.open(sealed, contextOf(effect))).toString('utf8');
  // An outcome has two layers if a user's ledger wraps an encrypted one.
  return decrypt(keyring, effect, JSON.parse(json) as Stored);
}

function contextOf({ action, agent, name }: Effect): string {
  return `effect:${JSON.stringify([action, agent, name])}`;
}
