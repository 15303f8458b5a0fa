/** Starts a task: a goal for the team, or a task or an agent with a form for its input. */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { TeamInfo } from '../../api';
import type { AgentForm } from '../../start-api';
import { parseContext } from '../chat/parse-context';
import { type PageError, call, change } from '../data/call';
import { agentFormId, go, taskPath } from '../data/route';
import { type SchemaField, inputOf, jsonOrText, makeSingleField, schemaFields } from '../data/schema-fields';
import { usePolled } from '../data/use-polled';
import { Action } from '../parts/action';
import { Failure } from '../parts/failure';
import { FileInput } from '../parts/file-input';
import { ScopeFields, type TypedScope } from '../parts/scope-fields';
import { BudgetFields } from '../parts/budget-fields';
import type { Budget } from '../../../../core/budget/budget';
import { omitUndefined } from '../../../../core/values/omit-undefined';

export function StartView(props: { readonly chosen: string | undefined }): JSX.Element {
  const { value: team, error } = usePolled(() => call('team'), 'team');
  return (
    <main class="start" data-form>
      <header class="head">
        <h1>New task</h1>
      </header>
      {error !== undefined && <Failure failure={error} />}
      {team !== undefined && <Choice team={team} initial={props.chosen} />}
    </main>
  );
}

function Choice({
  team,
  initial,
}: {
  readonly team: TeamInfo;
  readonly initial: string | undefined;
}): JSX.Element {
  const tasks = team.forms.map((form) => ({ id: form.name, kind: 'task' as const, form }));
  const agents = team.agentForms.map((form) => ({
    id: agentFormId(form.name),
    kind: 'agent' as const,
    form,
  }));
  const all = [...tasks, ...agents];
  // Most teams have their own tasks, and only some can plan for a goal.
  const [id, setId] = useState(initial ?? (team.plans ? tasks : all)[0]?.id ?? '');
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
          <select value={id} onChange={({ currentTarget }) => setId(currentTarget.value)}>
            {team.plans && <option value="">a question or goal for the team</option>}
            {tasks.map(renderOption)}
            {agents.length > 0 && <optgroup label="Run an agent alone">{agents.map(renderOption)}</optgroup>}
          </select>
        </label>
      )}
      {id === '' && (team.plans ? <GoalForm /> : <NoTasks />)}
      {id !== '' && chosen === undefined && (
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

function GoalForm(): JSX.Element {
  const [goal, setGoal] = useState('');
  const [docs, setDocs] = useState('');
  const [budget, setBudget] = useState<Budget>();
  const start = async (key: string): Promise<void> => {
    const { id } = await change('start', key, {
      goal,
      ...(docs === '' ? {} : { docs }),
      ...omitUndefined({ budget }),
    });
    go(taskPath(id));
  };
  return (
    <>
      <label>
        Goal
        <textarea rows={4} value={goal} onInput={({ currentTarget }) => setGoal(currentTarget.value)} />
      </label>
      <label>
        Folder of documents <span class="faint">optional</span>
        <span class="hint">A path on the machine of the workers</span>
        <input value={docs} onInput={({ currentTarget }) => setDocs(currentTarget.value)} />
      </label>
      <BudgetFields budget={budget} onChange={setBudget} />
      <div class="actions">
        <Action kind="primary" disabled={goal.trim() === ''} run={start}>
          Start
        </Action>
      </div>
    </>
  );
}

interface InputFormProps {
  readonly kind: 'task' | 'agent';
  /** A task has none of the optional fields. */
  readonly form: AgentForm;
}

function InputForm({ kind, form }: InputFormProps): JSX.Element {
  const single = makeSingleField(form.input);
  const fields = single === undefined ? schemaFields(form.input) : [single];
  const [scope, setScope] = useState<TypedScope>({ context: '', tenant: '' });
  const { context, problem: contextProblem } = parseContext(scope.context);
  const [texts, setTexts] = useState<Readonly<Record<string, string>>>({});
  const [json, setJson] = useState('');
  const [pending, setPending] = useState<Readonly<Record<string, boolean>>>({});
  const [problems, setProblems] = useState<PageError['fields']>([]);
  const [budget, setBudget] = useState<Budget>();
  const start = async (key: string): Promise<void> => {
    const values = fields && inputOf(fields, texts);
    const input = single === undefined ? (values ?? jsonOrText(json)) : values?.[single.name];
    const target = kind === 'task' ? { task: form.name } : { agent: form.name };
    const options = omitUndefined({ budget, context, tenant: scope.tenant.trim() || undefined });
    try {
      const { id } = await change('start', key, { ...target, input, ...options });
      go(taskPath(id));
    } catch (error) {
      setProblems((error as PageError).fields);
      throw error;
    }
  };
  const missing = fields?.some(({ required, name, initial }) => required && (texts[name] ?? initial) === '');
  return (
    <>
      {fields === undefined ? (
        <label>
          Input, as text or JSON
          <textarea
            class="code"
            rows={8}
            value={json}
            onInput={({ currentTarget }) => setJson(currentTarget.value)}
          />
        </label>
      ) : (
        fields.map((field) => (
          <Field
            key={field.name}
            field={field}
            text={texts[field.name] ?? field.initial}
            problem={problems.find((one) => one.field.split('.')[0] === field.name)?.message}
            onChange={(text) => setTexts((all) => ({ ...all, [field.name]: text }))}
            onPending={(isPending) => setPending((all) => ({ ...all, [field.name]: isPending }))}
          />
        ))
      )}
      <ScopeFields scope={scope} userField={form.userField} problem={contextProblem} onChange={setScope} />
      <BudgetFields budget={budget} onChange={setBudget} />
      <p>
        <strong>Effects are real.</strong> Tools and delegates run, and model calls count against the team's
        budget.
      </p>
      {form.approvalReason !== undefined && (
        <p>The task asks for an approval first, because {form.approvalReason}.</p>
      )}
      <div class="actions">
        <Action
          kind="primary"
          disabled={missing === true || contextProblem !== undefined || Object.values(pending).includes(true)}
          run={start}
        >
          Start
        </Action>
      </div>
    </>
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
  return (
    <label>
      {name}
      {!required && <span class="faint"> optional</span>}
      {description !== undefined && <span class="hint">{description}</span>}
      {problem !== undefined && <span class="problem">{problem}</span>}
      {field.needsFolder ? (
        <span class="hint">
          The workbench cannot upload a folder. Start this task with <code>cadre run</code>, or with{' '}
          <code>localFolder</code> and the client.
        </span>
      ) : field.file !== undefined ? (
        <FileInput field={field.file} onChange={onChange} onPending={onPending} />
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
          placeholder={field.initial}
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
