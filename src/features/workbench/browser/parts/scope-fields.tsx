import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { CONTEXT_EXAMPLE } from '../chat/parse-context';

export interface TypedScope {
  readonly context: string;
  readonly tenant: string;
}

interface ScopeFieldsProps {
  readonly scope: TypedScope;
  /** A field that the context must have. */
  readonly userField: string | undefined;
  readonly problem: string | undefined;
  readonly onChange: (scope: TypedScope) => void;
}

/** The context and the tenant of a new task. */
export function ScopeFields({ scope, userField, problem, onChange }: ScopeFieldsProps): JSX.Element {
  const example = userField?.split('.').reduceRight((inner, key) => `{ "${key}": ${inner} }`, '"ada"');
  // A context or a tenant from a draft must be visible.
  const [startsOpen] = useState(userField !== undefined || scope.context !== '' || scope.tenant !== '');
  return (
    <details open={startsOpen}>
      <summary>Context and tenant</summary>
      <label>
        Context
        <span class="hint">
          JSON in place of the context from your app.
          {userField !== undefined && ` This agent has a memory per user, so it needs ${userField}.`}
        </span>
        <textarea
          class="code"
          rows={3}
          spellcheck={false}
          aria-invalid={problem !== undefined}
          placeholder={example ?? CONTEXT_EXAMPLE}
          value={scope.context}
          onInput={({ currentTarget }) => onChange({ ...scope, context: currentTarget.value })}
        />
        {problem !== undefined && <span class="problem">{problem}</span>}
      </label>
      <label>
        Tenant <span class="faint">optional</span>
        <input
          autocapitalize="off"
          spellcheck={false}
          value={scope.tenant}
          onInput={({ currentTarget }) => onChange({ ...scope, tenant: currentTarget.value })}
        />
      </label>
    </details>
  );
}
