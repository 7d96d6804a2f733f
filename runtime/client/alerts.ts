// Lists, creates, deletes and tests alerts.

import { isDeepStrictEqual } from "node:util";
import { childNamed, childrenNamed, type Element } from "../kernel/cib/element.ts";
import { given } from "../kernel/objects.ts";
import { FEATURES } from "../kernel/release.ts";
import {
  addAlert,
  alertOption,
  alertsOf,
  findAlert,
  hasAlertFlag,
  type NewAlert,
  removeAlert,
} from "../model/edits/alert.ts";
import { type AlertKind, FAILURES_ONLY, HEARTBEAT, OUTAGE_ENDS, PROBLEMS } from "../model/edits/alert-kinds.ts";
import { type EditPlan, plan } from "../model/edits/plan.ts";
import { KINDS } from "../model/plugin-kinds.ts";
import { parseIntervalMs } from "../model/values/duration.ts";
import { type Pairs, toPairs } from "./arguments.ts";
import type { Binder } from "./binding/binder.ts";
import { checkAgents } from "./change/agent-check.ts";
import { Change } from "./change/change.ts";
import type { Connection } from "./connection.ts";
import { ignoring } from "./errors.ts";
import { type IfMissing, requireSame } from "./existing/compare.ts";
import { pairMatches } from "./existing/elements.ts";
import { membersBelow, refuseOlderNodes } from "./older-nodes.ts";
import { findPlugin } from "./plugins/catalogue.ts";
import { queryCib, type Session } from "./session.ts";

/** The limit for a whole test. Each recipient has 30 seconds, unless the configuration says otherwise. */
const TEST_TIMEOUT_MS = 120_000;

export interface AlertOptions extends IfMissing {
  readonly id: string;
  /** The name of a plugin, or the path of a program. */
  readonly agent: string;
  readonly recipients?: readonly string[];
  readonly parameters?: Pairs;
  /** The kinds of events to send. Default: all kinds except changes of attributes. */
  readonly kinds?: readonly AlertKind[];
  readonly failuresOnly?: boolean;
  /** With `failuresOnly`: also sends the end of an outage, a degradation, a stray copy or a problem. */
  readonly outageEnds?: boolean;
  /** Sends the begin and the end of each problem, instead of events. */
  readonly problems?: boolean;
  /** Also sends a heartbeat at this interval, such as "1min". */
  readonly heartbeat?: string;
  /** Accepts a missing plugin, and unknown or missing parameters. */
  readonly force?: boolean;
}

export async function listAlerts(connection: Connection) {
  const alerts = alertsOf((await queryCib(connection)).cib);
  return await Promise.all(
    alerts.map(async (alert) => ({
      ...describeAlert(alert),
      ...((await getsProblems(connection, alert)) ? { problems: true } : {}),
      ...given({ heartbeat: alertOption(alert, HEARTBEAT) }),
    })),
  );
}

/** A plugin that takes no events needs no flag. */
async function getsProblems(connection: Connection, alert: Element): Promise<boolean> {
  if (hasAlertFlag(alert, PROBLEMS)) return true;
  const name = KINDS.alert.usedBy(alert);
  if (name === undefined) return false;
  const sink = await findPlugin(connection, name, "alert").catch(ignoring("not-found", "plugin-approval"));
  return sink?.verbs.includes("notify") === true && !sink.verbs.includes("deliver");
}

function describeAlert(alert: Element) {
  const { id = "", path = "" } = alert.attributes;
  const about = (childNamed(alert, "select")?.children ?? []).map(({ name }) => name.replace("select_", ""));
  const to = childrenNamed(alert, "recipient").map(({ attributes }) => attributes["value"] ?? "");
  return { id, path, about, to, ...(hasAlertFlag(alert, FAILURES_ONLY) ? { failuresOnly: true } : {}) };
}

export function createAlert(session: Session, options: AlertOptions): Change {
  const { id, agent, recipients = [], kinds = [], failuresOnly = false, outageEnds = false, force = false } = options;
  const path = /[/:]/.test(agent) ? agent : `systole:${agent}`;
  const { problems = false, heartbeat } = options;
  const params = toPairs(options.parameters);
  const alert = { id, path, recipients, params, kinds, failuresOnly, outageEnds, problems, heartbeat };
  const checkAgent = checkAgents(session, force, ({ text }) => text);
  return new Change(session, {
    edit: (cib) => (options.ifMissing && existingAlert(cib, alert)) || addAlert(cib, alert),
    async check(now, next) {
      // An older node would accept these options, and send all events instead.
      const older = problems || heartbeat !== undefined ? await membersBelow(session, FEATURES.problemList) : [];
      refuseOlderNodes(older, "send problems or heartbeats", "Upgrade all nodes first.");
      return await checkAgent(now, next);
    },
    force,
  });
}

/**
 * For `ifMissing`: an empty plan if the alert exists as requested, undefined if it is missing. Throws if it differs.
 */
function existingAlert(cib: Element, request: NewAlert): EditPlan | undefined {
  const alert = findAlert(cib, request.id);
  if ("refused" in alert) return undefined;

  // No command adds to an alert, so an omitted recipient or filter is a difference too.
  const { id, path, about, to } = describeAlert(alert);
  const matches = {
    agent: path === request.path,
    recipients: isDeepStrictEqual(new Set(to), new Set(request.recipients)),
    events:
      isDeepStrictEqual(new Set(about), new Set(request.kinds)) &&
      hasAlertFlag(alert, FAILURES_ONLY) === request.failuresOnly &&
      hasAlertFlag(alert, OUTAGE_ENDS) === request.outageEnds &&
      hasAlertFlag(alert, PROBLEMS) === request.problems,
    heartbeat: parseIntervalMs(alertOption(alert, HEARTBEAT)) === parseIntervalMs(request.heartbeat),
    ...pairMatches("parameter", request.params, [alert]),
  };
  return plan([], requireSame(`The alert "${id}"`, matches, `To replace it, run "systole alert remove ${id}" first.`));
}

export function deleteAlert(session: Session, id: string): Change {
  return new Change(session, { edit: (cib) => removeAlert(cib, id) });
}

/**
 * Sends a test message from the connected node. A recipient that did not accept it has a `problem`, and one whose
 * protocol has no acknowledgement is `unconfirmed`.
 */
export async function testAlert(connection: Connection, id: string) {
  const { sent } = await connection.call("alert-test", { id }, { timeoutMs: TEST_TIMEOUT_MS });
  return { node: connection.hello.node, sent };
}

export const alertOperations = ({ bind, checked, text }: Binder) => ({
  list: bind(listAlerts),
  create: bind(createAlert),
  delete: checked(deleteAlert, "delete(id)", text),
  test: bind(testAlert),
});
