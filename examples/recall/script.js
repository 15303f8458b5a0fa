// The scripted customers and the scripted model. The model knows only what its request contains.

/** Every tenth customer complains of a late order. */
function writeMessage(order) {
  return order % 10 === 0
    ? `Order ${order} came late. It cost $400, of which $40 was shipping.`
    : `When does order ${order} arrive?`;
}

/** @type {import('cadre/testing').Script} */
function answer({ system, messages }) {
  const { role, text } = messages.at(-1);
  if (role === 'tool') return 'I am sorry. Your refund is on its way.';
  if (!text.includes('late')) return 'It arrives tomorrow.';
  const [order, price, shipping] = text.match(/\d+/g).map(Number);
  const dollars = system.includes('shipping') ? shipping : price;
  return { kind: 'answer', toolCalls: [{ name: 'refund', input: { order, dollars } }] };
}

module.exports = { answer, writeMessage };
