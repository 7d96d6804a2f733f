// The check with a copy of the daemon that was started by hand: the same command, unknown to the plugin host.

import { spawnSync } from "node:child_process";
import { recordEvidence } from "../../../../sdk/testing/conformance/evidence.ts";
import { NotChecked } from "../../../../sdk/testing/conformance/finding.ts";
import { poll } from "../../../os/poll.ts";
import { procText } from "../../../os/processes/proc.ts";
import { type Bench, type Checks, SHORT_TIMEOUT_MS, violation } from "../bench.ts";
import type { Launch } from "../hosted-agent.ts";
import { acceptsClients, formatParts, POLL_MS } from "../service.ts";

const RULE = "sees-a-foreign-copy";
const WHEN = "when the service was started by hand";

function ownerOf(pid: number): { readonly uid?: number; readonly gid?: number } {
  const [, uid, gid] = /^Uid:\s+(\d+).*\nGid:\s+(\d+)/m.exec(procText(`${pid}/status`) ?? "") ?? [];
  return uid === undefined ? {} : { uid: Number(uid), gid: Number(gid) };
}

/** Stops the daemon, and runs its command again. As an orphan, the copy counts as a part of the service. */
async function replaceByCopy(bench: Bench, pid: number, [program, args, options]: Launch): Promise<void> {
  const owner = options?.user === undefined ? {} : ownerOf(pid);
  await bench.ensureStopped();

  // A node marks its processes by their limit on file locks. The copy gets another limit, so that it lacks the mark.
  spawnSync("prlimit", ["--locks=1024", "setsid", "--fork", program, ...(args ?? [])], {
    ...owner,
    cwd: options?.directory ?? "/",
    env: { ...process.env, ...options?.env },
    stdio: "ignore",
  });
}

/**
 * Expects that a probe sees the copy, and that a stop either ends it or fails. `isServer`: the daemon accepts
 * connections, so wait until the copy does too, or has exited.
 */
async function expectNoticed({ resource, service }: Bench, isServer: boolean): Promise<void> {
  const isSettled = () => !isServer || service.parts().length === 0 || service.parts().some(acceptsClients);
  await poll(isSettled, { intervalMs: POLL_MS, timeoutMs: resource.timeoutMs("start") });
  const copy = await service.lasting();
  if (copy.length === 0 || !isSettled()) throw new NotChecked("the daemon's command does not work by hand");

  const { state, text } = await resource.probe();
  // A daemon without clients may only mark where the agent is active, like `sleep infinity`. Nobody else would start
  // it.
  if (state === "stopped" && !isServer) throw new NotChecked(`${WHEN}, ${text}, but it accepts no connections`);
  if (state === "stopped" || state === "refused") throw violation(RULE, WHEN, `${text} beside ${formatParts(copy)}`);
  recordEvidence();

  // A stop may refuse to kill it.
  if ((await resource.operate("stop", SHORT_TIMEOUT_MS)) !== undefined) return;
  const left = await service.lasting();
  if (left.length > 0) throw violation(RULE, WHEN, `\`stop\` succeeded and left ${formatParts(left)}`);
}

export const COPY_CHECKS: Checks = {
  [RULE]: async (bench) => {
    await bench.parts();
    // An agent without a health check returns before its daemon listens.
    const isServer = (await bench.service.lasting()).some(acceptsClients);
    const daemon = bench.service.daemon();
    if (daemon === undefined) throw new NotChecked("the service has no daemon");

    await replaceByCopy(bench, daemon.pid, daemon.launch);
    try {
      await expectNoticed(bench, isServer);
    } finally {
      await bench.reset();
    }
  },
};
