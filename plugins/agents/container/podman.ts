// Finds, creates and removes the resource's container. Sources: podman-run(1), podman-stop(1), podman-rm(1), and the
// behaviour of Podman 4.3.

import {
  AgentError,
  inspectProcess,
  type LiveProcess,
  matchesSchema,
  parseJson,
  quotedOutput,
  type Static,
  Type,
} from "systole/sdk";
import { storedProcess } from "../shared/stored-process.ts";
import { type Ctx, RUNTIME_DIRECTORY } from "./manifest.ts";

/** The label that holds the id of the resource that has created the container. */
const OWNER_LABEL = "systole.resource";
const FORMAT = `{{.Id}} {{.Name}} {{.State.Status}} {{.State.Pid}} {{.State.ExitCode}} {{index .Config.Labels "${OWNER_LABEL}"}} {{json .Mounts}}`;
/** "More than one result" also means not found: Podman then took the name for the prefix of several ids. */
const NOT_FOUND = /no such (container|object)|more than one result/i;
const NAME_IN_USE = /container name "[^"]*" is already in use/;
/** A valid line of an environment file: empty, a comment, or NAME=value. */
const VARIABLE = /^\s*($|#|[A-Za-z_][\w.]*=)/;

/** `Source` is a path or the name of a volume; empty for an anonymous volume that does not exist yet. */
const Mounts = Type.Array(
  Type.Object({
    Name: Type.Optional(Type.String()),
    Source: Type.String(),
    Destination: Type.String(),
    RW: Type.Boolean(),
  }),
);
export type Mount = Static<typeof Mounts>[number];

/**
 * A container that is in Podman's storage, but not in its database. `Command` is `buildah` if Buildah has created it.
 */
const StorageContainer = Type.Object({
  Id: Type.String(),
  Names: Type.Array(Type.String()),
  State: Type.Literal("storage"),
  Command: Type.Array(Type.String()),
});

export interface Container {
  readonly id: string;
  /** Whether this resource has created it. */
  readonly isOwn: boolean;
  /** Such as `created`, `running`, `paused`, `stopping` or `exited`. */
  readonly status: string;
  readonly pid: number;
  readonly exitCode: number;
  readonly mounts: readonly Mount[];
}

export function containerName({ params, resource }: Ctx): string {
  return params.name ?? resource.replace(":", "-");
}

function runtimeFile({ resource }: Ctx, suffix: "pid" | "env"): string {
  return `${RUNTIME_DIRECTORY}/${resource}.${suffix}`;
}

/** Podman's warnings precede its error. */
export function podmanError(command: string, stderr: string): AgentError {
  const message = /^Error: (.*)/ms.exec(stderr)?.[1] ?? stderr;
  return new AgentError("generic", `podman ${command} failed: ${message.trim()}`);
}

async function podman({ run }: Ctx, args: readonly string[], timeoutMs?: number): Promise<void> {
  const { code, stderr } = await run("podman", args, { allowFailure: true, ...(timeoutMs && { timeoutMs }) });
  if (code !== 0) throw podmanError(args[0] ?? "", stderr);
}

/**
 * The container with the resource's name, whoever has created it. The timeout is required, because Podman waits forever
 * while its database is locked.
 */
export async function inspect(ctx: Ctx, timeoutMs: number): Promise<Container | undefined> {
  const args = ["container", "inspect", "--format", FORMAT, containerName(ctx)];
  const { code, stdout, stderr } = await ctx.run("podman", args, { allowFailure: true, timeoutMs });
  if (code !== 0 && NOT_FOUND.test(stderr)) return undefined;
  if (code !== 0) throw podmanError("inspect", stderr);

  const [id = "", name, status, pid, exitCode, owner, ...rest] = stdout.trim().split(" ");
  if (status === undefined) throw podmanError("inspect", `it has printed ${JSON.stringify(stdout)}`);
  if (name !== containerName(ctx)) return undefined;

  const listed = parseJson(rest.join(" "));
  const mounts = matchesSchema(Mounts, listed) ? listed : [];
  return { id, mounts, isOwn: owner === ctx.resource, status, pid: Number(pid), exitCode: Number(exitCode) };
}

interface MainProcess {
  /** Whether the container was started since the last stop or boot. */
  readonly wasStarted: boolean;
  /** The process with the container's pid. */
  readonly main: LiveProcess | undefined;
  /** The same process, if it is certain that the pid has not been reused. */
  readonly verified: LiveProcess | undefined;
}

/** Finds the container's first process without Podman: by its stored identity, or else by the pid file. */
export async function findMain(ctx: Ctx): Promise<MainProcess> {
  const known = await storedProcess(ctx);
  if (known !== undefined) return { wasStarted: true, main: known, verified: known };

  const file = runtimeFile(ctx, "pid");
  const text = await ctx.fs.readText(file);
  const main = await inspectProcess(ctx, Number(text));
  // The parent of a container is its conmon, which was given the pid file.
  const parent = main && (await inspectProcess(ctx, main.parent));
  return { wasStarted: text !== undefined, main, verified: parent?.command?.includes(file) ? main : undefined };
}

/** False if Podman cannot tell. */
export async function lacksImage({ params, run }: Ctx, timeoutMs: number): Promise<boolean> {
  const options = { allowFailure: true, timeoutMs };
  return (await run("podman", ["image", "exists", params.image], options).catch(() => undefined))?.code === 1;
}

/** The container's last output, quoted for a message. Empty if Podman cannot tell. */
export async function lastOutput({ run }: Ctx, { id }: Container, timeoutMs: number): Promise<string> {
  const logs = await run("podman", ["logs", "--tail=5", id], { timeoutMs }).catch(() => undefined);
  return logs === undefined ? "" : quotedOutput(`${logs.stdout}\n${logs.stderr}`);
}

/**
 * Why `secretEnvironment` is invalid, if it is. For a line without a value, Podman would pass on a variable of the
 * node.
 */
export function environmentProblem({ params: { secretEnvironment = "" } }: Ctx): string | undefined {
  const invalid = secretEnvironment.split("\n").findIndex((line) => !VARIABLE.test(line));
  return invalid < 0 ? undefined : `Line ${invalid + 1} of secretEnvironment is not NAME=value.`;
}

export function environmentFile(ctx: Ctx): string {
  const problem = environmentProblem(ctx);
  if (problem !== undefined) throw new AgentError("arguments", problem);

  const { environment, secretEnvironment = "" } = ctx.params;
  return `${[...environment, secretEnvironment].join("\n")}\n`;
}

/**
 * Removes a container of the resource's name that a power loss has left in Podman's storage but not in its database.
 * Such a container has no label, so only its name identifies it. Returns false if the name belongs to anything else,
 * such as a container of Buildah.
 */
async function removeFromStorage(ctx: Ctx): Promise<boolean> {
  const listed = parseJson((await ctx.run("podman", ["ps", "--all", "--external", "--format", "json"])).stdout);
  const external = [listed].flat().filter((entry) => matchesSchema(StorageContainer, entry));
  const id = external.find(({ Names, Command }) => Names.includes(containerName(ctx)) && Command[0] === "storage")?.Id;
  if (id === undefined) return false;

  // Without --force, Podman refuses a container that is mounted, and so may be in use.
  ctx.log.warn(`Removing the container ${containerName(ctx)}, which is left only in Podman's storage.`);
  await podman(ctx, ["rm", id], ctx.remainingMs() / 3);
  return true;
}

/**
 * Creates and starts the container. Its variables go through a file: arguments are visible to all users, and in
 * Podman's own environment, HOME or PATH would affect Podman.
 */
export async function runContainer(ctx: Ctx): Promise<void> {
  const { image, command, ports, volumes, network, options } = ctx.params;
  const variables = runtimeFile(ctx, "env");
  await ctx.fs.makeDirectory(RUNTIME_DIRECTORY, { recursive: true });
  await ctx.fs.writeText(variables, environmentFile(ctx));

  const args = [
    ...["run", "--detach", "--pull=never", "--restart=no", `--name=${containerName(ctx)}`],
    ...[`--label=${OWNER_LABEL}=${ctx.resource}`, `--pidfile=${runtimeFile(ctx, "pid")}`, `--env-file=${variables}`],
    ...ports.map((port) => `--publish=${port}`),
    ...volumes.map((volume) => `--volume=${volume}`),
    ...(network === undefined ? [] : [`--network=${network}`]),
    ...[...options, "--", image, ...command],
  ];
  try {
    await podman(ctx, args);
  } catch (error) {
    if (!NAME_IN_USE.test(String(error)) || !(await removeFromStorage(ctx))) throw error;
    await podman(ctx, args);
  } finally {
    await ctx.fs.remove(variables);
  }
}

/** Sends the image's stop signal, and SIGKILL after the grace period. */
export async function stopContainer(ctx: Ctx, { id, status }: Container, graceMs: number): Promise<void> {
  const spareMs = (ctx.remainingMs() - graceMs) / 3;
  if (status === "paused") await podman(ctx, ["unpause", id], spareMs);
  await podman(ctx, ["stop", `--time=${Math.floor(graceMs / 1_000)}`, id], graceMs + spareMs);
}

/** Keeps the container's volumes, including anonymous ones. */
export async function removeContainer(ctx: Ctx, { id }: Container): Promise<void> {
  await podman(ctx, ["rm", "--force", "--time=0", id], ctx.remainingMs() / 3);
}

export async function removeRuntimeFiles(ctx: Ctx): Promise<void> {
  for (const suffix of ["env", "pid"] as const) await ctx.fs.remove(runtimeFile(ctx, suffix));
}
