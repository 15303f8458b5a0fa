// Plays all conversations in all setups, and writes what their pages have shown to `SITUATION.json`.
// The situation `sdk` uses the AI SDK alone. `live`, `reload` and `kill` use Cadre.
import { writeFileSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import type { UIMessage } from 'ai';
import { CONVERSATIONS } from './conversations.mts';
import { isBrowserCall, normalizeCadre, normalizeSdk, omitReasons, splitData } from './differences.mts';
import { closeGate, openGate, passGate } from './gate.mts';
import { Page } from './page.mts';
import { cadreRoute, sdkRoute } from './routes.mts';
import { SETUPS, type Setup } from './setups.mts';

const PATIENCE = 120_000;
const situation = process.argv[2];
const isSdk = situation === 'sdk';
const normalize = isSdk ? normalizeSdk : normalizeCadre;

/** Reports a timeout as an error of the page, so that the test shows how far each conversation came. */
async function waitFor(page: Page, holds: () => boolean): Promise<void> {
  const deadline = Date.now() + PATIENCE;
  do {
    await delay(50);
    if (Date.now() > deadline) page.errors.push(`Not in time: ${holds}`);
  } while (!holds() && page.errors.length === 0);
}

async function loadHistory(id: string): Promise<UIMessage[]> {
  return JSON.parse(JSON.stringify(await cadreRoute.messages({ thread: id }, { chatId: id })));
}

async function reload(setup: Setup, old: Page): Promise<Page> {
  await old.chat.stop();
  const page = new Page(setup, cadreRoute, old.chat.id, await loadHistory(old.chat.id));
  // The new page must receive the open calls again, and no others.
  const open = old.openCalls().map(({ toolCallId }) => toolCallId);
  page.toolCalls.push(...old.toolCalls.filter((id) => !open.includes(id)));
  page.errors.push(...old.errors);
  void page.chat.resumeStream();
  return page;
}

/** Plays a conversation up to its middle. Returns a function that plays the rest. */
async function start(setup: Setup, name: string) {
  const { message, middle: texts, followUp } = CONVERSATIONS[name];
  const id = `${setup.name}_${name}_${situation}`;
  let page = new Page(setup, isSdk ? sdkRoute(setup) : cadreRoute, id);
  void page.chat.sendMessage({ ...message, parts: [...(message?.parts ?? []), { type: 'text', text: name }] });
  await waitFor(page, () => page.shows(texts));
  if (situation === 'reload') {
    page = await reload(setup, page);
    await waitFor(page, () => page.shows(texts));
  }
  const middle = await normalize(page.chat.messages);

  return async () => {
    const { chat, errors } = page;
    do {
      await page.answer();
      await waitFor(page, () => chat.status === 'ready');
    } while (page.openCalls().length > 0 && errors.length === 0);
    if (followUp !== undefined) await chat.sendMessage({ text: followUp });
    const end = await normalize(chat.messages);
    const history = isSdk ? omitReasons(end) : await normalize(await loadHistory(id));
    const toolCalls = isSdk ? page.toolCalls.filter(isBrowserCall) : page.toolCalls;
    const data = splitData(page.data);
    const { replacements } = page;
    return [`${setup.name} ${name}`, { errors, middle, end, history, toolCalls, data, replacements }] as const;
  };
}

closeGate();
const started = await Promise.all(SETUPS.flatMap((setup) => Object.keys(CONVERSATIONS).map((name) => start(setup, name))));
console.log('All chats are in the middle');
// The test opens the gate after it has replaced the worker.
if (situation === 'kill') await passGate();
else openGate();
const shown = await Promise.all(started.map((finish) => finish()));
writeFileSync(`${situation}.json`, JSON.stringify(Object.fromEntries(shown)));
process.exit(0);
