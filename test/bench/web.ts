// Benchmarks the web console on three local nodes with many resources: the size of its script, the time to the first
// view and to a change on screen, and the duration of a failover with and without open consoles. Server and browser run
// on the nodes' machine, and the server reads from the coordinator: the worst case.

import { spawn } from "node:child_process";
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { setTimeout as wait } from "node:timers/promises";
import { gzipSync } from "node:zlib";
import type { Browser, Page } from "playwright-core";
import { change } from "../../runtime/cli/demo/operator.ts";
import { readStatus } from "../../runtime/client/read-status.ts";
import { parseXml } from "../../runtime/formats/xml.ts";
import type { ClusterEvent } from "../../runtime/services/messages.ts";
import { eventually } from "../eventually.ts";
import { type Cluster, configuration, PROGRAM } from "../lab/cluster.ts";
import { chromiumMissing, launchBrowser, openTab } from "../process/web/browser.ts";
import { median } from "./figures.ts";
import { dummies } from "./live-pacemaker.ts";
import { numberOption } from "./options.ts";
import { type Member, raisePriority, withCluster } from "./with-cluster.ts";

const VIEWS = 3;
const CHANGES = 4;
/** Before each measurement, so that it meets an idle cluster and a feed without a pause. */
const REST_MS = 3_000;
const POLL_MS = 500;
/** Of every wait. */
const TIMEOUT_MS = 90_000;

interface Lab {
  readonly cluster: Cluster;
  readonly coordinator: Member;
  readonly victim: Member["node"];
  readonly resources: number;
  readonly browser: Browser;
  readonly link: string;
}

const print = (what: string, text: string) => process.stdout.write(`${what.padEnd(34)} ${text}\n`);
const figure = (values: readonly number[]): string =>
  `${median(values).toFixed(0)} ms (${Math.min(...values)} to ${Math.max(...values)}, ${values.length} runs)`;

/** The resources r0, r3, … prefer the victim, so each of its returns restores the same placement. */
const victimShare = (resources: number): number => Math.ceil(resources / 3);

/** Waits until all resources run where they prefer to, then rests. */
async function settle({ coordinator, victim, resources }: Omit<Lab, "browser" | "link">) {
  const isSettled = async (): Promise<boolean> => {
    await wait(POLL_MS);
    const status = await readStatus(coordinator.client, TIMEOUT_MS);
    const nodes = status.resources.flatMap(({ id, activities }) =>
      id === "power" ? [] : activities.filter(({ pending }) => pending === undefined).map(({ node }) => node),
    );
    const onVictim = nodes.filter((node) => node === victim.name).length;
    return status.transition === undefined && nodes.length === resources && onVictim === victimShare(resources);
  };
  await eventually(isSettled, "the cluster settles", { timeoutMs: TIMEOUT_MS });
  await wait(REST_MS);
}

/**
 * Installs an observer, and returns the function that waits for the time of the first frame after `condition` has
 * become true.
 */
async function observe(page: Page, condition: string, install: "evaluate" | "addInitScript" = "evaluate") {
  const script = `{
    window.shownEpochMs = undefined;
    const observer = new MutationObserver(() => {
      if (!(${condition})) return;
      observer.disconnect();
      requestAnimationFrame(() => setTimeout(() => { window.shownEpochMs = Date.now(); }));
    });
    observer.observe(document, { subtree: true, childList: true, characterData: true });
  }`;
  await (install === "evaluate" ? page.evaluate(script) : page.addInitScript(script));
  return async (): Promise<number> => {
    const shown = () => page.evaluate<number | undefined>("window.shownEpochMs");
    return await eventually(shown, condition, { timeoutMs: TIMEOUT_MS });
  };
}

/** A new browser profile opens the login link. Resolves when the nodes are on screen. */
async function openConsole({ browser, link }: Lab): Promise<{ page: Page; tookMs: number }> {
  const { page } = await openTab(browser, "about:blank");
  const shown = await observe(page, `document.querySelector("main .overview-node")`, "addInitScript");
  const beganEpochMs = Date.now();
  await page.goto(link);
  return { page, tookMs: (await shown()) - beganEpochMs };
}

async function measureFirstView(lab: Lab): Promise<void> {
  const times: number[] = [];
  while (times.length < VIEWS) {
    const { page, tookMs } = await openConsole(lab);
    times.push(tookMs);
    await page.context().close();
    await wait(POLL_MS);
  }
  print("first view", figure(times));
}

/** Switches the maintenance of one resource on and off. The overview lists it as left behind. */
async function measureChanges(lab: Lab, page: Page): Promise<void> {
  const [fromRequest, fromCommit]: [number[], number[]] = [[], []];
  const primitive = [{ name: "configuration" }, { name: "resources" }, { name: "primitive", id: "r1" }];
  const path = [...primitive, { name: "meta_attributes", id: "r1-meta" }, { name: "nvpair", id: "r1-maintenance" }];
  await wait(REST_MS);
  for (let count = 0; count < CHANGES; count += 1) {
    const isOn = count % 2 === 0;
    const shown = await observe(page, `Boolean(document.querySelector(".overview-left")) === ${isOn}`);
    const attributes = { name: "maintenance", value: `${isOn}` };
    const requestedEpochMs = Date.now();
    await change(lab.coordinator.client, [{ edit: "set", path, attributes }], "measure a change");
    const committedEpochMs = Date.now();
    const shownEpochMs = await shown();
    fromRequest.push(shownEpochMs - requestedEpochMs);
    fromCommit.push(shownEpochMs - committedEpochMs);
    await settle(lab);
  }
  print("a change on screen, from commit", figure(fromCommit));
  print("  from its request", figure(fromRequest));
}

/**
 * Cuts the victim's power, and returns the time until the last of its resources has started elsewhere. Then it restores
 * the cluster.
 */
async function failOver(lab: Lab): Promise<{ tookMs: number; viewEpochMs: number }> {
  const { cluster, coordinator, victim, resources } = lab;
  const events: ClusterEvent[] = [];
  const listening = new AbortController();
  await coordinator.client.subscribe(0, (push) => push.push === "event" && events.push(push.event), listening.signal);
  const cutEpochMs = Date.now();
  cluster.signal(victim, "SIGKILL");
  await cluster.powerOff(victim);
  const starts = () => events.filter(({ code, resource }) => code === "start-done" && resource !== "power");
  const last = await eventually(() => starts()[victimShare(resources) - 1], "the failover ends", {
    timeoutMs: TIMEOUT_MS,
    state: () => events.slice(-10),
  });
  listening.abort();
  cluster.start(victim);
  await settle(lab);
  const viewEpochMs = events.find(({ code }) => code === "view")?.epochMs ?? Number.NaN;
  return { tookMs: last.epochMs - cutEpochMs, viewEpochMs };
}

/** This failover also warms the nodes up for the following ones. */
async function measureNodeLoss(lab: Lab, page: Page): Promise<void> {
  const card = `document.querySelector('[aria-label="Node ${lab.victim.name}"] .badge')`;
  const shown = await observe(page, `!/online/i.test(${card}.textContent)`);
  const { viewEpochMs } = await failOver(lab);
  print("a lost node on screen, from view", `${(await shown()) - viewEpochMs} ms`);
}

/** The order within a pair alternates, so that a drift favours neither side. */
async function measureFailovers(lab: Lab, pairs: number, consoles: number): Promise<void> {
  const [without, withConsoles]: [number[], number[]] = [[], []];
  const pages: Page[] = [];
  for (let run = 0; run < 2 * pairs; run += 1) {
    const wanted = run % 4 === 1 || run % 4 === 2 ? consoles : 0;
    if (pages.length !== wanted) {
      for (const page of pages.splice(0)) await page.context().close();
      while (pages.length < wanted) pages.push((await openConsole(lab)).page);
      await wait(REST_MS);
    }
    (wanted === 0 ? without : withConsoles).push((await failOver(lab)).tookMs);
  }
  const percent = (100 * median(withConsoles)) / median(without) - 100;
  print("failover without a console", figure(without));
  print(
    `failover with ${consoles} consoles`,
    `${figure(withConsoles)}: ${percent > 0 ? "+" : ""}${percent.toFixed(1)} %`,
  );
}

/** Runs `systole web` and a browser. */
async function withConsole(lab: Omit<Lab, "browser" | "link">, measure: (lab: Lab) => Promise<void>): Promise<void> {
  const flags = ["--socket", lab.coordinator.node.socketPath, "--dir", join(lab.cluster.directory, "web")];
  const server = spawn(process.execPath, [PROGRAM, "web", "--listen", "127.0.0.1:0", ...flags]);
  let output = "";
  for (const stream of [server.stdout, server.stderr])
    stream.setEncoding("utf8").on("data", (text: string) => {
      output += text;
    });
  try {
    const printed = () => /(http:\S+#token=\S+)\s/.exec(output)?.[1];
    const link = await eventually(printed, "the login link", { timeoutMs: TIMEOUT_MS, state: () => output });
    const browser = await launchBrowser();
    await measure({ ...lab, browser, link }).finally(() => browser.close());
  } finally {
    server.kill("SIGKILL");
  }
}

export async function benchWeb(options: readonly string[]): Promise<void> {
  const script = readFileSync(join(dirname(PROGRAM), "console/console.js"));
  print("script, compressed with gzip", `${(gzipSync(script).length / 1e3).toFixed(1)} kB`);
  if (chromiumMissing) throw new Error(chromiumMissing);
  const resources = numberOption(options, "resources", 1_000);
  const config = { detectionTimeoutMs: numberOption(options, "detection", 1_000) };
  raisePriority();
  await withCluster({ config }, async (cluster, members) => {
    const [coordinator] = members;
    const nodes = members.map(({ node }) => node).reverse();
    const constraints = Array.from(
      { length: resources },
      (_, at) => `<rsc_location id="r${at}-home" rsc="r${at}" node="${nodes[at % 3]?.name}" score="100"/>`,
    ).join("");
    const text = configuration(cluster, { resources: dummies(resources, "systole", "dummy"), constraints });
    await change(coordinator.client, [{ edit: "replace-configuration", element: parseXml(text) }], "start all");
    const base = { cluster, coordinator, victim: nodes[0] ?? coordinator.node, resources };
    await settle(base);
    print("resources", `${resources}, of which ${victimShare(resources)} fail over`);
    await withConsole(base, async (lab) => {
      await measureFirstView(lab);
      const { page } = await openConsole(lab);
      await measureChanges(lab, page);
      await measureNodeLoss(lab, page);
      await page.context().close();
      const pairs = numberOption(options, "pairs", 8);
      if (pairs > 0) await measureFailovers(lab, pairs, numberOption(options, "consoles", 10));
    });
  });
}
