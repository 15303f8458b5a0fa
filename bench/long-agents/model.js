// A model in its own process. It reads its job from the prompt: `JOB calls=100 fifth=delegate last=approved`.
const { createServer } = require('node:http');
const { text } = require('node:stream/consumers');

async function answer(request, response) {
  const body = await text(request);
  const [, calls, fifth, last] = /JOB calls=(\d+) fifth=(\w+) last=(\w+)/.exec(body);
  const number = body.split('"role":"tool"').length;
  const name = number === Number(calls) ? last : number % 5 === 0 ? fifth : 'look';
  const call = { index: 0, id: `call${number}`, function: { name, arguments: `{"number":${number}}` } };
  const choice =
    number > Number(calls)
      ? { delta: { content: 'Done.' }, finish_reason: 'stop' }
      : { delta: { tool_calls: [call] }, finish_reason: 'tool_calls' };
  const chunk = {
    choices: [choice],
    usage: { prompt_tokens: Math.ceil(body.length / 4), completion_tokens: 9 },
  };
  response.writeHead(200, { 'content-type': 'text/event-stream' });
  response.end(`data: ${JSON.stringify(chunk)}\n\ndata: [DONE]\n\n`);
}

const server = createServer({ keepAliveTimeout: 0 }, (request, response) => void answer(request, response));
server.listen(0, '127.0.0.1', () => process.send(`http://127.0.0.1:${server.address().port}/v1`));
process.on('disconnect', () => process.exit());
