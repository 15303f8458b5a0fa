/**
 * Stores the recordings of a cassette in a file, and finds the reply to a request.
 *
 * 1. Each recording is used once, except for the repairs of a role that it lacks. Recordings of equal requests are used in order.
 * 2. Recordings are sorted by the time of the request, so the file does not depend on which reply came first.
 * 3. New recordings are not used in the same session.
 */
import { randomUUID } from 'node:crypto';
import { mkdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { basename, dirname } from 'node:path';
import { z } from 'zod';
import { canonicalJson, isRecord } from '../../core/values/json';
import { wellFormed } from '../../models/providers/well-formed';
import { unicodeText } from '../../storage/text-file';
import { type Difference, firstDifference, likeness } from './difference';
import { unquoteArguments } from '../compat/cassette/earlier-arguments';
import { hasPrintedDate, normalizeDates } from '../compat/cassette/earlier-dates';
import { convertDocuments } from '../compat/cassette/earlier-documents';
import { removeEffort, withTodaysEffort } from '../compat/cassette/earlier-effort';
import { removeOwnFacts } from '../compat/cassette/earlier-facts';
import { listBodiesWithoutFileNames } from '../compat/cassette/earlier-file-names';
import { differInStorage, withoutStoredItems } from '../compat/cassette/earlier-history';
import { removeAddedParagraphs, removeUntrustedRule } from '../compat/cassette/earlier-instructions';
import { isEarlierLastCall } from '../compat/cassette/earlier-last-call';
import { listBodiesWithoutPictures } from '../compat/cassette/earlier-pictures';
import { hasSeparateRepair, removeBrokenAnswers } from '../compat/cassette/earlier-repairs';
import { hasShortenedCalls, normalizeQuotes, removeEarlierCalls } from '../compat/cassette/earlier-quotes';
import { normalizeResults } from '../compat/cassette/earlier-results';
import { listBodiesWithoutRole, removeRoleRepairs, sortBallots } from '../compat/cassette/earlier-roles';
import { convertSchemas } from '../compat/cassette/earlier-schemas';
import { mapTexts, normalizeText, removeGeneratedGoal } from '../compat/cassette/earlier-texts';
import { listBodiesWithoutSchemas, listUntypedDelegates } from '../compat/cassette/earlier-zod';
import { type Exchange, type RecordedReply, type RecordedRequest, fileSchema } from './exchange';
import { omitUndefined } from '../../core/values/omit-undefined';
import { removeAddedSentences } from '../compat/cassette/added-sentences';
import { listBodiesWithoutMarks } from '../compat/cassette/earlier-marks';
import { createCommentaryRemover } from '../compat/cassette/earlier-commentary';

/** The `revision` of new recordings. */
const REVISION = 3;

interface Recording {
  readonly revision?: Exchange['revision'];
  readonly request: RecordedRequest;
  /** The requests that match this recording, as results of `essentialOf`. */
  readonly forms: readonly RecordedRequest[];
  /** Undefined until the reply is complete. */
  reply?: RecordedReply;
  /** True if the recording was already used, or is from this session. */
  taken: boolean;
}

/** The recording that is most similar to a request without a reply. */
export interface Nearest {
  /** Position in the file, starting at 1. */
  readonly number: number;
  /** First difference. Absent if the requests are equal and the recording was already used. */
  readonly difference?: Difference;
}

type Whole = Recording & { readonly reply: RecordedReply };

export class Tape {
  private readonly recordings: Recording[] = [];
  /** Names of the delegates that the file has without a schema. */
  private readonly untyped = new Set<unknown>();
  private grew = false;

  private constructor(
    private readonly path: string,
    private readonly ignore: readonly string[],
  ) {}

  /**
   * Reads the file. Throws if it is not a cassette. Throws if it does not exist, unless `mayBeMissing` is
   * true.
   */
  static async load(path: string, ignore: readonly string[], mayBeMissing: boolean): Promise<Tape> {
    const bytes = await readFile(path).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== 'ENOENT') throw error;
      return undefined;
    });
    if (bytes === undefined && !mayBeMissing)
      throw new Error(`The cassette ${path} does not exist. Record it with CADRE_CASSETTES=record`);
    const tape = new Tape(path, ignore);
    for (const exchange of bytes === undefined ? [] : exchangesOf(unicodeText(bytes), path)) {
      const request = tape.compared(exchange.request);
      for (const name of listUntypedDelegates(request.body)) tape.untyped.add(name);
      tape.recordings.push({
        ...exchange,
        request,
        forms: await listForms(request, exchange.revision),
        taken: false,
      });
    }
    return tape;
  }

  static empty(path: string, ignore: readonly string[]): Tape {
    return new Tape(path, ignore);
  }

  get name(): string {
    return basename(this.path);
  }

  /** True if all recordings for OpenAI use Chat Completions. */
  get hasOnlyChat(): boolean {
    const paths = this.recordings.map(({ request }) => `${request.provider} ${request.path}`);
    return paths.includes('openai /chat/completions') && !paths.includes('openai /responses');
  }

  /** Returns true if there is an unused reply to `request`. */
  has(request: RecordedRequest): boolean {
    return this.findReply(request) !== undefined;
  }

  /** Returns the next unused reply to `request`, or undefined. */
  take(request: RecordedRequest): RecordedReply | undefined {
    const found = this.findReply(request);
    if (found !== undefined) found.taken = true;
    return found?.reply;
  }

  /** Reserves a position for `request`. Returns a function that sets the reply. */
  hold(request: RecordedRequest): (reply: RecordedReply) => void {
    const stored = this.compared(request);
    const recording: Recording = {
      revision: REVISION,
      request: stored,
      forms: [essentialOf(stored)],
      taken: true,
    };
    this.recordings.push(recording);
    return (reply) => {
      recording.reply = reply;
      this.grew = true;
    };
  }

  /**
   * Returns the last recording of the same request, or else the most similar recording. Returns undefined if
   * there are none.
   */
  nearest(request: RecordedRequest): Nearest | undefined {
    const whole = this.whole();
    const same = this.same(request).at(-1);
    if (same !== undefined) return { number: whole.indexOf(same) + 1 };
    const asked = essentialOf(this.compared(request));
    const scores = whole.map((one) => likeness(essentialOf(one.request), asked));
    const best = scores.indexOf(Math.max(...scores));
    const recorded = whole[best]?.request;
    if (recorded === undefined) return undefined;
    const difference = differenceOf(essentialOf(recorded), asked);
    return { number: best + 1, ...omitUndefined({ difference }) };
  }

  /** Writes the file atomically. Does nothing if there are no new recordings. */
  async write(): Promise<void> {
    const exchanges = this.whole().map(({ revision, request, reply }) => ({ revision, request, reply }));
    if (!this.grew) return;
    const temporary = `${this.path}.${randomUUID()}.part`;
    await mkdir(dirname(this.path), { recursive: true });
    try {
      await writeFile(temporary, `${JSON.stringify({ cassette: 1, exchanges }, null, 2)}\n`, { flag: 'wx' });
      await rename(temporary, this.path);
    } finally {
      await rm(temporary, { force: true });
    }
  }

  private whole(): Whole[] {
    return this.recordings.filter((one): one is Whole => one.reply !== undefined);
  }

  private findReply(request: RecordedRequest): Whole | undefined {
    const unused = this.same(request).find(({ taken }) => !taken);
    if (unused !== undefined) return unused;
    // A recording without a role has no repair, so its model repeats the answer, and the role fails as it did then.
    return listAskedForms({ ...request, body: removeRoleRepairs(request.body) }, this.untyped)
      .flatMap((form) => this.findWithoutRole(form))
      .findLast(({ taken }) => taken);
  }

  private same(request: RecordedRequest): Whole[] {
    return listAskedForms(request, this.untyped).flatMap((form) => [
      ...this.findWithEarlierForms(form),
      ...this.findWithoutRole(form),
      ...this.findWithoutPictures(form),
    ]);
  }

  private findWithoutPictures(request: RecordedRequest): Whole[] {
    return listBodiesWithoutPictures(request.body).flatMap((body) =>
      this.findWithEarlierForms({ ...request, body }),
    );
  }

  private findWithoutRole(request: RecordedRequest): Whole[] {
    return listBodiesWithoutRole(request.body).flatMap((body) =>
      this.findWithEarlierForms({ ...request, body }),
    );
  }

  private findWithEarlierForms(request: RecordedRequest): Whole[] {
    const found = this.findMatches(request);
    if (found.some(({ taken }) => !taken)) return found;
    // Versions up to 0.3.0 dropped a `reasoning_effort` in `providerOptions`, so their recordings lack it.
    const dropped = request.provider === 'compatible' ? [without(request.body, ['reasoning_effort'])] : [];
    const earlier = [request.body, ...dropped]
      .flatMap((body) => [body, removeUntrustedRule(body), removeAddedParagraphs(body)])
      .flatMap((body) =>
        this.findMatches({ ...request, body }, hasPrintedDate(body) ? normalizeDates : undefined),
      )
      .filter(({ revision }) => revision === undefined);
    if (found.length > 0) return [...earlier, ...found];
    return [
      ...earlier,
      ...this.findLastCalls(request),
      ...this.findWithoutEffort(request),
      ...this.findWithoutProviderCalls(request),
      ...this.findWithEarlierQuotes(request),
      ...this.findWithCommentary(request),
    ];
  }

  private findWithEarlierQuotes(request: RecordedRequest): Whole[] {
    return [
      ...this.findMatches(request, normalizeQuotes),
      ...this.findMatches(request, removeEarlierCalls).filter((one) => hasShortenedCalls(one.request.body)),
    ].filter(({ revision = 0 }) => revision < 3);
  }

  private findWithCommentary(request: RecordedRequest): Whole[] {
    const remove = createCommentaryRemover(this.whole().map(({ reply }) => reply));
    return remove === undefined ? [] : this.findMatches(request, remove);
  }

  private findWithoutProviderCalls(request: RecordedRequest): Whole[] {
    if (!hasSeparateRepair(essentialOf(request).body)) return [];
    return this.findMatches(request, removeBrokenAnswers).filter(({ revision = 0 }) => revision < 2);
  }

  /** Versions up to 0.4.0 dropped the option `reasoning` of AI SDK 7 in a call of `context.model`. */
  private findWithoutEffort(request: RecordedRequest): Whole[] {
    return this.findMatches(removeEffort(request)).filter(({ revision = 0 }) => revision < 2);
  }

  private findLastCalls(request: RecordedRequest): Whole[] {
    const asked = essentialOf(this.compared(request));
    return this.whole().filter(({ forms }) => forms.some((form) => isEarlierLastCall(form, asked)));
  }

  /** `normalize` changes the bodies of the request and of the recordings before they are compared. */
  private findMatches(request: RecordedRequest, normalize = (body: unknown): unknown => body): Whole[] {
    const convert = (form: RecordedRequest): RecordedRequest => ({ ...form, body: normalize(form.body) });
    const asked = convert(essentialOf(this.compared(request)));
    const [whole, withoutItems] = [asked, withoutStoredItems(asked)].map((form) => canonicalJson(form));
    return this.whole().filter((one) =>
      one.forms.map(convert).some((form) => {
        const [comparable, key] = differInStorage(form, asked)
          ? [withoutStoredItems(form), withoutItems]
          : [form, whole];
        return canonicalJson(comparable) === key;
      }),
    );
  }

  /**
   * Returns `request` as it is stored and compared: without ignored fields, and with the others sorted by
   * name.
   */
  private compared({ body, ...request }: RecordedRequest): RecordedRequest {
    const left = this.ignore.reduce((of, field) => without(of, field.split('.')), body);
    return { ...request, body: JSON.parse(canonicalJson(left)) as unknown };
  }
}

/** Returns a request of today, with and without the names of its files and its converted schemas. */
function listAskedForms(request: RecordedRequest, untyped: ReadonlySet<unknown>): RecordedRequest[] {
  return [request.body, ...listBodiesWithoutFileNames(request.body)]
    .flatMap((body) => [body, ...listBodiesWithoutSchemas(body, untyped)])
    .map((body) => ({ ...request, body }));
}

function exchangesOf(text: string, path: string): Exchange[] {
  try {
    return fileSchema.parse(JSON.parse(text)).exchanges;
  } catch (error) {
    const why = error instanceof z.ZodError ? z.prettifyError(error) : String(error);
    throw new Error(`${path} is not a cassette: ${why}`, { cause: error });
  }
}

/** Returns a recorded request, and the requests that may be sent in its place today. */
async function listForms(request: RecordedRequest, revision = 0): Promise<RecordedRequest[]> {
  const unmarked = revision < 3 ? listBodiesWithoutMarks(request.body) : [];
  const forms = [
    request,
    withTodaysEffort(request),
    ...unmarked.map((body) => ({ ...request, body })),
    { ...request, body: await convertDocuments(request.body) },
  ]
    .flatMap((form) => [form, { ...form, body: unquoteArguments(form.body) }])
    .flatMap((form) => [form, mapTexts(form, removeGeneratedGoal)])
    .flatMap((form) => [form, mapTexts(form, sortBallots)]);
  return [...new Map(forms.map((form) => [canonicalJson(form), form])).values()].map(essentialOf);
}

/**
 * Removes all that depends on budgets and on Cadre's version: the output limit, cache breakpoints, earlier reasoning,
 * lone surrogates, and earlier forms of schemas, results and texts.
 */
function essentialOf(request: RecordedRequest): RecordedRequest {
  const body = [...LIMITS, ...BREAKPOINTS, ...REASONING].reduce(
    (of: unknown, field) => without(of, field.split('.')),
    request.body,
  );
  // An added sentence would hide the end of a result from `normalizeResults`.
  const bare = mapTexts(removeOwnFacts(wellFormed(body) ?? null), removeAddedSentences);
  return { ...request, body: mapTexts(normalizeResults(convertSchemas(bare)), normalizeText) };
}

const LIMITS = ['max_tokens', 'max_completion_tokens', 'max_output_tokens'] as const;
const BREAKPOINTS = ['cache_control', 'system.cache_control', 'messages.content.cache_control'] as const;
const REASONING = ['messages.reasoning_content', 'messages.reasoning_details'] as const;

/** Removes the field at `path`. Applies to every item if a list is on the path. */
function without(value: unknown, path: readonly string[]): unknown {
  if (Array.isArray(value)) return value.map((item) => without(item, path));
  const [name = '', ...rest] = path;
  if (!isRecord(value) || !Object.hasOwn(value, name)) return value;
  const { [name]: found, ...others } = value;
  return rest.length === 0 ? others : { ...others, [name]: without(found, rest) };
}

/** Returns the first difference. Compares the provider, method and path before the body. */
function differenceOf(recorded: RecordedRequest, asked: RecordedRequest): Difference | undefined {
  const { body: recordedBody, ...recordedTo } = recorded;
  const { body: askedBody, ...askedTo } = asked;
  return firstDifference(recordedTo, askedTo) ?? firstDifference(recordedBody, askedBody);
}
