/**
 * Finds the content of a thread's earlier turns that a provider refuses, such as an image after a move to a model
 * without images. A provider does not name that content, but a refused request costs nothing. So the request is sent
 * again without one suspect after the other, and the thread keeps the first version that is accepted.
 * If the request is too large, the suspects are its oldest files. A file is hidden only from the model that refused it.
 */
import { isCadreError } from '../../core/errors/failures';
import { valueAt } from '../../core/values/json';
import { omitUndefined } from '../../core/values/omit-undefined';
import { oneLine } from '../../core/text/one-line';
import { isAccountTrouble } from '../../core/errors/outcome';
import { type StoredFile, filesIn, isStoredFile } from '../../core/values/stored-file';
import type { ChatMessage, Exchange, History } from '../../core/thread/records';
import { hasMarkedSummary } from '../../storage/thread/earlier-turns';
import { hideFilesFrom, isHiddenFrom } from '../../storage/thread/hidden-files';
import type { EarlierTurns, View } from '../../storage/transcript/entries';
import { isOverflow } from '../call/context-overflow';
import type { Past } from '../loop/conversation-options';
import type { StepTranscript } from '../loop/transcript';
import { fixedWording } from '../../util/wording';

export const HIDDEN_MESSAGE: ChatMessage = {
  role: 'user',
  content: fixedWording('[A message that could not be processed]', { outcome: 'hidden' }),
  writtenBy: 'cadre',
};
const HIDDEN_ANSWER = fixedWording(
  '[This turn is hidden, because the provider refused it. Its calls may have had effects.]',
  { outcome: 'hidden' },
);

/** The statuses with which providers refuse content. The AI SDK refuses some files before it sends a request. */
const REFUSING: readonly unknown[] = [400, 413, 415, 422, undefined];
/** Refusals of the total size or number of files that do not have the status 413. */
const TOO_LARGE =
  /(?:request|payload|body|entity)(?: size)?(?: is)?[ _](?:too[ _](?:large|big)|exceed)|total .{0,20}(?:size|bytes)|too (?:many|much) (?:images|files|documents|media)|(?:maximum of|more than|at most) \d+ (?:image|file|document|PDF page)/i;
/** Number of groups into which old turns are split, and of turns whose files are suspected one by one. */
const GROUPS = 8;

/** The earlier turns without a suspect. */
interface Version {
  readonly exchanges: readonly Exchange[];
  readonly dropsSummary?: true;
  /** Present if the user's words next to the summary are the suspect. */
  readonly dropsWords?: true;
}

interface Search {
  readonly step: number;
  readonly view: View;
  /** The model that has refused the request. It may be a fallback, or the choice of a hook. */
  readonly model: string | undefined;
  readonly versions: Iterator<Version, undefined>;
}

export class RefusedContent {
  private search: Search | undefined;

  constructor(
    private readonly transcript: StepTranscript,
    private readonly turn: Past | undefined,
  ) {}

  /** Hides the next suspect after `error`. Returns false if the error has another cause, or no suspect is left. */
  async hideNext(error: unknown): Promise<boolean> {
    const { transcript, turn } = this;
    if (turn === undefined || !isRefusedRequest(error)) return false;
    const {
      exchanges,
      steps: { length: step },
    } = transcript;
    const isLarge = isTooLarge(error);
    // After its first answer, the provider has accepted the earlier turns. Only their size can still matter.
    if (step > 0 && !isLarge) return false;
    if (this.search?.step !== step) {
      const model = findRefuser(error) ?? transcript.view.earlier?.model;
      const hasWords = showsUserWords(transcript.view.earlier);
      const list =
        step > 0
          ? hideOldestFiles(exchanges, model)
          : listVersions(exchanges, model, turn, { isLarge, hasWords });
      // A fallback may have refused files in an earlier turn, which this request still had.
      const isKnown =
        model !== transcript.view.earlier?.model &&
        filesIn(exchanges).some((file) => isHiddenFrom(model, file));
      const versions = isKnown ? startWith({ exchanges }, list) : list;
      this.search = { step, view: transcript.view, model, versions };
    }
    const { view, model, versions } = this.search;
    const { value: version } = versions.next();
    if (version === undefined || view.earlier === undefined || view.summary !== undefined) return false;
    const blocks = [await turn.storeTurns(version.exchanges)];
    const history: History = { ...keepSummary(view.earlier.history, version), blocks };
    const earlier = { ...view.earlier, ...omitUndefined({ model }), history };
    await transcript.setView({ ...view, earlier: { ...earlier, hasHidden: true } });
    return true;
  }
}

function showsUserWords(earlier: EarlierTurns | undefined): boolean {
  return earlier?.history.userWords !== undefined && hasMarkedSummary(earlier);
}

/** Returns the fields of `history` that stay in `version`. */
function keepSummary(history: History, { dropsSummary, dropsWords }: Version): Partial<History> {
  if (dropsSummary) return {};
  const { userWords: _userWords, ...withoutWords } = history;
  return dropsWords ? withoutWords : history;
}

/** Returns true if the provider may have refused a request for its content. */
export function isRefusedRequest(error: unknown): boolean {
  if (!isCadreError(error) || error.type !== 'ModelRefused') return false;
  return (
    REFUSING.includes(valueAt(error.details, ['status'])) && !isAccountTrouble(error) && !isOverflow(error)
  );
}

function findRefuser(error: unknown): string | undefined {
  const model = isCadreError(error) ? valueAt(error.details, ['model']) : undefined;
  return typeof model === 'string' ? model : undefined;
}

function isTooLarge(error: unknown): boolean {
  return isCadreError(error) && (valueAt(error.details, ['status']) === 413 || TOO_LARGE.test(error.message));
}

function* startWith(first: Version, others: Iterable<Version>): Generator<Version, undefined> {
  yield first;
  yield* others;
}

/** Yields versions with ever fewer files. Each halves their bytes, which leaves room for the next turns. */
function* hideOldestFiles(
  exchanges: readonly Exchange[],
  model: string | undefined,
): Generator<Version, undefined> {
  const kept = exchanges
    .flat()
    .flatMap(({ messages }) => messages)
    .flatMap(({ content }): readonly unknown[] => (typeof content === 'string' ? [] : content))
    .filter(isStoredFile)
    .filter((file) => !isHiddenFrom(model, file));
  const countBytes = (): number => kept.reduce((sum, { bytes }) => sum + bytes, 0);
  const isHidden = (file: StoredFile): boolean => !kept.includes(file);
  while (kept.length > 0) {
    const half = countBytes() / 2;
    do kept.shift();
    while (kept.length > 1 && countBytes() > half);
    yield { exchanges: exchanges.map((one) => hideFiles(one, model, isHidden, 'the request was too large')) };
  }
}

/**
 * Yields the likeliest suspects first. `refused`: number of the last turns that were refused too. Text is suspected
 * only then, because the cause is usually the new message.
 */
function* listVersions(
  exchanges: readonly Exchange[],
  model: string | undefined,
  { refused, refusedReplaced }: Past,
  { isLarge, hasWords }: { readonly isLarge: boolean; readonly hasWords: boolean },
): Generator<Version, undefined> {
  const change = (from: number, to: number, hide: (exchange: Exchange) => Exchange): Version => ({
    exchanges: exchanges.map((exchange, index) => (index >= from && index < to ? hide(exchange) : exchange)),
  });
  const listFiles = (turns: readonly Exchange[]): StoredFile[] =>
    filesIn(turns).filter((file) => !isHiddenFrom(model, file));
  const hideAllFiles = (exchange: Exchange): Exchange => hideFiles(exchange, model, () => true);
  const all = exchanges.length;
  const old = Math.max(0, all - refused);
  const withoutRefused = change(old, all, hideAllFiles);
  if (listFiles(exchanges.slice(old)).length > 0) yield withoutRefused;
  if (isLarge) yield* hideOldestFiles(withoutRefused.exchanges, model);
  else {
    const withFiles = exchanges
      .slice(0, old)
      .flatMap((one, index) => (listFiles([one]).length > 0 ? [index] : []));
    for (const index of withFiles.length > 1 ? withFiles.slice(-GROUPS).toReversed() : [])
      yield change(index, index + 1, hideAllFiles);
    const kinds = new Set(listFiles(exchanges.slice(0, old)).map(kindOf));
    for (const kind of kinds)
      yield change(0, all, (one) => hideFiles(one, model, (file) => kindOf(file) === kind));
    if (kinds.size > 1) yield change(0, all, hideAllFiles);
  }
  if (old < all) yield change(old, all, (one) => changeMessages(one, hideUserMessage));
  if (refused + refusedReplaced < 2) return;
  if (hasWords) yield { exchanges, dropsWords: true };
  const size = Math.ceil(old / GROUPS);
  for (let to = old; to > 0; to -= size) yield change(to - size, to, hideTurn);
  yield { ...change(0, all, hideTurn), dropsSummary: true };
}

function kindOf({ mediaType }: StoredFile): string {
  return mediaType.replace(/^(image|audio|video|text)\/.*/, '$1');
}

function hideFiles(
  exchange: Exchange,
  model: string | undefined,
  isHidden: (file: StoredFile) => boolean,
  reason?: string,
): Exchange {
  const describe = ({ name }: StoredFile): string =>
    reason
      ? `[The file ${oneLine(name, 100)} is hidden, because ${reason}]`
      : `[The file ${oneLine(name, 100)} is hidden, because the provider refused it]`;
  return hideFilesFrom(model, exchange, (file) => (isHidden(file) ? describe(file) : undefined));
}

function hideUserMessage(message: ChatMessage): ChatMessage {
  return message.role === 'user' ? HIDDEN_MESSAGE : message;
}

function hideTurn(exchange: Exchange): Exchange {
  const messages = [HIDDEN_MESSAGE, { role: 'assistant', content: HIDDEN_ANSWER }];
  return exchange.slice(0, 1).map(({ agent }) => ({ agent, messages }));
}

function changeMessages(exchange: Exchange, change: (message: ChatMessage) => ChatMessage): Exchange {
  return exchange.map((passage) => ({ ...passage, messages: passage.messages.map(change) }));
}
