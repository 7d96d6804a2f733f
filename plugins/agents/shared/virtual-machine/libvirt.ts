// Queries libvirt, and finds the domain's QEMU without it. Sources: virsh(1), and the behaviour of libvirt 9.0.

import { AgentError, inspectProcess, type LiveProcess } from "systole/sdk";
import type { Ctx } from "./manifest.ts";

const NOT_FOUND = /failed to get (domain|network)/;

export interface Domain {
  /** Such as `running`, `paused`, `in shutdown` or `crashed`. */
  readonly state: string;
  readonly reason: string;
}

/** Resolves with the output. virsh waits forever for a libvirtd that hangs. */
export async function virsh({ run }: Ctx, args: readonly string[], timeoutMs?: number): Promise<string> {
  const options = { allowFailure: true, ...(timeoutMs && { timeoutMs }) };
  const { code, stdout, stderr } = await run("virsh", ["--quiet", "--connect", "qemu:///system", ...args], options);
  if (code === 0) return stdout;
  throw new AgentError("generic", `virsh ${args[0]} failed: ${stderr.replace(/\s*^error: /gm, " ").trim()}`);
}

/** Like `virsh`, but undefined if libvirt does not know the object. */
export function query(ctx: Ctx, args: readonly string[], timeoutMs?: number): Promise<string | undefined> {
  return virsh(ctx, args, timeoutMs).catch((error: Error) => {
    if (NOT_FOUND.test(error.message)) return undefined;
    throw error;
  });
}

/** Undefined if it is shut off, or unknown to libvirt. */
export async function activeDomain(ctx: Ctx, timeoutMs: number): Promise<Domain | undefined> {
  const output = await query(ctx, ["domstate", "--reason", ctx.params.name], timeoutMs);
  if (output === undefined) return undefined;

  const [, state, reason = ""] = /^(.+?) \((.*)\)$/m.exec(output) ?? [];
  if (state === undefined) throw new AgentError("generic", `virsh domstate has printed ${JSON.stringify(output)}.`);
  return state === "shut off" ? undefined : { state, reason };
}

/** QEMU keeps running while libvirtd is down, and its pid file stays when it dies meanwhile. */
export async function findQemu(ctx: Ctx): Promise<LiveProcess | undefined> {
  const { name } = ctx.params;
  const found = await inspectProcess(ctx, Number(await ctx.fs.readText(`/run/libvirt/qemu/${name}.pid`)));
  if (found === undefined) return undefined;

  // A QEMU that hangs on a disk may show no command line, and can still write.
  const isGuest = found.command?.some((word) => word.split(",")[0] === `guest=${name}`) ?? true;
  return isGuest ? found : undefined;
}
