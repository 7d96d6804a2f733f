// The patches that inject bugs into the services. ../injected-bugs.ts describes each bug.

import { insert, replace } from "./patch.ts";

export const SERVICES_PATCHES = {
  "aborted-call-not-awaited": [
    replace("services/executor/executor.ts", "|| «state.otherCall !== undefined») return;", "false"),
  ],
  "failed-action-confirmed": [
    replace("services/controller/transition/engine.ts", "if («failed») { run.fail(", "false"),
  ],
  "fence-done-on-request": [
    insert("services/fencer/fencer.ts", "fence.switching = new Switching(order,", "order.skipsReading = true;"),
    insert(
      "services/fencer/switching.ts",
      "this.#isRefused = outcome.outcome",
      'if (outcome.outcome === "done" && this.order.skipsReading) { this.result = { ok: true, timing: offTiming(device, undefined) }; return; }',
    ),
  ],
  "recovery-before-fence": [
    replace(
      "services/controller/transition/planned-fences.ts",
      "this.#waiting.set(target, [...(this.#waiting.get(target) ?? []), waiting])",
      "run.confirm(action.id)",
    ),
  ],
  "late-answer-believed": [
    replace("services/components.ts", "firstCallId(incarnation)", "0"),
    replace("services/remote-calls.ts", "current === incarnation", "true"),
    replace("services/remote-calls.ts", "member?.incarnation !== incarnation", "false"),
  ],
  "survivor-unnoticed": [replace("services/fencer/fencer.ts", "if («isAlive») this.#effects.push(", "false")],
  "watchdog-not-awaited": [replace("services/watchdog/wait-time.ts", "totalMs * DRIFT", "0")],
  "leave-with-resources": [
    replace(
      "services/shutdown.ts",
      "quorumState !== undefined && isReleased && isIdle && !watchdogs.wouldStrand",
      "isRequested || $&",
    ),
  ],
  "stale-coordinator-goes-on": [
    replace("services/controller/controller.ts", "established) «this.#stepDown()»", "undefined"),
    replace("services/service-messages.ts", "from === this.#router.kernel.standing?.coordinator", "true"),
  ],
  "status-not-rebuilt": [
    replace("kernel/cib/offering.ts", "«mergedStatus»(", "(status) => status"),
    replace("services/executor/executor.ts", "withoutResult(this.#resources.values())", "[]"),
  ],
  "action-without-quorum": [
    replace(
      "services/controller/planning/planning.ts",
      "withKeptServicesProbed(context)",
      "context.primary ? $& : faulty.withoutStandstill($&)",
    ),
    replace("services/controller/transition/engine.ts", "!«context.runsServices» || this.#probes", "true"),
    replace("services/executor/executor.ts", "«this.#allowed !== true» && activates(", "false"),
  ],
  "missing-incarnation-check": [
    replace("kernel/cib/selection.ts", "fresh = «sharesLastView(coordinator, states, state)»", "true"),
    replace(
      "services/controller/members.ts",
      "edits } = «update»",
      '{ ...update, edits: update.edits.filter(({ edit }) => edit !== "delete") }',
    ),
    replace(
      "services/executor/own-state.ts",
      "recorded.attributes[INCARNATION] !== own.attributes[INCARNATION]",
      "false",
    ),
    replace(
      "services/executor/own-state.ts",
      "«[]» : [withoutEnded(",
      "recorded.attributes[INCARNATION] === own.attributes[INCARNATION] ? [] : [resource]",
    ),
  ],
  "watchdog-ignores-backend-quorum": [
    insert(
      "services/watchdog/own.ts",
      "const other = otherPartitionOf(",
      "return otherPartitionOf(effectiveQuorum(quorum(this.#cib), undefined), self, undefined);",
    ),
  ],
  "node-list-forgotten": [
    replace("services/roster/admission.ts", "(«roster === undefined») return nodes", "true"),
    replace("services/roster/admission.ts", "(«roster === undefined») return missingNodes", "true"),
    replace(
      "services/roster/coordinator.ts",
      "[rosterEdit(«next»)], why }",
      "{ ...next, outdated: next.outdated.filter(({ node }) => situation.facts.members.includes(node)) }",
    ),
  ],
  "unseen-node-taken-as-down": [
    replace("services/guard.ts", 'recordedFootprint(previous, id).runs === "nothing"', "true"),
    insert(
      "services/roster/coordinator.ts",
      'addNode(roster, command, facts); if ("refused" in next) return next;«»',
      "const decision = faulty.downIfUnseen(facts.cib, present); if (decision) return decision;",
    ),
  ],
  "attribute-ack-before-commit": [replace("services/attributes/attributes.ts", "waits = «dampeningMs === 0»", "false")],
  "tickets-not-merged": [replace("services/tickets/tickets.ts", "nodeStates.flatMap(recordsIn)", "[]")],
  "stop-uses-configuration": [replace("services/start-records/stops.ts", "const basis = «job.record» ??", "undefined")],
  "stop-needs-secret": [replace("services/start-records/stops.ts", "«mayRun» ? act(", "false")],
  "refused-probe-means-stopped": [
    replace("services/start-records/monitors.ts", "(«job.mayRun») return call.isPartOfStart", "false"),
    replace("services/start-records/monitors.ts", "assumed = «call.isPartOfStart»", "isProbe"),
  ],
  "records-not-reported": [replace("services/components.ts", "config.recorded", "[]")],
  "orphan-not-awaited": [insert("services/scheduler/order/orphans.ts", "orderTakeovers(context,", "return;")],
  "old-epoch-obeyed": [
    replace("services/remote/daemon.ts", "epoch > before.epoch", "epoch !== before.epoch"),
    replace("services/remote/daemon.ts", "(«isTakeover») this.#reject(", "false"),
  ],
  "repeated-call-runs-again": [replace("services/remote/daemon-calls.ts", "if («isKnown»)", "false")],
  "kept-services-not-probed": [
    insert(
      "services/controller/maintenance/kept-services.ts",
      "recordKeptServices(context: ControllerContext): void {«»",
      "return;",
    ),
  ],
};
