/** Rules that the options of a command do not show. They end its help, and its section in `docs/reference/commands.md`. */

const PREVIEW =
  'With a selection, the command prints a preview and its token. `--yes --token TOKEN` acts on exactly that list, and is safe to repeat.';

/** Paragraphs, by the name of the command. */
export const HELP_NOTES: Readonly<Record<string, readonly string[]>> = {
  init: [
    'If Cadre is not installed in the folder, the command also writes `package.json` and `cadre-VERSION.tgz`. Commit both.',
    "In an existing app, it writes `AGENTS.md` and a `cadre.config.ts` with one model agent. If the app has Jest, it adds Jest's flag to `.npmrc`.",
  ],
  dev: [
    'The command also runs a Temporal server if none is running or configured. The worker restarts when the configuration, a file that it imports or a loaded `.env` file changes. Running agents have 10 seconds to finish, and open tasks continue with the new code.',
    'If the worker dies, the command starts it again. After five quick restarts in a row, it waits until you save a source file.',
    "Your app gets `TEMPORAL_ADDRESS`, `TEMPORAL_NAMESPACE` and the worker's store, and is never restarted. If it ends, the command stops with its exit code.",
  ],
  run: [
    'If no server or worker is running, the command starts one for the run. Ctrl-C only stops waiting, and the task continues when a worker runs.',
    'If the result has a text field `report`, the command also writes that text to a Markdown file in the folder `--reports`.',
  ],
  chat: [
    'A line can also answer an open question. Ctrl-C stops and undoes the running turn, and Ctrl-D ends the chat. The exit code is 1 if a turn failed.',
  ],
  cancel: [
    'If no worker runs, the request waits for one. Running agents learn of it in about 2 s.',
    PREVIEW,
    'A selection leaves out tasks that wait for a single decision, such as an approval, and tasks whose pivot may have taken effect. Its batches stop without an undo.',
  ],
  cost: [
    'With `--by day`, a task counts for the day on which it ended. With `--since`, a batch counts whole if it ran at any time in the range.',
  ],
  batch: [
    'A running batch keeps its `--at-once`, `--budget` and `--limit`. `--at-once` can be up to 1,000. The exit code is 1 if a row fails or the batch stops, and 0 if it pauses.',
  ],
  retry: [
    'The command retries the steps, compensations and saves that have run out of attempts and wait for a person. It leaves effects of unknown outcome to `cadre answer`, and only lists tasks that have ended.',
    PREVIEW,
    'A step that has failed again needs a new preview. The exit code is 0 only if every item is `requested` or `unneeded`.',
  ],
  accept: [
    'With an id, the command shows the old and the new input of each call, and accepts them only if you pass `--note`.',
    PREVIEW,
  ],
  dismiss: [
    'The command refuses the waiting approvals and browser calls of a turn, and calls no model. It needs a worker of the version that the turn runs on.',
    PREVIEW,
    "`--until` also applies to a turn's last question or answer. Without it, the list includes users who were asked a moment ago.",
  ],
  undo: [
    'The exit code is 0 only if everything is undone, or with `--detach`. The undo of a task has the id `ID.resume`, and that of a selection `undo-TOKEN`. `cadre show` and `cadre cancel` take these ids.',
    'The file of `--out` has the columns `id`, `run`, `task`, `time` (UTC), `tenant`, `user`, `thread`, `tool`, `outcome` and `reason`, and then the inputs. It is not encrypted, and deleting a task does not change it.',
    '`--only` reads only the column `id`, from a table or an `.xlsx` workbook. Without `--whole-runs`, a run is undone only if the file has all of its rows. Neither `--out` nor `--only` can be combined with `--yes`.',
  ],
  resume: [
    'The task continues as `ID.resume`, and repeats no completed step and no recorded call. Each limit includes what is already used. Omitted limits stay the same, and `wallTime` starts again.',
    'A task whose steps were undone cannot be resumed. Fork it instead.',
  ],
  files: [
    "The command compares the folder that a task returns with the folder in its input. For a turn, it compares the workspace with the thread's first one.",
    'If one of the paths has other changes, `--apply` writes nothing and exits with 1. Repeating an interrupted `--apply` completes it. It follows no link, and never writes into `.git`.',
  ],
  breaker: [
    '`trip` stops calls for one cooldown, and `reset` closes the breaker now. `isolate` stops all calls until `release`. Workers apply a change within about 6 s.',
  ],
  knowledge: [
    "`--per` needs the workers' artifact store, encryption keys, team and namespace. Its field must match the agent's `memory.per`.",
    '`--remember` adds a trusted fact. After `--forget`, tasks and threads keep their copies of the fact until you delete them.',
  ],
  doctor: [
    "`CADRE_OFFLINE=1` skips the model's requests. The exit code is 1 if a check fails, and 3 if no server answers. Warnings do not change it.",
  ],
};
