// Changes the quorum mode, and waits until it is in effect. The roster service decides and completes the change, even
// if this node or the caller goes away. See "A change of the mode" in docs/internals/roster.md.

import { given } from "../kernel/objects.ts";
import { modeOf } from "../kernel/quorum/effective.ts";
import { parseLineage } from "../kernel/quorum/lineage.ts";
import { isModeChanging, type QuorumMode, quorumRequestOf, rulesOf } from "../model/records/quorum.ts";
import { poll } from "../os/poll.ts";
import type { PluginHost } from "../plugin-host/contracts.ts";
import type { ApiParams, ApiResult } from "../protocol/control/schema.ts";
import type { SettingsStep } from "../protocol/peer/settings.ts";
import { lacksArbiterVote, modeObstacle, wantedRules } from "../services/roster/mode-changes.ts";
import { quorumUnder } from "../services/validation.ts";
import {
  clusterNodes,
  commit,
  type MembersDeps,
  memberIds,
  refused,
  runOnMembers,
  STAGE_TIMEOUT_MS,
  waitUntil,
} from "./members.ts";

interface ModeDeps extends MembersDeps {
  readonly plugins: Pick<PluginHost, "readArbiter">;
}

/** Each poll is a request to the arbiter. */
const ARBITER_POLL_MS = 200;

/**
 * Checks the change on every member, and stops there if the request is only a `plan`. Resolves with the absent nodes.
 */
export async function changeMode(deps: ModeDeps, request: ApiParams<"quorum-mode">): Promise<ApiResult<"quorum-mode">> {
  const { host, config } = deps;
  const { who, mode, force, plan } = request;
  const { standing, cib } = host;
  if (standing?.primary !== true)
    throw refused('This node cannot change the cluster now, so nothing was changed. "systole status" says why.');

  const facts = { cib, quorum: quorumUnder(cib, config.quorum), view: standing.view };
  const arbiter = mode === "arbiter" ? (request.arbiter ?? config.arbiter) : undefined;
  if (mode === "arbiter" && arbiter === undefined)
    throw refused("This node's file names no arbiter, so nothing was changed. Name one with --arbiter URL.");

  const rules = rulesOf(wantedRules(request, facts));
  const step: SettingsStep = { what: "quorum", step: "check", rules, ...given({ arbiter }) };
  const obstacle = modeObstacle(request, facts) ?? (await runOnMembers(deps, step));
  if (obstacle !== undefined) throw refused(`Nothing was changed: ${obstacle}`);
  if (plan) return { absent: absentNodes(deps) };

  // The arbiter's token must not enter the replicated log, so the nodes write it to their files before the commit.
  const unwritten = arbiter && (await runOnMembers(deps, { ...step, step: "write" }));
  if (unwritten !== undefined) throw refused(`${unwritten} Only some files name the arbiter now. Repeat the command.`);
  await commit(deps, who, { command: "mode", mode, ...given({ force }) });

  if (arbiter !== undefined) await awaitArbiter(deps, who, modeOf(facts.quorum));
  await awaitMode(deps, mode);
  return { absent: absentNodes(deps) };
}

/** Returns to the previous mode if the arbiter gets no vote, because a pair has no failover meanwhile. */
async function awaitArbiter(deps: ModeDeps, who: string, previous: ReturnType<typeof modeOf>): Promise<void> {
  if (await poll(() => isArbiterReady(deps), { intervalMs: ARBITER_POLL_MS, timeoutMs: STAGE_TIMEOUT_MS })) return;

  const failure = 'The arbiter has not got its vote. "systole events" says why.';
  if (previous === "arbiter" || previous === "changing" || deps.host.standing?.primary !== true) throw refused(failure);

  await commit(deps, who, { command: "mode", mode: previous }).catch(() => {
    throw refused(`${failure} The cluster could not return to the mode ${previous}: see "systole status".`);
  });
  await awaitMode(deps, previous);
  throw refused(`${failure} The mode is ${previous} again.`);
}

/**
 * Whether the configured arbiter has the vote. The CIB names the register that has it (`quorum.arbiter`), and each
 * register holds its own id. The two are compared, because after a change of the arbiter the vote may still be with the
 * register of the previous server.
 */
async function isArbiterReady({ host, config, plugins }: ModeDeps): Promise<boolean> {
  const quorum = quorumUnder(host.cib, config.quorum);
  if (quorum.mode !== "arbiter" || lacksArbiterVote(quorum) || config.arbiter === undefined) return false;
  if (quorum.arbiter === undefined) return true;

  const read = await plugins.readArbiter(config.arbiter);
  return read.outcome === "read" && parseLineage(read.text)?.register === quorum.arbiter;
}

async function awaitMode(deps: ModeDeps, mode: QuorumMode): Promise<void> {
  const { host, config } = deps;
  const isInEffect = () =>
    host.standing?.primary === true &&
    !isModeChanging(host.cib) &&
    modeOf(quorumUnder(host.cib, config.quorum)) === mode;
  const isWritten = () => !memberIds(deps).some((id) => quorumRequestOf(host.cib)?.outdated.includes(id));
  if (await waitUntil(() => isInEffect() && isWritten())) return;

  const state = isInEffect() ? "in effect, but not in all files" : "requested, but not in effect";
  throw refused(`The mode ${mode} is ${state}. The cluster keeps trying. "systole status" says what it waits for.`);
}

function absentNodes(deps: ModeDeps): string[] {
  return clusterNodes(deps).flatMap(({ id, name }) => (memberIds(deps).includes(id) ? [] : name));
}
