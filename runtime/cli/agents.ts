// The agent that a word on the command line means: `nginx`, `ocf:heartbeat:IPaddr2`, `systemd:postfix`; and what it says of itself.

import type { ApiClient } from "../client/connection.ts";
import type { Element } from "../kernel/cib/element.ts";
import { given } from "../kernel/objects.ts";
import { agentNamed, deviceNamed } from "../model/agent-names.ts";
import type { CloneMeta } from "../model/clone-needs.ts";
import { nearest } from "../model/nearest.ts";
import { referenceOf } from "../model/plugin-kinds.ts";
import { WATCHDOG } from "../model/watchdog.ts";
import { EXIT, SystoleError } from "../os/errors.ts";
import { findPlugin, type Plugin } from "./commands/plugin/handlers.ts";
import { CliFailure, refused } from "./failure.ts";

const OURS = "systole:";
/** As long as Pacemaker's tools give them. */
const MACHINE_TIMEOUTS = { start: "100s", stop: "100s", monitor: "100s" } as const;

/** An agent, as the CIB names it and as it describes itself. */
export interface Agent {
  readonly reference: string;
  /** `class`, `provider` and `type`. */
  readonly attributes: Readonly<Record<string, string>>;
  readonly timeouts: Readonly<Record<string, string>>;
  /** What it takes, and what it can do; absent where nobody can ask. */
  readonly parameters?: Plugin["parameters"];
  readonly verbs?: Plugin["verbs"];
  readonly cloneMeta?: CloneMeta;
}

/** Finds the agent of a resource; with `force`, also one that is not there yet. */
export async function findAgent(client: ApiClient, word: string, force = false): Promise<Agent> {
  const attributes = agentNamed(word);
  const { class: kind, provider, type = "" } = attributes;
  if (kind !== "ocf") return { reference: word, attributes, timeouts: MACHINE_TIMEOUTS };
  const isForeign = provider !== "systole";
  const reference = `ocf:${provider}:${type}`;
  try {
    const { timeouts, parameters, verbs, cloneMeta } = isForeign
      ? await findPlugin(client, word, undefined)
      : await pluginNamed(client, type, word);
    return { reference, attributes, timeouts, parameters, verbs, ...given({ cloneMeta }) };
  } catch (error) {
    if (!force || !(error instanceof CliFailure)) throw error;
    return { reference, attributes, timeouts: {} };
  }
}

/** Finds a fence device: `pdu`, `fence_ipmilan`, `watchdog`; with `force`, also one that is not there yet. */
export async function findDevice(client: ApiClient, word: string, force = false): Promise<Agent> {
  const attributes = deviceNamed(word);
  const { type = "" } = attributes;
  const isOurs = type.startsWith(OURS);
  const found = { reference: `stonith:${type}`, attributes };
  // The nodes know the options of fence agents, and are watchdogs themselves.
  if (!isOurs || type === WATCHDOG) return { ...found, timeouts: isOurs ? {} : { monitor: "60s" } };
  try {
    const { timeouts, parameters } = await pluginNamed(client, type.slice(OURS.length), word, "fence-device");
    return { ...found, timeouts: given({ monitor: timeouts["check"] ?? timeouts["power"] }), parameters };
  } catch (error) {
    if (!force || !(error instanceof CliFailure)) throw error;
    return { ...found, timeouts: {} };
  }
}

const WORDS = {
  "resource-agent": {
    what: "agent",
    others: "Other agents need their whole name, such as ocf:heartbeat:IPaddr2 or systemd:postfix.",
  },
  "fence-device": { what: "fence device", others: "Fence agents have names such as fence_ipmilan." },
} as const;

async function pluginNamed(
  client: ApiClient,
  name: string,
  word: string,
  kind: keyof typeof WORDS = "resource-agent",
): Promise<Plugin> {
  const { what, others } = WORDS[kind];
  const missing = (hint = ` ${others}`): CliFailure =>
    refused("not-found", `There is no ${what} "${word}".${hint} "systole plugin list" shows what there is.`);
  // No timeout here: the node limits the start of a plugin, and knows how busy its machine is.
  const { plugins } = await client
    .call("plugin-describe", { name: referenceOf(kind, name) })
    .catch((error: unknown) => {
      if (!(error instanceof SystoleError) || error.code !== "not-found") throw error;
      throw missing(/ Did you mean "[^"]+"\?$/.exec(error.message)?.[0]);
    });
  const found = plugins.find((plugin) => plugin.problem === undefined || plugin.verbs.length > 0);
  if (found !== undefined) return found;
  const problem = plugins[0]?.problem;
  throw problem === undefined ? missing() : refused("plugin-invalid", problem.text);
}

/** Refuses a resource that lacks what its agent cannot do without, and says what that is. */
export function refuseMissing({ reference, parameters = [] }: Agent, given: ReadonlySet<string>): void {
  const missing = parameters.filter((one) => one.required && !one.default && !given.has(one.name));
  // The check of the whole resource reports a misspelt name as such.
  const unknown = [...given].filter((name) => parameters.every((one) => one.name !== name));
  if (missing.length === 0 || missing.some(({ name }) => nearest(name, unknown) !== undefined)) return;
  const what = missing.length === 1 ? "one more parameter" : `${missing.length} more parameters`;
  const lines = missing.map(({ name, description, type }) => `--param ${name}=…  ${description || type}`);
  throw new CliFailure("missing-parameter", EXIT.data, `${reference} needs ${what}. Nothing was changed.`, lines);
}

/** Refuses to promote what cannot be promoted: it would fail on every node. */
export function refusePromotion({ reference, verbs = [] }: Agent): void {
  if (verbs.length === 0 || verbs.includes("promote")) return;
  const text = `${reference} cannot be promoted. Nothing was changed. "clone" runs it on every node without that.`;
  throw refused("not-promotable", text);
}

/** The name of a resource's agent, as people write it. */
export function agentOf({ attributes }: Element): string {
  const { class: kind, provider, type } = attributes;
  return [kind, provider, type].filter((part) => part !== undefined).join(":");
}
