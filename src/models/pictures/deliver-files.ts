/** Gives a model the files of tool results in a form that it reads. The transcript and the key of the call keep them all. */
import type {
  LanguageModelV3Message,
  LanguageModelV3Prompt,
  LanguageModelV3ToolResultPart,
} from '@ai-sdk/provider';
import { assertNever } from '../../core/values/json';
import { measureBase64 } from '../../storage/transcript/picture-stub';
import { fileTokens } from '../file-tokens/file-tokens';
import { modelFacts } from '../model-facts';
import { convertResultPart } from '../providers/convert-files';
import { type Delivery, type Reader, type ResultFile, chooseDelivery } from './choose-delivery';
import { type Load, keepNewest, measureRoom } from './picture-room';
import { ATTACHMENTS_HEADING, PICTURE_WARNING, describeAttachment, describeOmission } from './picture-texts';
import { isFromMcp } from './result-files';

type Message = LanguageModelV3Message;
type ResultPart = Extract<LanguageModelV3ToolResultPart['output'], { type: 'content' }>['value'][number];
type UserPart = Extract<Message, { role: 'user' }>['content'][number];

interface PlannedFile extends ResultFile {
  readonly filename: string | undefined;
  delivery: Delivery;
}

interface Attachment extends PlannedFile {
  readonly toolName: string;
}

/** Provider options that mark a file which was moved out of a tool's result. */
const ATTACHED = { cadre: { isAttached: true } } as const;

/** `contextWindow`: that of the price file. Returns `given` itself if no tool has returned a file. */
export function deliverFiles(
  given: LanguageModelV3Prompt,
  reader: Reader,
  contextWindow?: number,
): LanguageModelV3Prompt {
  const plans = given.map((message) => planFiles(message, reader));
  if (plans.every((plan) => plan.size === 0)) return given;
  const room = measureRoom(given, contextWindow ?? modelFacts(reader.name)?.contextWindow);
  omitOldest(plans, reader, room);
  const prompt: Message[] = [];
  let attachments: Attachment[] = [];
  for (const [index, message] of given.entries()) {
    prompt.push(applyPlan(message, plans[index] ?? new Map(), attachments));
    // Providers refuse a message between the results of parallel calls.
    if (attachments.length === 0 || given[index + 1]?.role === 'tool') continue;
    prompt.push(makeMessage(attachments));
    attachments = [];
  }
  return prompt;
}

/** Returns true if a result of {@link deliverFiles} has a picture of a tool, or a file in a separate message. */
export function hasDeliveredFiles(prompt: LanguageModelV3Prompt): boolean {
  return prompt.some((message) =>
    message.role === 'user' ? message.content.some(isAttached) : listResultParts(message).some(isPicture),
  );
}

/** Replaces the files that {@link hasDeliveredFiles} finds with notes. */
export function omitRefusedFiles(message: Message): Message {
  const omit = <Part extends object>(part: Part, isRefused: boolean): Part | ReturnType<typeof text> =>
    isRefused && 'mediaType' in part ? text(describeOmission(String(part.mediaType), 'refused')) : part;
  if (message.role === 'user')
    return { ...message, content: message.content.map((part) => omit(part, isAttached(part))) };
  return mapResults(message, (parts) => ({
    type: 'content',
    value: parts.map((part) => omit(part, isPicture(part))),
  }));
}

function planFiles(message: Message, reader: Reader): Map<ResultPart, PlannedFile> {
  const plan = new Map<ResultPart, PlannedFile>();
  for (const part of listResultParts(message)) {
    const file = readFile(part);
    if (file !== undefined) plan.set(part, { ...file, delivery: chooseDelivery(reader, file) });
  }
  return plan;
}

/** Returns undefined for a text, a link or the id of an upload. */
function readFile(given: ResultPart): Omit<PlannedFile, 'delivery'> | undefined {
  const part = convertResultPart(given) as ResultPart;
  const origin = { isFromMcp: isFromMcp(part), filename: 'filename' in part ? part.filename : undefined };
  if ('data' in part) return { ...origin, mediaType: part.mediaType, data: part.data };
  if (!('url' in part)) return undefined;
  const [start, mediaType = ''] = /^data:([^;,]+);base64,/.exec(part.url) ?? [];
  return start === undefined ? undefined : { ...origin, mediaType, data: part.url.slice(start.length) };
}

function omitOldest(plans: readonly Map<ResultPart, PlannedFile>[], { name }: Reader, room: Load): void {
  const isLimited = ({ delivery, mediaType }: PlannedFile): boolean =>
    delivery.kind === 'inMessage' || (delivery.kind === 'inResult' && mediaType.startsWith('image'));
  const measure = (file: PlannedFile): Load & { readonly file: PlannedFile } => {
    const tokens = fileTokens(name, { ...file, inToolResult: false });
    return { file, count: 1, length: measureBase64(file.data), tokens };
  };
  const groups = plans.map((plan) => [...plan.values()].filter(isLimited).map(measure));
  const kept = new Set(keepNewest(groups, room));
  for (const load of groups.flat())
    if (!kept.has(load)) load.file.delivery = { kind: 'note', omission: 'tooMany' };
}

/** Adds the files for a separate message to `attachments`. */
function applyPlan(message: Message, plan: Map<ResultPart, PlannedFile>, attachments: Attachment[]): Message {
  if (plan.size === 0) return message;
  const deliver = (part: ResultPart, toolName: string): ResultPart[] => {
    const file = plan.get(part);
    if (file === undefined) return [part];
    const { delivery, data } = file;
    switch (delivery.kind) {
      case 'note':
        return [text(describeOmission(file.mediaType, delivery.omission))];
      case 'inMessage':
        attachments.push({ ...file, mediaType: delivery.mediaType, toolName });
        return [text(describeAttachment(delivery.mediaType, attachments.length))];
      case 'inResult': {
        const picture = { type: 'image-data', mediaType: delivery.mediaType, data } as const;
        if (file.isFromMcp) return [text(PICTURE_WARNING), picture];
        return [delivery.mediaType === file.mediaType ? part : picture];
      }
      default:
        return assertNever(delivery);
    }
  };
  return mapResults(message, (parts, toolName) => {
    const value = parts.flatMap((part) => deliver(part, toolName));
    const texts = value.flatMap((part) => (part.type === 'text' ? [part.text] : []));
    // Chat Completions would get a list of parts as JSON.
    const isText = texts.length === value.length && parts.some((part) => plan.has(part));
    return isText ? { type: 'text', value: texts.join('\n') } : { type: 'content', value };
  });
}

function makeMessage(attachments: readonly Attachment[]): Message {
  const parts = attachments.flatMap(({ toolName, mediaType, data, filename }, index): UserPart[] => [
    text(`File ${index + 1}, from the tool ${toolName}:`),
    { type: 'file', mediaType, data, ...(filename && { filename }), providerOptions: ATTACHED },
  ]);
  return { role: 'user', content: [text(ATTACHMENTS_HEADING), ...parts] };
}

function listResultParts(message: Message): ResultPart[] {
  if (message.role !== 'tool') return [];
  return message.content.flatMap((part) =>
    part.type === 'tool-result' && part.output.type === 'content' ? part.output.value : [],
  );
}

/** Changes each result that is a list of parts. */
function mapResults(
  message: Message,
  change: (parts: ResultPart[], toolName: string) => LanguageModelV3ToolResultPart['output'],
): Message {
  if (message.role !== 'tool') return message;
  const content = message.content.map((part) =>
    part.type === 'tool-result' && part.output.type === 'content'
      ? { ...part, output: { ...part.output, ...change(part.output.value, part.toolName) } }
      : part,
  );
  return { ...message, content };
}

function isPicture(part: ResultPart): boolean {
  return 'data' in part && part.mediaType.startsWith('image');
}

function isAttached(part: UserPart): boolean {
  return part.providerOptions?.['cadre']?.['isAttached'] === true;
}

function text(value: string): { readonly type: 'text'; readonly text: string } {
  return { type: 'text', text: value };
}
