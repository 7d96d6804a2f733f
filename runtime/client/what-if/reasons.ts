// Selects from the scheduler's explanation why a service does not come back.

import { type InstanceExplanation, mergedReasons, type Reason } from "../../services/scheduler/mod.ts";
import type { Finding } from "./types.ts";
import { someNames } from "./wording.ts";

const MAX_REASONS = 6;
const ABSENCE: ReadonlySet<string> = new Set(["node-offline", "node-unclean"]);

/** `instances`: those of one service. The loss itself is no news, so it is left out. */
export function outageReasons(instances: readonly InstanceExplanation[], lost: string): Finding[] {
  const relevant = (reasons: readonly Reason[]): Reason[] =>
    mergedReasons(reasons.filter(({ code, node }) => node !== lost || !ABSENCE.has(code)));
  const sentence = ({ text, because = [] }: Reason): string => {
    const causes = relevant(because).map(sentence);
    return causes.length === 0 ? text : `${text}: ${someNames(causes)}`;
  };
  const placed = instances.filter(({ node }) => node !== undefined);
  const all = (placed.length > 0 ? placed : instances).flatMap(obstacles);
  const findings = new Map(relevant(all).map((reason) => [sentence(reason), reason.code]));
  const list = [...findings].map(([text, code]) => ({ code, text }));
  if (list.length === 0) return [{ code: "no-node", text: "no other node may run it" }];
  if (list.length <= MAX_REASONS) return list;
  return [...list.slice(0, MAX_REASONS - 1), { code: "more", text: `${list.length - MAX_REASONS + 1} more reasons` }];
}

function obstacles({ role, because, actions }: InstanceExplanation): readonly Reason[] {
  const blocked = actions.filter(({ state }) => state === "blocked");
  const awaited = blocked.find(({ operation }) => operation === "start" || operation === "promote") ?? blocked[0];
  if (awaited !== undefined) return awaited.because;
  const ofPromotion = because.filter(({ code }) => code.includes("promot") && code !== "promotion-score");
  return role === "Unpromoted" && ofPromotion.length > 0 ? ofPromotion : because;
}
