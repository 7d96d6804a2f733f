// Fence device for libvirt virtual machines, through virsh. A node's target is its domain name.

import { AgentError, defineFenceDevice, type Run, type RunResult, Type } from "systole/sdk";

const ON: ReadonlySet<string> = new Set(["running", "idle", "paused", "in shutdown", "pmsuspended"]);
/**
 * Shutoff reasons that count as off. A migrated machine runs on another host, and after a restart of libvirt the reason
 * is unknown.
 */
const OFF_REASONS: ReadonlySet<string> = new Set(["destroyed", "shutdown", "crashed", "failed", "saved"]);
const ALREADY_IN_STATE = /domain is (not|already) (running|active)/i;
const NOT_FOUND = /failed to get domain|domain not found/i;
const QUOTED_CHARACTERS = 300;

interface VirshContext {
  readonly run: Run;
  readonly params: { readonly uri: string };
}

async function virsh({ run, params }: VirshContext, ...args: readonly string[]): Promise<RunResult> {
  const env = { LC_ALL: "C" };
  return await run("virsh", ["--quiet", "--connect", params.uri, ...args], { env, allowFailure: true });
}

function fault({ uri }: VirshContext["params"], what: string, { stderr, code }: RunResult): AgentError {
  const excerpt = stderr.trim().slice(0, QUOTED_CHARACTERS) || `exit code ${code}`;
  const gone = NOT_FOUND.test(stderr)
    ? ". A missing machine never counts as off: it may run on another host. Check its name, and make a transient machine persistent (virsh define)."
    : "";
  return new AgentError("generic", `virsh cannot ${what} at ${uri}: ${excerpt}${gone}`);
}

/**
 * Whether libvirt has a managed save image, which the next start would resume. Undefined if the driver does not report
 * it.
 */
async function hasSavedState(ctx: VirshContext, target: string): Promise<boolean | undefined> {
  const { stdout } = await virsh(ctx, "dominfo", "--domain", target);
  const excerpt = /^Managed save:\s*(yes|no)\s*$/m.exec(stdout)?.[1];
  return excerpt === undefined ? undefined : excerpt === "yes";
}

/** Why a machine that is shut off does not count as off; undefined if it does. */
async function whyNotOff(ctx: VirshContext, target: string, reason: string): Promise<string | undefined> {
  if (!OFF_REASONS.has(reason)) return `its reason is "${reason}", so it may have moved to another host`;
  const isSaved = (await hasSavedState(ctx, target)) ?? reason === "saved";
  return isSaved ? "its memory is saved, so it would resume with its services" : undefined;
}

export default defineFenceDevice({
  name: "libvirt",
  summary: "Switches virtual machines of libvirt (KVM, Xen and others), through virsh",
  parameters: Type.Object({
    uri: Type.String({
      description: "The host of the machines, such as qemu+ssh://fencing@host.example.net/system",
      pattern: "^[a-z]+(\\+[a-z]+)?://",
    }),
  }),
  permissions: { run: ["virsh"] },
  timeouts: { power: "20s", setPower: "20s", check: "20s" },
  traits: { switchTime: "4s", failsWith: "host" },
  async power(target, ctx) {
    const response = await virsh(ctx, "domstate", "--reason", "--domain", target);
    if (response.code !== 0) throw fault(ctx.params, `read the state of "${target}"`, response);
    const [, state = "", reason = ""] = /^(.*?) \((.*)\)$/.exec(response.stdout.trim()) ?? [];

    if (ON.has(state)) return "on";
    if (state !== "shut off") return "unknown";
    const problem = await whyNotOff(ctx, target, reason);
    if (problem === undefined) return "off";
    ctx.log.warn(`The machine "${target}" is shut off, but does not count as off: ${problem}.`);
    return "unknown";
  },
  async setPower(target, want, ctx) {
    // A plain start would resume a saved machine, with the mounts and services that have moved meanwhile.
    const command = want === "off" ? ["destroy"] : ["start", "--force-boot"];
    const response = await virsh(ctx, ...command, "--domain", target);
    if (response.code !== 0 && !ALREADY_IN_STATE.test(response.stderr))
      throw fault(ctx.params, `switch "${target}" ${want}`, response);

    if (want === "on" || (await hasSavedState(ctx, target)) !== true) return;
    const removal = await virsh(ctx, "managedsave-remove", "--domain", target);
    if (removal.code !== 0) throw fault(ctx.params, `remove the saved memory of "${target}"`, removal);
  },
  async list(ctx) {
    const response = await virsh(ctx, "list", "--all", "--name");
    if (response.code !== 0) throw fault(ctx.params, "list the machines", response);
    const names = response.stdout.split("\n").map((line) => line.trim());
    return names.filter((name) => name !== "").map((target) => ({ target }));
  },
  async check(ctx) {
    const response = await virsh(ctx, "list", "--name");
    if (response.code !== 0) throw fault(ctx.params, "list the machines", response);
  },
});
