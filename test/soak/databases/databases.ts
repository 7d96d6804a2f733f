// `npm run soak -- databases`: a database with random settings, a client that writes all the time, and random faults.

import { spawnSync } from "node:child_process";
import { existsSync, rmSync } from "node:fs";
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { Random } from "../../../runtime/sim/random.ts";
import { numberOption, textOption } from "../../bench/options.ts";
import { eventually } from "../../eventually.ts";
import { Client } from "../../lab/client.ts";
import { requires } from "../../lab/requires.ts";
import { Session } from "../../lab/session.ts";
import { type Scope, withScope } from "../../scope.ts";
import type { Backup } from "./archive.ts";
import { Campaign } from "./campaign.ts";
import { VIRTUAL_IP } from "./database.ts";
import { FAULTS, type FaultKind, isFaultKind } from "./faults.ts";
import { Journal } from "./journal.ts";
import { type Installation, KINDS, type Kind } from "./kinds.ts";
import { Observer } from "./observer.ts";
import { DETECTION_MS, Rig } from "./rig.ts";
import { chooseSettings, drawSettings } from "./settings.ts";
import { Switchovers } from "./switchovers.ts";

const USAGE = `usage: npm run soak -- databases [--kind ${Object.keys(KINDS)}] [--prefix DIRECTORY] [--switchovers N] [--minutes N] [--seed N] [--round FIRST] [--faults ${Object.keys(FAULTS)}] [--settings NAME,...] [--detection-ms N] [--keep]`;
const WRITE_TIMEOUT_MS = 3_000;
const WRITE_PAUSE_MS = 50;
const MAX_SETUPS = 3;

interface Plan {
  readonly installation: Installation;
  readonly switchovers: number;
  readonly minutes: number;
  readonly seed: number;
  readonly firstRound: number;
  readonly faults: readonly FaultKind[];
  readonly detectionMs: number;
}

/** Runs the campaign for each wanted kind in turn. Returns true if it found no violation. */
export async function databases(options: readonly string[]): Promise<boolean> {
  const wanted = textOption(options, "kind")?.split(",") ?? Object.keys(KINDS);
  const kinds = Object.entries(KINDS).filter(([name]) => wanted.includes(name));
  const faults = textOption(options, "faults")?.split(",") ?? Object.keys(FAULTS);
  if (kinds.length < wanted.length || !faults.every(isFaultKind)) return refuse(USAGE);

  const seed = numberOption(options, "seed", 1);
  const installations = new Map<string, Installation>();
  for (const [name, kind] of kinds) {
    const installation = installationOf(kind, seed, options);
    if (typeof installation === "string") return refuse(`${name} cannot run: ${installation}.`);
    installations.set(name, installation);
  }

  const minutes = numberOption(options, "minutes", 20);
  const firstRound = numberOption(options, "round", 1);
  const detectionMs = numberOption(options, "detection-ms", DETECTION_MS);
  let isClean = true;
  for (const [name, installation] of installations) {
    const journal = await soak(`${name}, seed ${seed}`, {
      installation,
      switchovers: numberOption(options, "switchovers", 3),
      minutes,
      seed,
      firstRound,
      faults,
      detectionMs,
    });
    if (journal.findings.size > 0) isClean = false;
    else if (!options.includes("--keep")) rmSync(journal.directory, { recursive: true });
  }
  return isClean;
}

function refuse(reason: string): false {
  process.stderr.write(`${reason}\n`);
  return false;
}

/** Returns the obstacle if the options or this machine do not allow it. */
function installationOf(kind: Kind, seed: number, options: readonly string[]): Installation | string {
  const names = textOption(options, "settings")?.split(",").filter(Boolean);
  const known = Object.values(kind.topics).flatMap((topic) => topic.flatMap((setting) => setting?.name ?? []));
  const unknown = names?.find((name) => !known.includes(name));
  if (unknown !== undefined) return `it has no setting "${unknown}", only ${known.join(", ")}`;

  const random = new Random(`databases/${seed}/settings`);
  const settings = names === undefined ? drawSettings(kind.topics, random) : chooseSettings(kind.topics, names);

  const prefix = textOption(options, "prefix");
  if (prefix !== undefined) {
    const server = kind.servers.map((name) => resolve(prefix, "bin", name)).find(existsSync);
    if (server === undefined) return `${resolve(prefix, "bin")} has no ${kind.servers.join(" or ")}`;
    settings.push(kind.build(server));
  }

  const programs = [kind.database, ...settings].map((each) => each.programs ?? {});
  return (
    requires("namespaces", "overlays", { nft: "nftables", arping: "iputils-arping" }, ...programs) || { kind, settings }
  );
}

async function soak(title: string, plan: Plan): Promise<Journal> {
  const journal = new Journal();
  journal.note(`${title}, logs in ${journal.directory}`);
  for (const { name, configuration = [], requests = [], parameters = {} } of plan.installation.settings) {
    const values = Object.entries(parameters).map((pair) => `--param ${pair.join("=")}`);
    journal.note(`setting ${name}: ${[configuration, requests, values].flat().join(" | ")}`);
  }

  let figures: string | undefined;
  for (let attempt = 1; figures === undefined; attempt += 1)
    figures = await withScope((scope) => run(scope, plan, journal, attempt < MAX_SETUPS));

  for (const finding of journal.findings) journal.note(finding);
  journal.note(`${title}: ${figures}, ${journal.findings.size} findings`);
  return journal;
}

/** Resolves with the run's statistics; undefined if it has to start over. */
async function run(scope: Scope, plan: Plan, journal: Journal, mayStartOver: boolean): Promise<string | undefined> {
  const { database } = plan.installation.kind;
  const backup = plan.minutes > 0 ? plan.installation.kind.backup : undefined;
  const rig = await Rig.create(scope, database, journal, plan.detectionMs);
  scope.after(() => saveLogs(rig, journal));
  let hasLostNode = false;
  rig.onCrash = () => {
    hasLostNode = true;
  };
  try {
    await rig.install(plan.installation.settings);
  } catch (error) {
    // On an overloaded machine a node can miss its heartbeats. The recipe's commands cannot be repeated.
    await sleep(1_000);
    if (!hasLostNode || !mayStartOver) throw error;
    journal.note("a node was lost during the recipe; starting over");
    return undefined;
  }
  const version = (await rig.request(database.requests.version)).out.trim();
  journal.note(`the server is ${version}`);

  const client = [...rig.cluster.enter("client"), ...database.client(VIRTUAL_IP, "application")];
  const writer = new Client([new Session(client, WRITE_TIMEOUT_MS).channel(database.write)], {
    pauseMs: WRITE_PAUSE_MS,
  });
  const observer = new Observer(rig, writer);
  scope.after(() => Promise.all([writer.stop(), observer.stop()]));
  const campaign = new Campaign(rig, plan.installation, writer, observer);

  let isWhole = await campaign.recover();
  if (isWhole) await backup?.take(rig, await eventually(() => observer.primary(), "a primary"));

  const switchovers = new Switchovers(rig, observer, plan.installation.settings);
  if (isWhole && plan.switchovers > 0) isWhole = await switchovers.play(plan.switchovers, campaign);

  const endMs = performance.now() + plan.minutes * 60_000;
  for (let round = plan.firstRound; isWhole && performance.now() < endMs; round += 1) {
    journal.round = round;
    journal.note(`--- round ${round}`);
    isWhole = await campaign.play(new Random(`databases/${plan.seed}/${round}`), plan.faults);
    saveLogs(rig, journal);
  }
  await writer.stop();

  const kept = writer.acknowledged.map(({ number }) => number).filter((number) => !campaign.lost.has(number));
  const restored = isWhole && backup !== undefined ? [`${await checkRestore(rig, backup, kept)} restored`] : [];
  return [
    `version ${version}`,
    ...switchovers.figures(),
    `faults ${JSON.stringify(Object.fromEntries(campaign.faults))}`,
    `${writer.acknowledged.length} writes acknowledged`,
    `${campaign.lost.size} lost`,
    ...restored,
    `${observer.statusChecks} checks of a status that had to be red`,
    `${campaign.aided} rounds needed a cleanup to heal`,
  ].join(", ");
}

/** The restored database must have all these writes. Resolves with how many it has. */
async function checkRestore(rig: Rig, backup: Backup, numbers: readonly number[]): Promise<number> {
  const restored = await backup.restore(rig).catch((error: unknown) => {
    rig.journal.finding(`the restore has failed: ${error}`);
    return new Set<number>();
  });

  const missing = numbers.filter((number) => !restored.has(number));
  if (missing.length > 0)
    rig.journal.finding(`the restore lacks ${missing.length} writes, from number ${missing[0]} to ${missing.at(-1)}`);
  return numbers.length - missing.length;
}

/** Saves the nodes' logs and stores, which are removed with the cluster. */
function saveLogs(rig: Rig, journal: Journal): void {
  for (const { node } of rig.machines)
    spawnSync("cp", ["-rT", node.directory, join(journal.directory, node.name)], { stdio: "ignore" });
}
