import type { JSX } from 'preact';
import { duration } from '../../../../format/units';
import { formatCost } from '../../../../format/usage';
import type { EvaluationSummary } from '../../api';
import { taskPath } from '../data/route';
import { Link } from '../parts/link';
import { Badge } from '../parts/tone';
import { Fact } from './fact';

interface ScoresProps {
  readonly evaluation: EvaluationSummary;
  /** Number of rows that count as failed now. */
  readonly failed: number;
}

/** The summary of an evaluation. */
export function Scores({ evaluation, failed }: ScoresProps): JSX.Element {
  const { score, interval, min, passed, scorer, unscored, latency, judge } = evaluation;
  return (
    <section class="card scores" aria-label="Evaluation">
      <Badge tone={passed ? 'done' : 'bad'} text={passed ? 'passed' : 'not passed'} />
      <dl class="facts">
        <Fact name="Score" value={figure(score)} />
        <Fact name="95% interval" value={interval.map(figure).join(' to ')} />
        {min !== undefined && <Fact name="Minimum" value={String(min)} />}
        <Fact name="Scorer" value={scorer} />
        {unscored > 0 && <Fact name="Scorer failed" value={unscored.toLocaleString('en')} />}
        {latency && (
          <Fact
            name="Latency, median / p95"
            value={`${duration(latency.median)} / ${duration(latency.p95)}`}
          />
        )}
        {judge && <Fact name="Cost of the judge" value={formatCost(judge.usage)} />}
      </dl>
      {judge && <Link to={taskPath(judge.batch)}>Open the judge's batch</Link>}
      {failed !== evaluation.failed && (
        <p class="warning">
          These scores are from before a retry. To score the new results, run <code>cadre eval</code> again
          with <code>--id {evaluation.id}</code>.
        </p>
      )}
    </section>
  );
}

/** Rounds down, so that a score below the minimum never looks like the minimum. */
function figure(score: number): string {
  return (Math.floor(score * 1000 + 1e-7) / 1000).toFixed(3);
}
