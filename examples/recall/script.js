// The scripted customers and the scripted model. The model knows only what its request contains. Like a real model, it
// varies its words and the order of its reads, also if it gets the same request again.
const { createHash } = require('node:crypto');

const CHATS_AT_ONCE = 10;
const READS = ['findOrder', 'trackParcel'];
const DELAYS = ['came late', 'was delayed', 'missed its delivery date', 'arrived later than promised'];
const CAUSES = ['Carrier at fault', 'Confirmed by tracking', 'Checked the parcel', 'Complaint is justified'];
const APOLOGIES = ['We are sorry', 'Our apologies', 'Please excuse the wait', 'Thank you for your patience'];
const PAYMENTS = ['We have refunded', 'You get back', 'We are returning', 'Your card is credited with'];

/** Runs one chat for each order. */
async function complain(client, orders) {
  const waiting = orders.values();
  const serveCustomers = async () => {
    for (const order of waiting) {
      const thread = client.thread(`order-${order}`, { agent: 'support', owner: `customer-${order}` });
      await (await thread.send(`My order ${order} came late.`)).result();
    }
  };
  await Promise.all(Array.from({ length: CHATS_AT_ONCE }, serveCustomers));
}

/**
 * Returns the model's script. Its choices depend on the seed, and on how often it has answered at this point of the chat.
 *
 * @returns {import('cadre/testing').Script}
 */
function createScript(seed) {
  const counts = new Map();
  return (request) => {
    const point = `${request.messages[0].text} ${request.turn}`;
    counts.set(point, (counts.get(point) ?? 0) + 1);
    const dice = [
      ...createHash('sha256')
        .update(`${seed} ${point} ${counts.get(point)}`)
        .digest(),
    ];
    return answer(request, (choices) => choices[dice.pop() % choices.length]);
  };
}

function answer({ system, messages }, pick) {
  const order = Number(/\d+/.exec(messages[0].text)[0]);
  const calls = messages.flatMap(({ toolCalls }) => toolCalls);
  const findCall = (tool) => calls.find(({ name }) => name === tool);
  const readResult = (tool) => JSON.parse(messages.find(({ answers }) => answers === findCall(tool).id).text);

  const unread = READS.filter((tool) => !findCall(tool));
  if (unread.length > 0) {
    const tools = pick([unread, unread.toReversed(), [unread[0]], [unread.at(-1)]]);
    return { kind: 'answer', toolCalls: tools.map((name) => ({ name, input: { order } })) };
  }

  if (!findCall('refund')) {
    const { price, shipping } = readResult('findOrder');
    const { daysLate } = readResult('trackParcel');
    const dollars = system.includes('generous') && daysLate >= 10 ? price : shipping;
    const [, date] = /Today is ([\d-]+)/.exec(system);
    const note = `The order ${pick(DELAYS)}. ${pick(CAUSES)}.`;
    const toolCalls = [{ name: 'refund', input: { order, dollars, date, note } }];
    if (system.includes('voucher') && daysLate > 7) toolCalls.push({ name: 'voucher', input: { order } });
    return { kind: 'answer', toolCalls };
  }

  const text = `${pick(APOLOGIES)}. Your order ${pick(DELAYS)}. ${pick(PAYMENTS)} $${findCall('refund').input.dollars}.`;
  return findCall('mail') ? text : { kind: 'answer', toolCalls: [{ name: 'mail', input: { order, text } }] };
}

module.exports = { complain, createScript };
