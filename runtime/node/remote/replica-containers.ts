// Puts Systole's daemon into the containers of a bundle that has a resource inside.
//
// The scheduler gives a container the parameters that Pacemaker would, so that their digests agree. They are translated
// only here, just before the agent is called, so the start records keep the original values.

import { mkdir, readdir, rm, writeFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { given } from "../../kernel/objects.ts";
import { PACEMAKER_DAEMON, PACEMAKER_KEY_FILE } from "../../model/cib/replicas.ts";
import { errorText } from "../../os/errors.ts";
import type { OcfContext } from "../../plugin-host/contracts.ts";
import { releaseFile } from "../../plugin-host/release.ts";
import type { RemoteConfigFile } from "../../protocol/config-schema.ts";
import type { AgentCall } from "../../services/calls.ts";
import type { MachineSettings } from "../config/config.ts";

/**
 * The paths inside a container. A file of the host appears below `host` with its full path, because the package's
 * postinst finds the releases in use by their paths.
 */
const INSIDE = { host: "/.systole/host", replica: "/.systole/replica", state: "/.systole/state" } as const;
const PROGRAM_PARTS = ["dist", "node_modules", "package.json"];
const RUN_SCRIPT = "run";
const CONFIG_FILE = "remote.json";
const KEY_FILE = "remote.key";

const KEY_MOUNT = ` -v ${PACEMAKER_KEY_FILE}:${PACEMAKER_KEY_FILE}`;
/**
 * The options of a container that runs the daemon. It is stopped with SIGKILL: the cluster stops a container after its
 * resource, or to fence it, and in neither case may the daemon wait for anything.
 */
const DAEMON_OPTIONS = ["--entrypoint=/bin/sh", "--user=0", "--stop-signal=SIGKILL"];
/** What `add-host=false` yields. Podman has no such option. */
const HOSTS_ENTRY = / --hosts-entry=\S+/g;
const PUBLISHED_PORT = / -p (\S+):(\d+):\d+/g;
/** A path that needs no quoting. The agent hands its options to a shell. */
const PLAIN_PATH = /^[\w@+./-]+$/;

export interface ReplicaAccess {
  readonly node: string;
  readonly port: number;
  /** In hexadecimal. */
  readonly key: string;
}

export interface ReplicaContainersDeps {
  readonly config: Pick<MachineSettings, "cluster" | "stateDirectory" | "sandbox" | "pluginSignatures">;
  /** Undefined if this resource is not the container of a replica. */
  readonly accessOf: (container: string) => Promise<ReplicaAccess | undefined>;
  /** On a remote node: makes its daemon give up a port at one address. */
  readonly vacate?: (address: string, port: number) => Promise<void>;
}

/** The parameters with which an OCF agent is called. Rejects if a replica cannot be given its key or its program. */
export async function containerParameters(
  { resource, verb, parameters }: AgentCall,
  context: OcfContext,
  { config, accessOf, vacate }: ReplicaContainersDeps,
): Promise<AgentCall["parameters"]> {
  const { run_opts: written, run_cmd: command } = parameters;
  if (resource.type !== "podman" || written === undefined) return parameters;

  if (verb === "monitor" && context.configured !== undefined) await updateHosts(resource.id, written, context);

  const options = written.replace(HOSTS_ENTRY, "");
  const directory = join(config.stateDirectory, "replicas", encodeURIComponent(resource.id));
  if (verb === "stop") await rm(directory, { recursive: true, force: true });
  const access = verb === "start" && options.includes(KEY_MOUNT) ? await accessOf(resource.id) : undefined;
  if (access === undefined) return { ...parameters, run_opts: options };

  const mounts = mountOptions(await installation(), directory);
  await writeReplicaFiles(directory, access, config);
  for (const [, address = "", port] of options.matchAll(PUBLISHED_PORT)) await vacate?.(address, Number(port));

  // The user's options come later, and so take precedence.
  const runsDaemon = command === PACEMAKER_DAEMON;
  const words = [...mounts, ...(runsDaemon ? DAEMON_OPTIONS : [])];
  return {
    ...parameters,
    run_opts: options.replace(KEY_MOUNT, ` ${words.join(" ")}`),
    ...(runsDaemon && { run_cmd: join(INSIDE.replica, RUN_SCRIPT) }),
  };
}

/**
 * Adds new replicas to the container's /etc/hosts. A failure is only a warning: it is no reason to restart the
 * container.
 */
async function updateHosts(container: string, started: string, context: OcfContext): Promise<void> {
  try {
    const { addNewHosts } = await import("./replica-hosts.ts");
    await addNewHosts(container, started, context);
  } catch (error) {
    context.warn(
      `The new replicas are not in the /etc/hosts of ${container}. Its next monitor tries again. ${errorText(error)}`,
    );
  }
}

function programFile(): string {
  return releaseFile("dist/systole.mjs", "systole.mjs");
}

/**
 * The paths to mount: Node.js, Systole and its dependencies. If Systole is installed in a project's node_modules, that
 * whole directory is mounted, because the dependencies lie there too.
 */
async function installation(): Promise<string[]> {
  const root = resolve(programFile(), "../..");
  const packages = /^.*?\/node_modules(?=\/)/.exec(root)?.[0];
  const own = (await readdir(root)).filter((name) => PROGRAM_PARTS.includes(name)).map((name) => join(root, name));
  return [process.execPath, ...(packages === undefined ? own : [packages])];
}

function mountOptions(shared: readonly string[], directory: string): string[] {
  const unusable = [...shared, directory].find((path) => !PLAIN_PATH.test(path));
  if (unusable !== undefined)
    throw new Error(`${unusable} cannot be mounted in a container. Use a path without spaces and special characters.`);

  return [
    ...shared.map((path) => `-v ${path}:${INSIDE.host}${path}:ro`),
    `-v ${directory}:${INSIDE.replica}:ro`,
    `--tmpfs=${INSIDE.state}:mode=700`,
  ];
}

/**
 * Writes the daemon's configuration, key and start script. The replica gets its host's rules for the sandbox and for
 * signatures.
 */
async function writeReplicaFiles(
  directory: string,
  { node, port, key }: ReplicaAccess,
  { cluster, sandbox, pluginSignatures }: ReplicaContainersDeps["config"],
): Promise<void> {
  await mkdir(directory, { recursive: true, mode: 0o700 });
  const write = async (name: string, text: string | Uint8Array, mode = 0o600): Promise<string> => {
    await writeFile(join(directory, name), text, { mode });
    return name;
  };

  const keys = await Promise.all(
    pluginSignatures.keys.map((trusted, index) =>
      write(`signer-${index}.pem`, trusted.key.export({ type: "spki", format: "pem" })),
    ),
  );
  const file: RemoteConfigFile = {
    cluster,
    node,
    listen: { port },
    keyFile: KEY_FILE,
    stateDirectory: INSIDE.state,
    socket: join(INSIDE.state, "control.sock"),
    sandbox: given({ requireSandbox: sandbox.requireSandbox, uid: sandbox.uid }),
    pluginSignatures: { policy: pluginSignatures.policy, keys },
  };
  await write(CONFIG_FILE, `${JSON.stringify(file, null, 2)}\n`);
  await write(KEY_FILE, `${key}\n`);

  // An image of a Node.js application may set options for its own Node.js.
  const daemon = `${INSIDE.host}${process.execPath} ${INSIDE.host}${programFile()} remote run ${join(INSIDE.replica, CONFIG_FILE)}`;
  await write(RUN_SCRIPT, `#!/bin/sh\nunset NODE_OPTIONS\nexec ${daemon}\n`, 0o700);
}
