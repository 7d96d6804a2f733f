// Queries libvirt, and finds the domain's QEMU without it. Sources: virsh(1), and the behaviour of libvirt 9.0.

import { AgentError, inspectProcess, type LiveProcess, type Run, systemCalls } from "systole/sdk";
import { storedProcess, storeProcess } from "../shared/stored-process.ts";
import type { Ctx } from "./manifest.ts";

const MAX_DEFINITION_BYTES = 1024 * 1024;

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

/** Runs a command that reads a domain's XML from the file that is its last argument. */
export async function virshWithXml(ctx: Ctx, args: readonly string[], xml: string, timeoutMs?: number): Promise<void> {
  const path = `/run/libvirt/systole-${ctx.params.name}.xml`;
  await ctx.fs.writeText(path, xml);
  try {
    await virsh(ctx, [...args, path], timeoutMs);
  } finally {
    await ctx.fs.remove(path);
  }
}

/**
 * Reads the definition file. It uses a system call, which, unlike `readText`, can be given up when the storage hangs.
 */
export async function readDefinition(ctx: Ctx): Promise<string> {
  const { definition } = ctx.params;
  const bytes = await systemCalls(ctx).readRange(definition, { position: 0, length: MAX_DEFINITION_BYTES });
  if (bytes === undefined) throw new AgentError("generic", `${definition} does not exist.`, { systemCode: "ENOENT" });
  return new TextDecoder().decode(bytes);
}

/** A context whose programs together get only this share of the remaining time. */
export function withShare(ctx: Ctx, share: number): Ctx {
  const reserveMs = ctx.remainingMs() * (1 - share);
  const remainingMs = () => Math.max(1, Math.floor(ctx.remainingMs() - reserveMs));
  const run: Run = (program, args, options) => ctx.run(program, args, { timeoutMs: remainingMs(), ...options });
  return { ...ctx, remainingMs, run };
}

/**
 * Finds the guest's process by its stored identity, or else by libvirt's pid file. QEMU keeps running while libvirtd is
 * down, and its pid file stays when it dies meanwhile. libvirt may also remove that file while a thread is left.
 */
export async function findQemu(ctx: Ctx): Promise<LiveProcess | undefined> {
  const { name } = ctx.params;
  const known = await storedProcess(ctx);
  if (known !== undefined && isGuest(known, name)) return known;

  const found = await inspectProcess(ctx, Number(await ctx.fs.readText(`/run/libvirt/qemu/${name}.pid`)));
  // A QEMU that hangs on a disk may show no command line, and can still write.
  if (found === undefined || !isGuest(found, name)) return undefined;

  await storeProcess(ctx, found);
  return found;
}

function isGuest({ command }: LiveProcess, name: string): boolean {
  return command?.some((word) => word.split(",")[0] === `guest=${name}`) ?? true;
}
