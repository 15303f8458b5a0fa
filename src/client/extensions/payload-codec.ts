/** The one codec that Cadre gives to the SDK: the user's codecs, followed by encryption. */
import type { Payload, PayloadCodec, SerializationContext } from '@temporalio/common';
import { temporal } from '@temporalio/proto';
import { type Keyring, keyMissing } from '../../storage/encryption/keyring';
import { ENCRYPTED, unreadablePayload } from './unreadable-payload';

/**
 * Context of the cipher. It contains no workflow id, because the server copies payloads between workflows,
 * for example from a schedule, and the Web UI sends no id.
 */
const CIPHER_CONTEXT = 'temporal-payload';
const { Payload: PayloadMessage } = temporal.api.common.v1;

/** Payloads that `encode` does not encrypt (`clear`), or does not change at all (`encoded`). */
export const EXEMPT_PAYLOADS = new WeakMap<Payload, 'clear' | 'encoded'>();

export class CadreCodec implements PayloadCodec {
  /** `clearWorkflow`: id of a workflow without user data, which is not encrypted. */
  constructor(
    private readonly codecs: readonly PayloadCodec[],
    private readonly keyring: Keyring | undefined,
    private readonly clearWorkflow?: string,
  ) {}

  async encode(payloads: Payload[], context?: SerializationContext): Promise<Payload[]> {
    if (payloads.length > 1 && payloads.some((one) => EXEMPT_PAYLOADS.has(one)))
      return (await Promise.all(payloads.map((one) => this.encode([one], context)))).flat();
    const exemption = payloads[0] && EXEMPT_PAYLOADS.get(payloads[0]);
    if (exemption === 'encoded') return payloads;
    let encoded = payloads;
    for (const codec of this.codecs) encoded = await codec.encode(encoded, context);
    const { keyring, clearWorkflow } = this;
    if (keyring === undefined || exemption === 'clear') return encoded;
    const workflowId = context !== undefined && 'workflowId' in context ? context.workflowId : undefined;
    if (clearWorkflow !== undefined && workflowId === clearWorkflow) return encoded;
    // The server removes a field of a memo only if it can see that the value is null.
    if (payloads.every((one) => hasEncoding(one, 'binary/null'))) return encoded;
    return Promise.all(encoded.map((one) => encrypt(one, keyring)));
  }

  /** Throws EncryptionKeyMissing, KeyServiceUnavailable, DecryptionFailed, PayloadUnreadable. */
  async decode(payloads: Payload[], context?: SerializationContext): Promise<Payload[]> {
    let decoded = payloads.some((one) => hasEncoding(one, ENCRYPTED))
      ? await Promise.all(payloads.map((one) => decrypt(one, this.keyring)))
      : payloads;
    try {
      for (const codec of this.codecs.toReversed()) decoded = await codec.decode(decoded, context);
    } catch (error) {
      throw unreadablePayload(error);
    }
    return decoded;
  }
}

export function hasEncoding({ metadata }: Payload, encoding: string): boolean {
  const bytes = metadata?.['encoding'];
  return bytes?.length === encoding.length && Buffer.from(bytes).toString('latin1') === encoding;
}

async function encrypt(payload: Payload, keyring: Keyring): Promise<Payload> {
  // The converter of an activity's client already encrypts, and readers remove only one layer.
  if (hasEncoding(payload, ENCRYPTED)) return payload;
  const data = await keyring.seal(PayloadMessage.encode(payload).finish(), CIPHER_CONTEXT);
  return { metadata: { encoding: Buffer.from(ENCRYPTED) }, data };
}

async function decrypt(payload: Payload, keyring: Keyring | undefined): Promise<Payload> {
  if (!hasEncoding(payload, ENCRYPTED)) return payload;
  const sealed = payload.data ?? new Uint8Array();
  if (keyring === undefined) throw keyMissing(sealed);
  // The copy has its own memory. A pooled buffer would be sent to the workflow thread as a whole.
  const { metadata, data } = PayloadMessage.decode(
    new Uint8Array(await keyring.open(sealed, CIPHER_CONTEXT)),
  );
  return { metadata, data };
}
