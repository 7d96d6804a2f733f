// Attaches the observers of a node: the parts that only report, and that an internal error disables instead of ending
// the node. The rest of the node queries them through the returned `Reporting`. Each query has a fallback, or fails,
// while its observer is disabled. See docs/internals/observers.md.

import { NOT_ASSESSED } from "../../advice/forecast/readiness.ts";
import { recordSince } from "../../advice/history/availability/totals.ts";
import { Recorder } from "../../advice/history/recorder/recorder.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { freeMiB, watchDiskSpace } from "../../node/diagnostics/disk-space.ts";
import { watchForeignManagers } from "../../node/diagnostics/foreign-cluster-manager.ts";
import { EventHistory } from "../../node/events/event-history.ts";
import type { EventLog } from "../../node/events/event-log.ts";
import type { ObserverScope, Observers } from "../../node/observers.ts";
import { PlanCauses } from "../../node/planner/causes.ts";
import { epochMs } from "../../os/clock.ts";
import { orThrow } from "../../os/errors.ts";
import type { Log } from "../../os/log.ts";
import type { ApiResult } from "../../protocol/control/schema.ts";
import type { EventQuery } from "../../protocol/peer/events.ts";
import type { OwnEvent } from "../../services/messages.ts";
import { observeLifetimes } from "./lifetimes.ts";
import { observePreflights, type PreflightObserverDeps } from "./preflights.ts";
import { observeProblems, type ProblemObserverDeps } from "./problems.ts";
import { ReadinessService, type ReadinessServiceDeps } from "./readiness.ts";

interface ReportingDeps extends PreflightObserverDeps, ProblemObserverDeps, ReadinessServiceDeps {
  readonly observers: Observers;
  readonly log: Log;
  /** The clients of the control API listen here. */
  readonly subscribers: EventLog;
}

export type Reporting = Awaited<ReturnType<typeof attachObservers>>;

/**
 * Call before the host starts. Of an attached observer, `run` returns undefined while it is disabled, and `ask`
 * rejects.
 */
export async function attachObservers(deps: ReportingDeps) {
  const { observers, config, log, subscribers, secrets } = deps;

  observers.attach("log", (scope) => scope.listen({ event: (event) => logEvent(log, event) }));
  observers.attach("subscribers", (scope) => scope.listen({ event: (event) => subscribers.add(event) }));
  observers.attach("outages", (scope) => observeOutages(scope, deps));
  const history = observers.attach("history", (scope) => observeHistory(scope, config.stateDirectory));
  const explanations = observers.attach("explanations", (scope) => observePlans(scope, deps));
  const preflights = observers.attach("preflights", (scope) => observePreflights(scope, deps));
  const readiness = observers.attach("readiness", (scope) => new ReadinessService(scope, deps));
  const assessment = () => readiness.run(({ current }) => current) ?? NOT_ASSESSED;
  observers.attach("problems", (scope) => observeProblems(scope, deps, assessment));
  observers.attach("lifetimes", (scope) => observeLifetimes(scope, deps));

  const recorder = new Recorder({
    ...deps,
    lastEventEpochMs: history.run((events) => events.inheritedEpochMs) ?? 0,
    async hasShutDown(sinceEpochMs, untilEpochMs) {
      const query = { code: "shutdown", node: config.self.name, sinceEpochMs, untilEpochMs, limit: 1 };
      const found = await history.ask((events) => events.find(query, (text) => text)).catch(() => []);
      return found.length > 0;
    },
  });
  const availability = observers.attach("availability", (scope) => recorder.open(scope));
  await availability.ask((opened) => opened).catch(() => undefined);

  return {
    availability: (sinceEpochMs: number) =>
      availability.ask(async (opened) => recordSince(await (await opened).read(), sinceEpochMs)),
    readiness: assessment,
    devicesRead: () => readiness.ask((service) => service.devicesRead()).catch(() => undefined),
    preflightAgeMs: () => preflights.run(({ ageMs }) => ageMs()) ?? 0,
    refreshPreflights: (asksScripts: boolean) =>
      preflights.ask(({ refresh }) => refresh(asksScripts)).catch(() => undefined),
    why: (resource: string, cib: Element) => explanations.ask(({ why }) => why(resource, cib)),
    recentPlans: () => explanations.run(({ causes }) => causes.latest) ?? [],
    findEvents: (query: EventQuery) =>
      history.ask((events) => events.find(query, (text) => secrets.redact(text))).catch(() => undefined),
  };
}

/** Call after the host has started. */
export function attachMachineChecks(deps: Pick<ReportingDeps, "observers" | "config" | "host" | "log">): void {
  const { observers, config, host, log } = deps;
  const report = (level: "warn" | "error", text: string) => log.write(level, text, { code: "other-cluster" });

  observers.attach("other-managers", ({ timers }) => watchForeignManagers(timers, () => host.cib, report));
  observers.attach("disk-space", ({ timers }) =>
    watchDiskSpace({ self: config.self.id, host, timers, freeMiB: () => freeMiB(config.stateDirectory) }),
  );
}

function logEvent(log: Log, event: OwnEvent): void {
  const { epochMs: _at, text, severity, resources: _all, node: about, ...fields } = event;
  log.write(severity === "warning" ? "warn" : severity, text, { ...fields, about });
}

function observeHistory(scope: ObserverScope, directory: string): EventHistory {
  const history = new EventHistory(directory);
  scope.onClose(() => history.close());
  scope.listen({ event: (event) => history.add(event) });
  return history;
}

function observeOutages(scope: ObserverScope, { host, jobs }: ReportingDeps): void {
  scope.listen({
    async outagesWanted({ cib, ...query }) {
      const outages = await jobs.run({ name: "outages", params: [query] }, cib, scope.signal);
      host.announce({ type: "outages", cib, outages });
    },
  });
}

function observePlans(scope: ObserverScope, { host, jobs }: ReportingDeps) {
  const causes = new PlanCauses({
    timers: scope.timers,
    explain: (plan) => jobs.run({ name: "causes", params: [plan.epochMs] }, plan.cib, scope.signal),
    emit: (event) => host.emit(event),
  });
  scope.listen({ planned: (plan) => causes.add(plan) });

  const why = async (resource: string, cib: Element) =>
    orThrow<ApiResult<"why">["placements"]>(
      await jobs.run({ name: "why", params: [epochMs(), resource] }, cib, scope.signal),
    );
  return { causes, why };
}
