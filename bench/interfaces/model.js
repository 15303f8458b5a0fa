/** The scripted model of all agents. */
const { ScriptedModel } = require('../../dist/testing');
const { makeText } = require('../chat/work');

/** The order of the last call ends in `-last`. The shell edits a tenth of the files of `writeFolder`. */
function makeInput(tool, order) {
  return tool === 'bash' ? { command: 'sed -i s/draft/final/ part-0/*' } : { order };
}

/** After the message `NAME: call TOOL 3 times`, it calls that tool three times in a row. Then it answers. */
function startModel() {
  return ScriptedModel.start(({ messages }) => {
    const asked = messages.findLastIndex(({ role, text }) => role === 'user' && / \d+ times/.test(text));
    const [, name, tool, times] = /([\w-]+): call (\w+) (\d+) times/.exec(messages[asked].text);
    const made = messages.slice(asked).filter(({ role }) => role === 'assistant').length;
    if (made >= Number(times)) return makeText(name, 60);
    const input = makeInput(tool, `${name}-${made + 1 === Number(times) ? 'last' : made}`);
    return { kind: 'answer', toolCalls: [{ name: tool, input }] };
  });
}

module.exports = { startModel };
