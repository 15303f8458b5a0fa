/**
 * A proxy in front of a Temporal server that notes each billed action with the type of its workflow. The server's
 * metric has no such label, and heartbeats and queries leave no event in a history.
 */
const { once } = require('node:events');
const { connect, constants, createServer } = require('node:http2');
const { gunzipSync } = require('node:zlib');
const { temporal } = require('@temporalio/proto');

const messages = temporal.api.workflowservice.v1;
/** Bytes before a gRPC message. The first one is 1 if the message is compressed. */
const FRAME_HEADER = 5;
const UPDATE_OUTCOME = /(Acceptance|Rejection)$/;

const encodeToken = (token) => Buffer.from(token).toString('base64');

function decode(type, chunks) {
  const frame = Buffer.concat(chunks);
  const body = frame.subarray(FRAME_HEADER);
  return messages[type].decode(frame[0] === 1 ? gunzipSync(body) : body);
}

/** Returns the number of actions of a command. The markers of a workflow task count together. */
function countCommand(command) {
  const attributes = command.upsertWorkflowSearchAttributesCommandAttributes?.searchAttributes.indexedFields;
  if (attributes) return Object.keys(attributes).join() === 'TemporalChangeVersion' ? 0 : 1;
  if (command.startChildWorkflowExecutionCommandAttributes) return 2;
  const billed =
    command.scheduleActivityTaskCommandAttributes ??
    command.startTimerCommandAttributes ??
    command.signalExternalWorkflowExecutionCommandAttributes ??
    command.continueAsNewWorkflowExecutionCommandAttributes;
  return billed ? 1 : 0;
}

class Meter {
  /** The requests that have succeeded, as `{ id, actions }`. `id` is that of the workflow, if it is known. */
  requests = [];
  /** The type of each workflow, by its id. */
  types = new Map();
  /** The id of the workflow of each task, by the task's token. */
  #owners = new Map();
  #server = createServer().on('session', (session) => this.#connect(session));

  /** Starts a meter for the server at `target`. Clients use its `address`. */
  static async start(target) {
    const meter = new Meter();
    meter.target = target;
    await once(meter.#server.listen(0, '127.0.0.1'), 'listening');
    meter.address = `127.0.0.1:${meter.#server.address().port}`;
    return meter;
  }

  close() {
    this.#server.close();
  }

  #connect(session) {
    const upstream = connect(`http://${this.target}`).on('error', () => session.destroy());
    session.on('error', () => upstream.destroy()).on('close', () => upstream.destroy());
    session.on('stream', (near, headers) => {
      if (upstream.destroyed || upstream.closed) session.destroy();
      else this.#forward(near, upstream.request(headers), headers[':path'].split('/').at(-1));
    });
  }

  #forward(near, far, method) {
    const [request, response] = [[], []];
    const cancel = (stream) => () => stream.close(constants.NGHTTP2_CANCEL);
    let trailers = {};
    near.on('data', (chunk) => request.push(chunk)).pipe(far);
    near.on('error', cancel(far)).on('close', cancel(far));
    near.on('wantTrailers', () => near.sendTrailers(trailers));
    far.on('error', cancel(near));
    far.on('response', (head) => {
      const options = 'grpc-status' in head ? { endStream: true } : { waitForTrailers: true };
      if (!near.destroyed) near.respond(head, options);
    });
    far.on('trailers', (given) => (trailers = given));
    far.on('data', (chunk) => response.push(chunk));
    far.on('end', () => {
      if (trailers['grpc-status'] === '0' && `${method}Request` in messages) {
        const decoded = [decode(`${method}Request`, request), decode(`${method}Response`, response)];
        this.requests.push({ actions: 0, ...this.#count(method, ...decoded) });
      }
      if (near.destroyed || near.writableEnded) return;
      if (near.headersSent) near.end(Buffer.concat(response));
      else cancel(near)();
    });
  }

  /** Returns `{ id, actions }`, or undefined for a request that is never billed. */
  #count(method, request, response) {
    switch (method) {
      case 'PollWorkflowTaskQueue':
      case 'PollActivityTaskQueue':
        return this.#countTask(response);
      case 'StartWorkflowExecution':
        return this.#countStart(request, response);
      case 'ExecuteMultiOperation':
        return this.#countStart(request.operations[0].startWorkflow, response.responses[0].startWorkflow);
      case 'SignalWithStartWorkflowExecution':
        return this.#countStart(request, { started: true });
      case 'SignalWorkflowExecution':
        return { id: request.workflowExecution.workflowId, actions: 1 };
      case 'QueryWorkflow':
        return { id: request.execution.workflowId, actions: 1 };
      case 'RecordActivityTaskHeartbeatById':
        return { id: request.workflowId, actions: 1 };
      case 'RecordActivityTaskHeartbeat':
        return { id: this.#owners.get(encodeToken(request.taskToken)), actions: 1 };
      case 'RespondWorkflowTaskCompleted':
        return this.#countCompletion(request, response);
      default:
        return undefined;
    }
  }

  /** Notes the workflow of a task. Only the retry of an activity is billed here. */
  #countTask(task) {
    if (!task?.taskToken.length) return undefined;
    const id = task.workflowExecution.workflowId;
    if (task.workflowType) this.types.set(id, task.workflowType.name);
    this.#owners.set(encodeToken(task.taskToken), id);
    return { id, actions: task.activityType && task.attempt > 1 ? 1 : 0 };
  }

  #countStart({ workflowId, workflowType }, { started, eagerWorkflowTask }) {
    this.types.set(workflowId, workflowType.name);
    this.#countTask(eagerWorkflowTask);
    return { id: workflowId, actions: started ? 1 : 0 };
  }

  #countCompletion({ taskToken, commands, messages: sent }, { workflowTask, activityTasks }) {
    for (const task of [workflowTask, ...activityTasks]) this.#countTask(task);
    const ofCommands = commands.reduce((sum, command) => sum + countCommand(command), 0);
    const ofMarkers = commands.some((command) => command.recordMarkerCommandAttributes) ? 1 : 0;
    const ofUpdates = sent.filter(({ body }) => UPDATE_OUTCOME.test(body.type_url)).length;
    return { id: this.#owners.get(encodeToken(taskToken)), actions: ofCommands + ofMarkers + ofUpdates };
  }
}

module.exports = { Meter };
