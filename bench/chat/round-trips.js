/** Counts round trips in sequence: the time that a delay on each connection adds, divided by that delay. */
const { setTimeout: delay } = require('node:timers/promises');
const { sendTurn } = require('./requests');

/** Time in ms that is added to each round trip. */
const DELAY = 40;
/** Time in ms without output before the last piece. It is longer than every interval between writes. */
const SILENCE = 250;

/**
 * Sends a turn whose links are delayed until the first text, and again from the last piece. The model holds that piece
 * back until the page has all others, so that no earlier write counts.
 */
async function sendDelayed(system, chat, links) {
  const setDelay = (milliseconds) => links.forEach((link) => (link.delay = milliseconds));
  const page = { length: 0, hasEnded: false };
  const onText = (length) => {
    if (page.length === 0) setDelay(0);
    page.length = length;
  };
  const beforeLastPiece = async (length) => {
    while (page.length < length && !page.hasEnded) await delay(10);
    await delay(SILENCE);
    setDelay(DELAY);
  };
  setDelay(DELAY);
  try {
    return await sendTurn(system, chat, 'quick', { onText, beforeLastPiece });
  } finally {
    page.hasEnded = true;
    setDelay(0);
  }
}

/**
 * Returns the round trips `before` the first text and `after` the last piece. The system must use its links. Each of
 * `chats` gets a turn with the delay and one without, and the shortest times count.
 */
async function countRoundTrips(system, chats) {
  // Opens the connections that have closed while the other systems ran.
  await sendTurn(system, chats[0], 'quick');
  const [near, far] = [[], []];
  for (const chat of chats) {
    await system.settle();
    far.push(await sendDelayed(system, chat, Object.values(system.links)));
    await system.settle();
    near.push(await sendDelayed(system, chat, []));
  }
  const findShortest = (turns, field) => Math.min(...turns.map((turn) => turn[field]));
  const count = (field) => (findShortest(far, field) - findShortest(near, field)) / DELAY;
  return { before: count('firstText'), after: count('end') };
}

module.exports = { countRoundTrips };
