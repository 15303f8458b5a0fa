/**
 * Signs Claude's thinking blocks and checks those that a request sends back, as Anthropic does for accounts
 * created since 31 August 2026 ("preserved thinking").
 *
 * 1. A signature covers the block's text, the system prompt, the set of tools and the content before the block.
 *    It does not cover `cache_control`, other thinking blocks or other fields of the request.
 * 2. A signature names the thinking block before it. Blocks can be removed from the start or the end, but not
 *    from the middle.
 * 3. Nothing is stored, so any process can check a signature.
 */
import { canonicalJson, isRecord } from '../../../core/values/json';
import { BadRequest, listOf, textOf } from '../request';
import { digest } from '../../../util/digest';

type Fields = Readonly<Record<string, unknown>>;

/** The signature of all thinking that is not bound to a conversation. */
export const UNBOUND_SIGNATURE = 'c2NyaXB0ZWQ=';

const BETA = 'thinking-binding-controls-2026-08-01';
/** Fable and Mythos since 5.1, the other families since 5.5. */
const BINDS = /^claude-(?:(?:fable|mythos)-5-[1-9]|[a-z]+-5-[5-9]|[a-z]+-[6-9])(?!\d)/;

export interface BoundThinking {
  /** Returns the signature for the thinking of the answer. Absent if the model does not think by default. */
  readonly sign?: (text: string) => string;
  /** Paths of the dropped blocks. Absent if the request lacks the beta header. */
  readonly dropped?: readonly string[];
}

/** Hashes of what a thinking block is bound to. */
interface Binding {
  readonly system: string;
  readonly tools: string;
  readonly messages: string;
  /** Empty for the first thinking block. */
  readonly previous: string;
}

const DIFFERENCES: Readonly<Record<keyof Binding, string>> = {
  system: 'The `system` prompt differs from the one this block was created with.',
  tools: 'The `tools` list differs from the one this block was created with.',
  messages: 'The content before this block differs from when it was created.',
  previous: 'The `thinking` block that preceded this one when it was created is missing from this request.',
};

/** Checks the thinking blocks of a request in Anthropic's format. Throws BadRequest. */
export function checkBoundThinking(body: Fields, betas: readonly string[]): BoundThinking {
  const thinking = isRecord(body['thinking']) ? body['thinking'] : {};
  const hasBeta = betas.includes(BETA);
  const drops = mismatchBehavior(textOf(body['model']), thinking, hasBeta) === 'drop_block';
  const dropped: string[] = [];
  const reported = hasBeta ? { dropped } : {};
  if (!BINDS.test(textOf(body['model']))) return reported;

  const tools = blocksOf(body['tools']).filter((tool) => tool['defer_loading'] !== true);
  let binding: Binding = {
    system: hash(blocksOf(body['system'])),
    tools: hash(tools.map(hash).sort()),
    messages: '',
    previous: '',
  };
  for (const { path, role, block } of contentOf(body['messages'])) {
    if (block['type'] !== 'thinking') {
      binding = { ...binding, messages: hash([binding.messages, role, block]) };
      continue;
    }
    if (block['signature'] === UNBOUND_SIGNATURE) continue;
    const difference = differenceOf(readSignature(block, path), binding);
    if (difference !== undefined && !drops) throw mismatch(path, difference, hasBeta);
    if (difference !== undefined || dropped.length > 0) dropped.push(path);
    else binding = { ...binding, previous: hash(block['signature']) };
  }
  if (thinking['type'] === 'disabled') return reported;
  return { ...reported, sign: (text) => signatureOf(binding, text) };
}

function mismatchBehavior(
  model: string,
  { type, block_binding: binding }: Fields,
  hasBeta: boolean,
): unknown {
  if (binding === undefined) return undefined;
  const field = ['thinking', textOf(type), 'block_binding'].filter((name) => name !== '').join('.');
  const needsAdaptive = BINDS.test(model) && (type !== undefined || /sonnet|haiku/.test(model));
  if (!hasBeta || type === 'disabled' || (needsAdaptive && type !== 'adaptive')) {
    throw new BadRequest(`${field}: Extra inputs are not permitted`);
  }
  const behavior = isRecord(binding) ? binding['prefix_mismatch_behavior'] : binding;
  if (behavior === undefined || behavior === 'error' || behavior === 'drop_block') return behavior;
  throw new BadRequest(`${field}.prefix_mismatch_behavior: Input should be 'error' or 'drop_block'`);
}

function differenceOf(signed: Binding, sent: Binding): keyof Binding | undefined {
  const part = (['system', 'tools', 'messages'] as const).find((name) => signed[name] !== sent[name]);
  return part ?? (sent.previous === '' || sent.previous === signed.previous ? undefined : 'previous');
}

function mismatch(path: string, difference: keyof Binding, hasBeta: boolean): BadRequest {
  const sentences = [
    `${path}: Invalid \`signature\` in \`thinking\` block. The block is bound to a different conversation.`,
    'Remove the block, or set `thinking.block_binding.prefix_mismatch_behavior` to "drop_block".',
    ...(hasBeta ? [] : [`That setting requires the \`${BETA}\` value in the \`anthropic-beta\` header.`]),
    DIFFERENCES[difference],
  ];
  return new BadRequest(sentences.join(' '));
}

function signatureOf({ system, tools, messages, previous }: Binding, text: string): string {
  const parts = [system, tools, messages, previous];
  return Buffer.from([...parts, hash([parts, text])].join('.')).toString('base64');
}

/** Throws BadRequest if the signature or the text of the block was changed. */
function readSignature({ signature, thinking }: Fields, path: string): Binding {
  const parts = Buffer.from(textOf(signature), 'base64').toString().split('.');
  const [system = '', tools = '', messages = '', previous = ''] = parts;
  const binding = { system, tools, messages, previous };
  if (signatureOf(binding, textOf(thinking)) === signature) return binding;
  throw new BadRequest(`${path}: Invalid \`signature\` in \`thinking\` block`);
}

/** Returns the blocks of all messages as one list, since the API joins consecutive messages of one role. */
function contentOf(messages: unknown): { path: string; role: unknown; block: Fields }[] {
  return listOf(messages)
    .filter(isRecord)
    .flatMap(({ role, content }, message) =>
      blocksOf(content).map((block, index) => ({
        path: `messages.${message}.content.${index}`,
        role,
        block,
      })),
    );
}

/** Returns blocks without their cache markers. A string is a single text block. */
function blocksOf(content: unknown): Fields[] {
  if (typeof content === 'string') return [{ type: 'text', text: content }];
  return listOf(content)
    .filter(isRecord)
    .map(({ cache_control: _control, ...block }) =>
      block['type'] === 'tool_result' ? { ...block, content: blocksOf(block['content']) } : block,
    );
}

function hash(value: unknown): string {
  return digest(canonicalJson(value), 12);
}
