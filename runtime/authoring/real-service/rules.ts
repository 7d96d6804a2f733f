// The rules of `systole conform --real`: those of the SDK's conformance tests, and those that only a real service
// shows.

import type { KitRule, Rule } from "../../../sdk/testing/conformance/finding.ts";
import { AGENT_RULES, CALL_RULES } from "../../../sdk/testing/conformance/rules.ts";

export const REAL_RULES = {
  "stays-stopped": {
    law: "A service that was stopped or killed must not come back by itself.",
    why: "The cluster starts it on another node, and two copies run. Disable the restarts of its supervisor.",
  },
  "recovers-from-a-crash": {
    law: "After the service was killed, `stop` and `start` must work.",
    why: "That is how the cluster recovers it. A crash leaves pid files, locks and sockets behind.",
  },
  "sees-http-errors": {
    law: "`monitor` must not report a healthy service when its HTTP requests get status 500.",
    why: "The cluster would never recover it. `fetch` does not reject for a status: check it.",
  },
} as const satisfies Readonly<Record<string, Rule>>;

const RULES = { ...CALL_RULES, ...AGENT_RULES, ...REAL_RULES };

export type RuleName = keyof typeof RULES;

export function ruleOf(name: string): KitRule {
  const rules: Readonly<Record<string, KitRule>> = RULES;
  const rule = rules[name];
  if (rule === undefined) throw new Error(`there is no rule ${name}`);
  return rule;
}
