// The settings in which real installations differ from a recipe: how they are drawn, and how they are applied.

import type { Random } from "../../../runtime/sim/random.ts";
import { eventually } from "../../eventually.ts";
import type { Cluster } from "../../lab/cluster.ts";
import type { ClientName } from "./application.ts";
import { type Database, requestScript, VIRTUAL_IP } from "./database.ts";
import type { FaultKind } from "./faults.ts";
import type { Rig } from "./rig.ts";

/** Something besides the written numbers that an installation keeps in its database. */
export interface Asset {
  readonly name: string;
  /** Called before each round. Resolves with whether the asset is now expected to survive anything. */
  create(rig: Rig): Promise<boolean>;
  /** Prints `t` if it is there. */
  readonly query: string;
  /** `crashes`: how many machines crashed in a round that had only this event. */
  survives(event: FaultKind, crashes: number): boolean;
}

/** The members are applied in this order. */
export interface Setting {
  readonly name: string;
  /** Debian packages, as `requires` takes them. */
  readonly programs?: Readonly<Record<string, string>>;
  readonly beforeRecipe?: (cluster: Cluster) => Promise<void>;
  /** For the primary, while it runs as the recipe left it. */
  readonly requests?: string;
  /** Lines for the configuration file. */
  readonly configuration?: readonly string[];
  /** For every machine, while the database is stopped. */
  readonly script?: string;
  /** Of the resource. */
  readonly parameters?: Readonly<Record<string, string>>;
  /** Long-lived clients for the planned switchovers. */
  readonly clients?: readonly ClientName[];
  /** Requests for a server that those clients have left. */
  readonly afterClients?: string;
  readonly asset?: Asset;
  /** A server that crashes loses what it has not saved. */
  readonly isVolatile?: boolean;
}

/** Alternatives, of which an installation has one. Undefined stands for the recipe's choice. */
export type Topic = readonly (Setting | undefined)[];

/** Each topic has a random stream of its own, so a new topic does not change what a seed draws for the others. */
export function drawSettings(topics: Readonly<Record<string, Topic>>, random: Random): Setting[] {
  return Object.entries(topics).flatMap(([name, topic]) => topic[random.fork(name).integer(0, topic.length - 1)] ?? []);
}

/** The settings of these names. A topic without one gets its first alternative. */
export function chooseSettings(topics: Readonly<Record<string, Topic>>, names: readonly string[]): Setting[] {
  const choose = (topic: Topic) => topic.find((one) => one !== undefined && names.includes(one.name)) ?? topic[0];
  return Object.values(topics).flatMap((topic) => choose(topic) ?? []);
}

/** Changes a running database as its administrator would, with one restart. */
export async function applySettings(cluster: Cluster, database: Database, settings: readonly Setting[]): Promise<void> {
  const first = cluster.node("n1");
  for (const { name, requests } of settings)
    if (requests !== undefined)
      await eventually(() => cluster.sh("client", requestScript(database, VIRTUAL_IP, requests)), name);

  await cluster.sh(first, `systole resource stop ${database.resource} --yes --wait`);

  const lines = settings.flatMap(({ configuration = [] }) => configuration);
  const append = `cat >> ${database.configuration} <<'END'\n${lines.join("\n")}\nEND`;
  const scripts = settings.flatMap(({ script }) => script ?? []);
  for (const node of cluster.nodes) await cluster.sh(node, [append, ...scripts].join("\n"));

  const parameters = settings.flatMap(({ parameters = {} }) => Object.entries(parameters));
  const options = parameters.map(([name, value]) => `--param ${name}=${value}`).join(" ");
  if (options !== "") await cluster.sh(first, `systole resource update ${database.resource} ${options} --yes`);

  await cluster.sh(first, `systole resource start ${database.resource} --wait`);
}
