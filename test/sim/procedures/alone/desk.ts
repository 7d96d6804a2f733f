// The pager of an unattended site, and the problems that its nodes report to it.
//
// Violations: a page is opened twice, or, once all is quiet, the open pages are not the problems of the check.

import { problemsOf } from "../../../../runtime/advice/checks/status.ts";
import { CLUSTER_KEY } from "../../../../runtime/services/alerts/problems/findings.ts";
import type { NodeMachine } from "../../../../runtime/services/node.ts";
import type { ProblemNotice } from "../../../../sdk/mod.ts";
import { findingsFrom, statusFrom, type Viewpoint } from "../../../findings.ts";
import type { Computer } from "../../computer.ts";
import type { Checker, Observation } from "../../observations.ts";
import type { AloneSite } from "./site.ts";

/** No simulated node has problems of its own, or a readiness assessment. */
export function viewpointOf(site: AloneSite, { name, clock }: Computer, machine: NodeMachine): Viewpoint {
  return { machine, name, epochMs: clock.epochMs(site.nowMs), nodes: site.names };
}

export class Desk implements Checker {
  readonly name = "page-repeated";
  readonly sees = ["alert-call"] as const;
  readonly #site: AloneSite;
  /** By key. */
  readonly #open = new Map<string, ProblemNotice>();
  /** A recipient can tell a repeated delivery by its id. */
  readonly #deliveries = new Set<string>();

  constructor(site: AloneSite) {
    this.#site = site;
  }

  see(seen: Observation): string | undefined {
    const notice = seen.seen === "alert-call" ? seen.call.notice : undefined;
    if (notice?.kind !== "problem" || this.#deliveries.has(notice.deliveryId)) return undefined;

    const { key, state, severity, sender, text } = notice;
    const before = this.#open.get(key);
    this.#deliveries.add(notice.deliveryId);
    this.#site.note(sender, `page ${key} ${state}, ${severity}: ${text}`);
    if (state === "resolved") this.#open.delete(key);
    else this.#open.set(key, notice);

    // Partitions without quorum know nothing of each other.
    const isRepeated = before?.severity === severity && !(key === CLUSTER_KEY && before.sender !== sender);
    return state === "open" && isRepeated ? `${key} is opened again by ${sender}` : undefined;
  }

  /** How the open pages differ from the problems of the check on the coordinator. Undefined if they agree. */
  difference(): string | undefined {
    const site = this.#site;
    const node = site.members.find(({ id, life }) => life?.standing?.coordinator === id);
    const machine = node && site.machineOf(node);
    if (node === undefined || machine === undefined) return "no node coordinates";

    const problems = problemsOf(statusFrom(viewpointOf(site, node, machine)));
    const keys = findingsFrom(viewpointOf(site, node, machine)).found.map(({ key }) => key);
    if (keys.length === 0 && problems.length > 0) return `${problems[0]?.code} has no key`;
    // Without quorum, nothing else is looked at.
    if (!machine.standing?.primary) return this.#open.has(CLUSTER_KEY) ? undefined : "the lost quorum has no page";

    const pages = machine.problemEntries.filter(({ kind, key }) => kind === "page" && this.#open.has(key));
    const covered = [...this.#open.keys(), ...pages.flatMap(({ effects = {} }) => Object.keys(effects))];
    const [lacking, stale] = [keys.find((key) => !covered.includes(key)), covered.find((key) => !keys.includes(key))];
    return lacking ? `${lacking} has no page` : stale && `${stale} is over, but has no all-clear`;
  }
}
