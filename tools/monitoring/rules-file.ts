/**
 * Renders the alerts as a Prometheus rules file. The chart uses the same text for its PrometheusRule, after
 * replacing the cluster matcher and the runbook location.
 */
import { Document, Scalar, visit } from 'yaml';
import type { Alert, AlertGroup } from './alert.js';

/**
 * Directory of the runbooks in this repository. The chart can replace it with the URL of published runbooks.
 */
export const runbookDirectory = 'docs/runbooks';

/** An alerting rule. See https://prometheus.io/docs/prometheus/latest/configuration/alerting_rules */
export interface Rule {
  alert: string;
  expr: string;
  for?: string;
  labels: { severity: string };
  annotations: { summary: string; description: string; runbook_url: string };
}

export interface RulesFile {
  groups: { name: string; rules: Rule[] }[];
}

export function buildRulesFile(groups: readonly AlertGroup[]): RulesFile {
  return { groups: groups.map(({ name, alerts }) => ({ name, rules: alerts.map(ruleOf) })) };
}

function ruleOf({ name, severity, expr, holdsFor, summary, description }: Alert): Rule {
  return {
    alert: name,
    expr,
    ...(holdsFor === '0s' ? {} : { for: holdsFor }),
    labels: { severity },
    annotations: { summary, description, runbook_url: `${runbookDirectory}/${name}.md` },
  };
}

/** Serializes the rules as YAML. Expressions are written as block literals, so they need no escaping. */
export function formatRulesYaml(rules: RulesFile): string {
  const document = new Document(rules);
  visit(document, {
    Pair(_, { key, value }) {
      const isExpression = key instanceof Scalar && key.value === 'expr' && value instanceof Scalar;
      if (isExpression) value.type = Scalar.BLOCK_LITERAL;
    },
  });
  return document.toString({ lineWidth: 0 });
}
