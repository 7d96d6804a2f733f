// `npm run soak -- databases`: a database with random settings, a client that writes all the time, and random faults
// or an administrator's steps.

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
import type { Site, Step } from "./administrator.ts";
import type { Backup } from "./archive.ts";
import { Campaign } from "./campaign.ts";
import { VIRTUAL_IP } from "./database.ts";
import { DirectChannel } from "./direct-channel.ts";
import { FAULTS, type FaultKind, isFaultKind } from "./faults.ts";
import { Journal } from "./journal.ts";
import { type Installation, KINDS, type Kind } from "./kinds.ts";
import { Observer } from "./observer.ts";
import { DETECTION_MS, Rig } from "./rig.ts";
import { chooseSettings, drawSettings } from "./settings.ts";
import { STEPS } from "./steps/steps.ts";
import { Switchovers } from "./switchovers.ts";

const USAGE = `usage: npm run soak -- databases [--kind ${Object.keys(KINDS)}] [--prefix DIRECTORY] [--switchovers N] [--minutes N] [--seed N] [--round FIRST] [--faults ${Object.keys(FAULTS)}] [--steps all|${Object.keys(STEPS)}] [--cut-percent N] [--nodes 2|3] [--settings NAME,...] [--detection-ms N] [--keep]`;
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
  /** The administrator's. If there are any, they take the place of the faults. */
  readonly steps: readonly (readonly [string, Step])[];
  readonly cutChance: number;
  readonly nodes: number;
  readonly detectionMs: number;
}

/** Runs the campaign for each wanted kind in turn. Returns true if it found no violation. */
export async function databases(options: readonly string[]): Promise<boolean> {
  const wanted = textOption(options, "kind")?.split(",") ?? Object.keys(KINDS);
  const kinds = Object.entries(KINDS).filter(([name]) => wanted.includes(name));
  const faults = textOption(options, "faults")?.split(",") ?? Object.keys(FAULTS);
  const stepNames = textOption(options, "steps")?.split(",") ?? [];
  const nodes = numberOption(options, "nodes", 3);
  const isStep = (name: string) => name === "all" || Object.hasOwn(STEPS, name);
  if (kinds.length < wanted.length || !faults.every(isFaultKind) || !stepNames.every(isStep) || ![2, 3].includes(nodes))
    return refuse(USAGE);

  const stepsOf = (kind: Kind) =>
    Object.entries(STEPS).filter(
      ([name, step]) =>
        (stepNames.includes(name) || stepNames.includes("all")) && (step.appliesTo?.(kind, nodes) ?? true),
    );

  const seed = numberOption(options, "seed", 1);
  const installations = new Map<string, Installation>();
  for (const [name, kind] of kinds) {
    const installation = installationOf(kind, seed, options);
    if (typeof installation === "string") return refuse(`${name} cannot run: ${installation}.`);
    if (stepNames.length > 0 && stepsOf(kind).length === 0) return refuse(`None of these steps applies to ${name}.`);
    installations.set(name, installation);
  }

  const minutes = numberOption(options, "minutes", 20);
  const firstRound = numberOption(options, "round", 1);
  const detectionMs = numberOption(options, "detection-ms", DETECTION_MS);
  let isClean = true;
  for (const [name, installation] of installations) {
    const journal = await soak(`${name}, seed ${seed}`, {
      installation,
      switchovers: numberOption(options, "switchovers", stepNames.length > 0 ? 0 : 3),
      minutes,
      seed,
      firstRound,
      faults,
      steps: stepsOf(installation.kind),
      cutChance: numberOption(options, "cut-percent", 40) / 100,
      nodes,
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
  // A replica that is started by hand would obey a leftover recovery target.
  const topics = options.includes("--steps") ? { ...kind.topics, target: [undefined] } : kind.topics;
  const settings = names === undefined ? drawSettings(topics, random) : chooseSettings(topics, names);

  const prefix = textOption(options, "prefix");
  if (prefix !== undefined) {
    const server = kind.servers.map((name) => resolve(prefix, "bin", name)).find(existsSync);
    if (server === undefined) return `${resolve(prefix, "bin")} has no ${kind.servers.join(" or ")}`;
    settings.push(kind.build(server));
  }

  const programs = [kind.database, ...settings].map((each) => each.programs ?? {});
  return (
    requires("namespaces", "overlays", { nft: "nftables", tc: "iproute2" }, ...programs) || {
      kind,
      settings,
    }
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
  const isAdministered = plan.steps.length > 0;
  const backup = plan.minutes > 0 || isAdministered ? plan.installation.kind.backup : undefined;
  const rig = await Rig.create(scope, database, journal, plan.detectionMs, plan.nodes);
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
  const direct = new DirectChannel(rig, WRITE_TIMEOUT_MS);
  const channels = [new Session(client, WRITE_TIMEOUT_MS).channel(database.write), ...(isAdministered ? [direct] : [])];
  const writer = new Client(channels, { pauseMs: WRITE_PAUSE_MS });
  const observer = new Observer(rig, writer);
  scope.after(() => Promise.all([writer.stop(), observer.stop()]));
  const campaign = new Campaign(rig, plan.installation, writer, observer);

  let isWhole = await campaign.recover();
  if (isWhole) await backup?.take(rig, await eventually(() => observer.primary(), "a primary"));

  const switchovers = new Switchovers(rig, observer, plan.installation.settings);
  if (isWhole && plan.switchovers > 0) isWhole = await switchovers.play(plan.switchovers, campaign);

  const site = { rig, kind: plan.installation.kind, observer, writer, direct, cutChance: plan.cutChance };
  if (isWhole) isWhole = await playRounds(plan, campaign, site, journal);
  await writer.stop();

  const kept = writer.acknowledged.map(({ number }) => number).filter((number) => !campaign.lost.has(number));
  // Manual promotions and recoveries leave gaps and dead timelines in the archive.
  const restored =
    isWhole && backup !== undefined && !isAdministered ? [`${await checkRestore(rig, backup, kept)} restored`] : [];
  return [
    `version ${version}`,
    ...switchovers.figures(),
    isAdministered
      ? `${journal.round - plan.firstRound + 1} steps`
      : `faults ${JSON.stringify(Object.fromEntries(campaign.faults))}`,
    `${writer.acknowledged.length} writes acknowledged`,
    `${campaign.lost.size} lost`,
    `${campaign.salvaged.size} only in ${campaign.keptCopies.opened} kept copies`,
    ...restored,
    `${observer.statusChecks} checks of a status that had to be red`,
    `${campaign.aided} rounds needed a cleanup to heal`,
    ...(isAdministered ? [`${campaign.unadvised} unadvised reinits`] : []),
  ].join(", ");
}

/** Each step runs at least once, whatever the duration. Returns false if the database has not recovered. */
async function playRounds(plan: Plan, campaign: Campaign, site: Site, journal: Journal): Promise<boolean> {
  const { seed, steps, firstRound } = plan;
  const endMs = performance.now() + plan.minutes * 60_000;
  const order = new Random(`databases/${seed}/steps`).shuffled(steps);

  for (let round = firstRound; performance.now() < endMs || round < firstRound + steps.length; round += 1) {
    const random = new Random(`databases/${seed}/${round}`);
    const [name, step] = order[(round - 1) % order.length] ?? [];
    journal.round = round;
    journal.step = name;
    journal.note(`--- ${journal.title}`);

    const isWhole = await (step ? campaign.administer(site, random, step) : campaign.play(random, plan.faults));
    saveLogs(site.rig, journal);
    if (!isWhole) return false;
  }
  return true;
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
