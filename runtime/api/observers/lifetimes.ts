// Ends standby and maintenance when their lifetime is over. The coordinator does what an operator would: it checks
// (lifetime-end.ts), and then submits the edit of `systole online` or `systole maintenance off`. If the check objects,
// the objection is stored with the lifetime, and the mode stays on until an operator ends it.

import { randomUUID } from "node:crypto";
import { childNamed, type Element } from "../../kernel/cib/element.ts";
import { versionOf } from "../../kernel/cib/version.ts";
import type { CibEdit } from "../../kernel/messages.ts";
import { given } from "../../kernel/objects.ts";
import { describeSetting, type Lifetime, lifetimesIn, objectionEdit } from "../../model/records/lifetimes.ts";
import { patchRecordOf } from "../../model/records/patch-turn.ts";
import type { ObserverScope } from "../../node/observers.ts";
import { epochMs } from "../../os/clock.ts";
import type { LifetimeDeps } from "./lifetime-end.ts";

/** The delay between two attempts to end a mode, as while a transition runs. */
const RETRY_MS = 1_000;
/** The wall clock may be stepped, so no timer is set further ahead. */
const MAX_SLEEP_MS = 10_000;

export function observeLifetimes(scope: ObserverScope, deps: LifetimeDeps): void {
  const { host, config } = deps;
  let cancel: (() => void) | undefined;
  let isEnding = false;

  const pending = (): Lifetime[] => {
    const { standing, cib, stopping } = host;
    const isResponsible = standing?.established && standing.primary && standing.coordinator === config.self.id;
    return isResponsible && !stopping ? lifetimesIn(cib).filter((lifetime) => mayEnd(lifetime, cib)) : [];
  };

  const schedule = (minDelayMs: number): void => {
    if (isEnding) return;

    cancel?.();
    const nextMs = Math.min(...pending().map(({ endEpochMs }) => endEpochMs - epochMs()));
    if (Number.isFinite(nextMs))
      cancel = scope.timers.after(Math.min(Math.max(nextMs, minDelayMs), MAX_SLEEP_MS), endDue);
  };

  const endDue = async (): Promise<void> => {
    // A standby ends first, because its end changes the plan by which the end of a maintenance is judged.
    const due = pending().filter(({ endEpochMs }) => endEpochMs <= epochMs());
    const next = due.find(({ mode }) => mode === "standby") ?? due[0];

    isEnding = true;
    if (next !== undefined) await end(next, deps, scope.signal);
    isEnding = false;
    schedule(RETRY_MS);
  };

  scope.listen({ changed: () => schedule(0) });
  schedule(0);
}

/**
 * A mode with an objection waits for an operator. A node that `systole patch` is patching stays in standby until its
 * turn is over.
 */
function mayEnd({ mode, node, objection }: Lifetime, cib: Element): boolean {
  return objection === undefined && (mode !== "standby" || patchRecordOf(cib)?.turn?.node !== node);
}

async function end(lifetime: Lifetime, deps: LifetimeDeps, signal: AbortSignal): Promise<void> {
  const { host, config } = deps;
  const { cib, standing } = host;
  const { checkEnd } = await import("./lifetime-end.ts");

  const verdict = await checkEnd(lifetime, cib, deps, signal);
  // The check takes time. Its verdict holds only if the view and the configuration are still the same.
  const isCurrent =
    host.standing?.view.id.number === standing?.view.id.number &&
    childNamed(host.cib, "configuration") === childNamed(cib, "configuration");
  if (verdict === undefined || !isCurrent || signal.aborted) return;

  const subject = describeSetting(lifetime);
  const submit = (edits: readonly CibEdit[], why: string) =>
    host.change({ id: randomUUID(), edits, base: versionOf(cib), who: `coordinator ${config.self.name}`, why });
  if ("objection" in verdict) {
    await submit([objectionEdit(lifetime, verdict.objection)], `${subject} outlasts its lifetime`);
    return;
  }

  const text = `${subject} has reached the end of its lifetime`;
  if ((await submit(verdict.edits, text)).outcome === "done") {
    const facts = { epochMs: epochMs(), text, ...given({ node: lifetime.node }) };
    host.emit({ ...facts, kind: "note", code: "lifetime-ended", severity: "info" });
  }
}
