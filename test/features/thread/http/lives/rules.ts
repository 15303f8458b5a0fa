/** The rules that hold at the end of every life, whatever its timing was. They have no exceptions. */
import { isDeepStrictEqual } from 'node:util';
import { isOpenJob } from '../../../../../src/core/thread/job-status';
import type { ChatMessage } from '../../../../../src/entries/http';
import { checkBudget } from './budget';
import { resolveFailedUndos } from './failed-undos';
import { type Life, check } from './life';
import { formatMessage, hasEnded, listCalls, readName } from './messages';
import { OPERATIONS, send } from './operations';
import type { Page } from './page';

/** The errors that a user may see: a refused request, and a failed answer. */
const EXPECTED_ERROR =
  /^The (chat has newer messages|chat has changed|last answer is not finished|answer failed|answer is too old|quota is used up)|You can only read/;

/** A chat that needs more clicks and turns than this is in a loop. */
const PROGRESS_MAXIMUM = 60;

/** Throws BrokenRule. */
export async function checkRules(life: Life): Promise<void> {
  // Slow work must not end before the last click has had its effect.
  await life.waitForPause();
  await bringToRest(life);
  await resolveFailedUndos(life);
  const history = await checkPages(life);
  await checkFailures(life, history);
  checkMessages(life, history);
  checkRemovals(life, history);
  checkRecalls(life);
  checkPictures(life);
  checkOutputs(life, history);
  await checkPaging(life, history);
  await checkEffects(life);
  await checkBudget(life, history);
  check(life.world.leaks.length === 0, 'no request has a hidden text', life.world.leaks[0]);
}

/** Rule 1: the pages of the history add up to it, and the owner's list has the chat. */
async function checkPaging(life: Life, history: readonly ChatMessage[]): Promise<void> {
  const ids: string[] = [];
  while (ids.length <= history.length) {
    const page = await life.readHistory({ limit: 3, before: ids[0] });
    ids.unshift(...page.map(({ id }) => id));
    if (page.length < 3) break;
  }
  check(ids.join() === history.map(({ id }) => id).join(), 'the pages add up to the history', ids);
  const listed = await life.stage.client.threads({ owner: life.user.id, limit: 10 });
  check(
    history.length === 0 || listed.some(({ id }) => id === life.thread.id),
    'the list has the chat',
    listed,
  );
}

/** Rule 1: the chat comes to rest if its user answers each question. There is no operator, and no reload. */
async function bringToRest(life: Life): Promise<void> {
  const { thread, world, pages, imports } = life;
  const visited = new Set<string>();
  await life.waitUntil(
    'the chat comes to rest',
    async () => {
      world.finishWork();
      const jobs = await thread.checkJobs();
      const turn = await life.waitForPause();
      if (turn === undefined)
        return (
          ![...imports.values()].includes(false) &&
          !jobs.some(({ job, isNoticeDue }) => isNoticeDue || isOpenJob(job)) &&
          jobs.length === (await thread.jobs()).length
        );
      const page = pages[0] as Page;
      const last = page.chat.lastMessage;
      const place = `${turn} ${page.lines.join()}`;
      if (world.waiting.has(turn) || visited.has(place)) return false;
      visited.add(place);
      life.log('The user of A continues');
      if (last?.id !== (await thread.answerIds.read(turn)) || life.terminated.has(turn)) page.focus();
      else if (page.approval) await OPERATIONS.approve.run(page, life);
      else if (page.browserCall) await OPERATIONS.output.run(page, life);
      else if (last.metadata?.waitsForOperator && !life.dismissed.has(listCalls(last).at(-1)?.input?.call))
        send(page, life);
      return false;
    },
    () => Math.min(visited.size + world.prompts.size, PROGRESS_MAXIMUM),
  );
  await waitForIdle(life, pages);
}

function waitForIdle(life: Life, pages: readonly Page[]): Promise<void> {
  const isIdle = (): boolean => pages.every(({ network, isBusy }) => network.open.size === 0 && !isBusy);
  return life.waitUntil('an idle page holds no connection', async () => {
    const wasIdle = isIdle();
    await life.waitForResponses();
    return wasIdle && isIdle();
  });
}

/** Rule 1: a page that has synchronised equals a fresh one. Returns the history. */
async function checkPages(life: Life): Promise<ChatMessage[]> {
  for (const { waiting } of life.pages)
    check(waiting.length === 0, 'no message waits in an idle chat', waiting);
  const history = await life.readHistory();
  const pages = [...life.pages, ...life.visitors];
  life.log('All pages get the focus');
  for (const page of pages) page.focus();
  const fresh = await life.loadPage('fresh');
  await waitForIdle(life, [...pages, fresh]);
  fresh.close();
  // The undo of a terminated turn may end after the turn.
  if (!isDeepStrictEqual(history, await life.readHistory())) return checkPages(life);
  for (const { lines: all, chat, pieces, errors } of [fresh, ...pages]) {
    // A message that the quota has refused stays on its page.
    const lines = all.filter((_line, index) => !life.overQuota.has(chat.messages.map(readName)[index] ?? ''));
    check(
      lines.join('\n') === history.map(formatMessage).join('\n'),
      'a synchronised page equals a fresh one',
      fresh.lines,
    );
    check(new Set(pieces).size === pieces.length, 'no piece arrives twice', pieces);
    check(
      errors.every((error) => EXPECTED_ERROR.test(error)),
      'a page shows only refusals and failed answers as errors',
      errors,
    );
  }
  for (const visitor of life.visitors.splice(0)) {
    check(!visitor.wasAsked, 'a visitor gets no approval and no browser call', visitor.lines);
    visitor.close();
  }
  return history;
}

/** Rule 2: an accepted message is stored once and gets its end. A refused one never runs. */
function checkMessages(
  { verdicts, pages, overQuota, world, serverErrors }: Life,
  history: readonly ChatMessage[],
): void {
  const names = history.map(readName);
  check(serverErrors.length === 0, 'the code on the server succeeds', serverErrors);
  check(new Set(names).size === names.length, 'a message is stored once', names);
  for (const [index, { role }] of history.entries()) {
    const next = history[index + 1];
    if (role === 'user')
      check(hasEnded(next) && !next?.metadata?.notice, 'a message gets its end', names[index]);
  }
  for (const name of pages.flatMap(({ sent }) => [...sent]))
    check(
      verdicts.some((one) => one.name === name),
      'a message is accepted or refused',
      name,
    );
  for (const [index, { name, click, status, turn }] of verdicts.entries()) {
    const repeats = verdicts
      .slice(index)
      .filter((one) => one.click === click && ![429, 503].includes(one.status));
    if (status === 200)
      check(
        repeats.every((one) => one.status === 200 && (!turn || (one.turn ?? turn) === turn)),
        'a repeated request gets the same turn',
        repeats,
      );
    else if (overQuota.has(name) || verdicts.every((one) => one.name !== name || one.status === 409))
      check(!world.prompts.has(name), 'a refused message never runs', name);
  }
}

/** Rule 2: each failure has a cause outside Cadre. */
async function checkFailures(life: Life, history: readonly ChatMessage[]): Promise<void> {
  const unreadable = await Promise.all(
    [...life.world.unreadable].map((turn) => life.thread.answerIds.read(turn)),
  );
  for (const { id } of history.filter(({ metadata }) => metadata?.status === 'failed'))
    check(
      life.terminatedAnswers.has(id) || unreadable.includes(id),
      'a turn fails only if it is terminated, or its model cannot read its picture',
      id,
    );
}

/** Rule 2: a model gets the picture of each message that it reads, even if another model has refused it. */
function checkPictures({ world, stage }: Life): void {
  for (const { texts, pictures, followsRefusal } of world.picturePrompts) {
    const attached = texts.join('\n').match(/-words photo/g)?.length ?? 0;
    check(pictures === attached, 'a model that reads pictures gets them all', { pictures, texts });
    if (followsRefusal && pictures > 0) stage.reached.add('picture after a model switch');
  }
}

/** Rule 2: a browser call has its own output, whatever its id is. */
function checkOutputs({ world, stage, located }: Life, history: readonly ChatMessage[]): void {
  for (const { type, state, input, output } of history.flatMap(listCalls))
    if (type === 'tool-locate' && state === 'output-available')
      check(output === input?.call, "a browser's output reaches only its own call", { input, output });
  const repeats = world.toolCalls.filter(({ reusesId }) => reusesId);
  if (repeats.some(({ task, call }) => task !== repeats[0]?.task && located.has(call)))
    stage.reached.add('browser call with the id of an earlier turn');
}

/** Rule 2: a delegate remembers only messages that its caller still sees, and each one once. */
function checkRecalls({ world }: Life): void {
  for (const [name, earlier] of world.recalls) {
    const lines = (world.prompts.get(name) ?? []).flatMap((text) => text.split('\n'));
    const isSeen = (one: string): boolean => lines.some((line) => line.startsWith(`${one} `));
    check(earlier.every(isSeen), 'a delegate forgets a replaced message', { name, earlier });
    check(new Set([name, ...earlier]).size === earlier.length + 1, 'a delegate remembers a message once', {
      name,
      earlier,
    });
  }
}

/** Rule 3: only a page that has shown a message removes, stops or undoes it, or answers its question. */
function checkRemovals(life: Life, history: readonly ChatMessage[]): void {
  const { verdicts, imports, removed, stopped, terminatedAnswers: terminated, approved, refused } = life;
  const names = history.map(readName);
  const accepted = verdicts.filter(({ status }) => status === 200);
  for (const { name, turn = name } of [
    ...accepted,
    ...[...imports.keys()].map((one) => ({ name: one, turn: one })),
  ])
    check(
      names.includes(turn) || removed.has(name) || stopped.has(name),
      'only a page that has shown a message removes it',
      name,
    );
  for (const [index, answer] of history.entries()) {
    const { id, metadata } = answer;
    const isStopped = stopped.has(id) || (!metadata?.notice && stopped.has(names[index - 1] ?? ''));
    if (metadata?.status === 'cancelled') check(isStopped, 'only a page that has shown a turn stops it', id);
    if (metadata?.undone)
      check(
        isStopped || removed.has(id) || terminated.has(id),
        'only a page that has shown a turn undoes it',
        id,
      );
    for (const { type, state, input } of listCalls(answer)) {
      if (type === 'tool-pay' && state === 'output-available')
        check(approved.has(input?.call), 'only the user approves a call', input);
      if (metadata?.status === 'completed' && state !== 'output-available')
        check(refused.has(input?.call), 'only a page that has shown a question refuses it', input);
    }
  }
}

/** Rule 4: the effects in the world equal those that the history shows. It shows those of replaced turns to the model. */
async function checkEffects(life: Life): Promise<void> {
  let noted: Set<string> | undefined;
  // The undo of a terminated turn reaches the world before it reaches the history.
  await life.waitUntil('the effects equal those in the history', async () => {
    const shown = (await life.readHistory()).flatMap(listShownEffects);
    const inWorld = life.world.listEffects().toSorted();
    if (inWorld.some((call) => !shown.includes(call))) noted ??= await readNotedEffects(life);
    const inHistory = [...new Set([...shown, ...(noted ?? [])])].toSorted();
    life.log(`The effects are ${JSON.stringify({ inWorld, inHistory })}`);
    return inWorld.join() === inHistory.join();
  });
}

function listShownEffects(answer: ChatMessage): string[] {
  return listCalls(answer)
    .filter(({ type, state }) => /book|pay|rent/.test(type) && state === 'output-available')
    .filter(({ toolCallId }) => !answer.metadata?.undone?.includes(toolCallId))
    .map(({ input }) => input?.call ?? '');
}

/** Sends one more message, and returns the calls whose effects remain according to the notes in its prompt. */
async function readNotedEffects(life: Life): Promise<Set<string>> {
  const name = send(life.pages[0] as Page, life);
  await life.waitForPause();
  const prompt = life.world.prompts.get(name) ?? [];
  life.log(`The model reads ${JSON.stringify(prompt)}`);
  const calls = new Set<string>();
  for (const note of prompt.flatMap((text) => text.split('These earlier calls').slice(1)))
    for (const [, call = ''] of note.matchAll(/- (?:book|pay|rent)\b.*?([\da-f-]{36})/g))
      if (note.startsWith(' were undone')) calls.delete(call);
      else calls.add(call);
  return calls;
}
