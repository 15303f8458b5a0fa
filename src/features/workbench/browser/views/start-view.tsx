/** Starts a task: a goal for the team, or a task or an agent with a form for its input. */
import type { JSX } from 'preact';
import { useContext, useState } from 'preact/hooks';
import type { TeamInfo } from '../../api';
import type { AgentForm } from '../../start-api';
import { parseContext } from '../chat/parse-context';
import { type PageError, change } from '../data/call';
import { agentFormId, go, redirect, taskPath } from '../data/route';
import {
  type SchemaField,
  acceptsText,
  findTextProblem,
  inputOf,
  jsonOrText,
  makeSingleField,
  readEmptyValue,
  schemaFields,
} from '../data/schema-fields';
import { Team } from '../data/team';
import { useIdempotencyKey } from '../data/use-idempotency-key';
import { useKept } from '../data/use-kept';
import { Action } from '../parts/action';
import { FileInput } from '../parts/file-input';
import { ScopeFields, type TypedScope } from '../parts/scope-fields';
import { BudgetFields, type TypedBudget, parseBudget } from '../parts/budget-fields';
import { omitUndefined } from '../../../../core/values/omit-undefined';

/** The id of the goal's form in the address. No task has this name. */
const GOAL_ID = 'team:goal';

export function StartView({ chosen }: { readonly chosen: string | undefined }): JSX.Element {
  const team = useContext(Team);
  return (
    <main class="start" data-form>
      <header class="head">
        <h1>New task</h1>
      </header>
      {team !== undefined && <Choice team={team} wanted={chosen} />}
    </main>
  );
}

function Choice({
  team,
  wanted,
}: {
  readonly team: TeamInfo;
  readonly wanted: string | undefined;
}): JSX.Element {
  const tasks = team.forms.map((form) => ({ id: form.name, kind: 'task' as const, form }));
  const agents = team.agentForms.map((form) => ({
    id: agentFormId(form.name),
    kind: 'agent' as const,
    form,
  }));
  const all = [...tasks, ...agents];
  // Most teams have their own tasks, and only some can plan for a goal.
  const id = wanted ?? (team.plans ? tasks : all)[0]?.id ?? GOAL_ID;
  const chosen = all.find((one) => one.id === id);
  const renderOption = (one: (typeof all)[number]): JSX.Element => (
    <option key={one.id} value={one.id}>
      {one.form.name}: {one.form.description}
    </option>
  );
  return (
    <>
      {all.length > 0 && (
        <label>
          Task or agent
          <select value={id} onChange={({ currentTarget }) => redirect(`/new/${currentTarget.value}`)}>
            {team.plans && <option value={GOAL_ID}>a question or goal for the team</option>}
            {tasks.map(renderOption)}
            {agents.length > 0 && <optgroup label="Run an agent alone">{agents.map(renderOption)}</optgroup>}
          </select>
        </label>
      )}
      {id === GOAL_ID && (team.plans ? <GoalForm /> : <NoTasks />)}
      {id !== GOAL_ID && chosen === undefined && (
        <p class="empty">This address names none of your tasks or agents.</p>
      )}
      {chosen !== undefined && <InputForm key={id} kind={chosen.kind} form={chosen.form} />}
    </>
  );
}

function NoTasks(): JSX.Element {
  return (
    <p class="empty">
      The configuration has no tasks, and the team cannot plan. Add a task with <code>defineTask</code>.
    </p>
  );
}

const EMPTY_GOAL = { goal: '', docs: '', budget: {} as TypedBudget };

function GoalForm(): JSX.Element {
  const [draft, setDraft] = useKept('new goal', EMPTY_GOAL);
  const { goal, docs, budget } = draft;
  const start = async (key: string): Promise<void> => {
    const { id } = await change('start', key, {
      goal,
      ...(docs === '' ? {} : { docs }),
      ...omitUndefined({ budget: parseBudget(budget) }),
    });
    setDraft(EMPTY_GOAL);
    go(taskPath(id));
  };
  return (
    <>
      <label>
        Goal
        <textarea
          rows={4}
          value={goal}
          onInput={({ currentTarget }) => setDraft({ ...draft, goal: currentTarget.value })}
        />
      </label>
      <label>
        Folder of documents <span class="faint">optional</span>
        <span class="hint">A path on the machine of the workers</span>
        <input
          value={docs}
          onInput={({ currentTarget }) => setDraft({ ...draft, docs: currentTarget.value })}
        />
      </label>
      <BudgetFields budget={budget} onChange={(next) => setDraft({ ...draft, budget: next })} />
      <div class="actions">
        <StartButton draft={draft} disabled={goal.trim() === ''} start={start} />
      </div>
    </>
  );
}

interface InputFormProps {
  readonly kind: 'task' | 'agent';
  /** A task has none of the optional fields. */
  readonly form: AgentForm;
}

interface InputDraft {
  /** The texts of the schema's fields. */
  readonly texts: Readonly<Record<string, string>>;
  /** The whole input, if the schema has no fields. */
  readonly json: string;
  readonly scope: TypedScope;
  readonly budget: TypedBudget;
}

/** The problems that the server has found in `texts`. A field shows its problem until its text changes. */
type Refusal = Pick<InputDraft, 'texts'> & Pick<PageError, 'fields'>;

const EMPTY_INPUT: InputDraft = { texts: {}, json: '', scope: { context: '', tenant: '' }, budget: {} };

function InputForm({ kind, form }: InputFormProps): JSX.Element {
  const single = makeSingleField(form.input);
  const fields = single === undefined ? schemaFields(form.input) : [single];
  const [draft, setDraft] = useKept(`new ${kind} ${form.name}`, EMPTY_INPUT);
  const { texts, json, scope, budget } = draft;
  const { context, problem: contextProblem } = parseContext(scope.context);
  const [pending, setPending] = useState<Readonly<Record<string, boolean>>>({});
  const [refusal, setRefusal] = useState<Refusal>();
  const start = async (key: string): Promise<void> => {
    const values = fields && inputOf(fields, texts);
    const input = single === undefined ? (values ?? jsonOrText(json)) : values?.[single.name];
    const target = kind === 'task' ? { task: form.name } : { agent: form.name };
    const options = omitUndefined({
      budget: parseBudget(budget),
      context,
      tenant: scope.tenant.trim() || undefined,
    });
    setRefusal(undefined);
    try {
      const { id } = await change('start', key, { ...target, input, ...options });
      setDraft(EMPTY_INPUT);
      go(taskPath(id));
    } catch (error) {
      setRefusal({ texts, fields: (error as PageError).fields });
      throw error;
    }
  };
  const readText = ({ name, initial }: SchemaField): string => texts[name] ?? initial;
  const findProblem = (field: SchemaField): string | undefined => findTextProblem(field, readText(field));
  const findRefusal = ({ name }: SchemaField): string | undefined =>
    refusal?.texts[name] === texts[name]
      ? refusal?.fields.find(({ field }) => field.split('.')[0] === name)?.message
      : undefined;
  const isMissing = (field: SchemaField): boolean =>
    field.required && readText(field) === '' && readEmptyValue(field) === undefined;
  const inputProblem =
    fields === undefined
      ? findTextProblem({ kind: 'json', acceptsText: acceptsText(form.input) }, json)
      : undefined;
  const unfinished = [
    ...(fields ?? [])
      .filter((one) => isMissing(one) || findProblem(one) || pending[one.name])
      .map(({ name }) => name),
    ...(inputProblem === undefined ? [] : ['Input']),
    ...(contextProblem === undefined ? [] : ['Context']),
  ];
  return (
    <>
      {fields === undefined ? (
        <label>
          Input, as text or JSON
          {inputProblem !== undefined && <span class="problem">{inputProblem}</span>}
          <textarea
            class="code"
            rows={8}
            value={json}
            onInput={({ currentTarget }) => setDraft({ ...draft, json: currentTarget.value })}
          />
        </label>
      ) : (
        fields.map((field) => (
          <Field
            key={field.name}
            field={field}
            text={readText(field)}
            problem={findProblem(field) ?? findRefusal(field)}
            onChange={(text) => setDraft((now) => ({ ...now, texts: { ...now.texts, [field.name]: text } }))}
            onPending={(isPending) => setPending((all) => ({ ...all, [field.name]: isPending }))}
          />
        ))
      )}
      <ScopeFields
        scope={scope}
        userField={form.userField}
        problem={contextProblem}
        onChange={(next) => setDraft({ ...draft, scope: next })}
      />
      <BudgetFields budget={budget} onChange={(next) => setDraft({ ...draft, budget: next })} />
      <p>
        <strong>Effects are real.</strong> Tools and delegates run, and model calls count against the team's
        budget.
      </p>
      {form.approvalReason !== undefined && (
        <p>The task asks for an approval first, because {form.approvalReason}.</p>
      )}
      <div class="actions">
        <StartButton draft={draft} disabled={unfinished.length > 0} start={start} />
        {unfinished.length > 0 && (
          <span class="faint">To start, complete or correct: {unfinished.join(', ')}</span>
        )}
      </div>
    </>
  );
}

interface StartButtonProps {
  readonly draft: object;
  readonly disabled: boolean;
  readonly start: (idempotencyKey: string) => Promise<void>;
}

/** Shows the error of a start until the draft changes. The idempotency key outlives such a change. */
function StartButton({ draft, disabled, start }: StartButtonProps): JSX.Element {
  const [idempotencyKey] = useIdempotencyKey();
  return (
    <Action
      key={JSON.stringify(draft)}
      kind="primary"
      subject="start"
      disabled={disabled}
      run={() => start(idempotencyKey)}
    >
      Start
    </Action>
  );
}

interface FieldProps {
  readonly field: SchemaField;
  readonly text: string;
  readonly problem: string | undefined;
  readonly onChange: (text: string) => void;
  readonly onPending: (isPending: boolean) => void;
}

function Field({ field, text, problem, onChange, onPending }: FieldProps): JSX.Element {
  const { name, description, required, kind } = field;
  const emptyValue = readEmptyValue(field);
  return (
    <label>
      {name}
      {!required && <span class="faint"> optional</span>}
      {description !== undefined && <span class="hint">{description}</span>}
      {emptyValue === null && <span class="hint">An empty field is null.</span>}
      {problem !== undefined && <span class="problem">{problem}</span>}
      {field.needsFolder ? (
        <span class="hint">
          The workbench cannot upload a folder. Start this task with <code>cadre run</code>, or with{' '}
          <code>localFolder</code> and the client.
        </span>
      ) : field.file !== undefined ? (
        <FileInput field={field.file} json={text} onChange={onChange} onPending={onPending} />
      ) : kind === 'choice' || kind === 'yesNo' ? (
        <select value={text} onChange={({ currentTarget }) => onChange(currentTarget.value)}>
          <option value="">choose</option>
          {(kind === 'yesNo' ? ['true', 'false'] : field.choices).map((one) => (
            <option key={one} value={one}>
              {kind === 'yesNo' ? (one === 'true' ? 'yes' : 'no') : one}
            </option>
          ))}
        </select>
      ) : kind === 'number' || kind === 'date' ? (
        <input
          type={kind}
          step="any"
          placeholder={emptyValue === null ? '' : field.initial}
          value={text}
          onInput={({ currentTarget }) => onChange(currentTarget.value)}
        />
      ) : (
        <textarea
          class={kind === 'json' ? 'code' : ''}
          rows={kind === 'text' ? 2 : 4}
          placeholder={{ text: '', lines: 'one per line', json: 'JSON' }[kind]}
          value={text}
          onInput={({ currentTarget }) => onChange(currentTarget.value)}
        />
      )}
    </label>
  );
}
