// The interactive demo: a live status screen with keys that inject faults, and the web console. Without a terminal it
// prints events as lines.

import { statusOfReport } from "../../advice/status/status-of-report.ts";
import { asLines } from "../../model/one-line.ts";
import { errorText, SystoleError } from "../../os/errors.ts";
import { control, processOutput, terminalSize } from "../../os/terminal.ts";
import type { ClusterEvent } from "../../services/messages.ts";
import type { DemoAction, DemoNodeState } from "../../web/contract.ts";
import { startWeb } from "../../web/server.ts";
import { renderEvents, renderStatus } from "../render/status.ts";
import type { RenderOptions } from "../render/text.ts";
import { DemoCluster, type DemoNode, type DemoOptions, LINKS } from "./cluster.ts";
import { Faults } from "./faults.ts";
import { IDLE_TIMEOUT_TEXT } from "./idle-timeout.ts";
import { actingCoordinator, configure, placeWeb, settledCoordinator } from "./operator.ts";
import { WebProbe } from "./probe.ts";
import { Relay } from "./relay.ts";
import { ClusterWatch } from "./watch.ts";

const REDRAW_INTERVAL_MS = 100;
const WEB_POLL_INTERVAL_MS = 100;
/** Identical events from several nodes within this time are shown once. */
const SAME_EVENT_MS = 5_000;
const SHOWN_EVENTS = 4;
const CONSOLE_LABEL = "Web console: ";

const ESCAPE = "\u001b[";
const ENTER_SCREEN = control(`${ESCAPE}?1049h${ESCAPE}?25l`);
const LEAVE_SCREEN = control(`${ESCAPE}?25h${ESCAPE}?1049l`);
const HOME = control(`${ESCAPE}H`);
const END_LINE = control(`${ESCAPE}K\r\n`);
const CLEAR_BELOW = control(`${ESCAPE}J`);

interface Live {
  readonly cluster: DemoCluster;
  readonly watch: ClusterWatch;
  readonly probe: WebProbe;
  readonly faults: Faults;
  /** Logs a browser in to the console. */
  readonly loginLink: string;
  readonly note: (text: string) => void;
}

/** Runs until the user quits or a signal arrives. Resolves to the exit code. */
export async function runLive(options: DemoOptions): Promise<number> {
  const terminal = process.stdout.isTTY === true && process.stdin.isTTY === true;
  const notes: string[] = [];
  const note = (text: string): void => {
    notes.push(text);
    if (!terminal) processOutput.out(`${new Date().toISOString()} ${text}\n`);
  };

  const quit = untilQuit();
  const cleanups: (() => unknown)[] = [quit.forget];
  let screen: Screen | undefined;

  try {
    const live = await prepare(options, note, terminal ? () => {} : eventPrinter(), cleanups);
    if (terminal) screen = new Screen(live, notes, quit.now);
    else note(`${CONSOLE_LABEL}${live.loginLink}`);
    screen?.open();

    await Promise.race([begin(live), quit.asked]);
    await quit.asked;

    screen?.close();
    processOutput.out("Stopping the three nodes cleanly ...\n");
    return await end(live);
  } catch (error) {
    screen?.close();
    if (!(error instanceof SystoleError)) throw error;
    processOutput.err(`${error.message}\n`);
    return 1;
  } finally {
    for (const cleanup of cleanups.reverse()) await cleanup();
  }
}

/** Starts everything but the nodes, and adds what ends it to `cleanups`. */
async function prepare(
  options: DemoOptions,
  note: Live["note"],
  onEvent: (event: ClusterEvent) => void,
  cleanups: (() => unknown)[],
): Promise<Live> {
  const cluster = await DemoCluster.create({ ...options, relayed: true });
  cleanups.push(() => cluster.dispose());
  const relay = await Relay.start(cluster.port, LINKS);
  cleanups.push(() => relay.close());
  const faults = new Faults(cluster, relay, note);
  const web = await startWeb({ sockets: cluster.nodes.map(({ socketPath }) => socketPath), demo: faults });
  const watch = new ClusterWatch(cluster.nodes, onEvent);
  const probe = new WebProbe(cluster.webAddress, cluster.webPort, WEB_POLL_INTERVAL_MS);
  cleanups.push(() => {
    faults.close();
    probe.close();
    watch.close();
    return web.close();
  });
  return { cluster, watch, probe, faults, note, loginLink: web.loginLink("demo", "administrator") };
}

function eventPrinter(): (event: ClusterEvent) => void {
  const printed = new Map<string, number>();
  return (event) => {
    const before = printed.get(event.text);
    if (before !== undefined && event.epochMs - before < SAME_EVENT_MS) return;
    printed.set(event.text, event.epochMs);
    processOutput.out(asLines([`${new Date(event.epochMs).toISOString()} ${event.text}`]));
  };
}

/**
 * Waits for the user to quit. `asked` resolves on a signal or a call of `now`; `forget` removes the signal handlers.
 */
function untilQuit(): { asked: Promise<void>; now: () => void; forget: () => void } {
  let now = (): void => {};
  const asked = new Promise<void>((resolve) => {
    now = resolve;
  });
  const signals = ["SIGINT", "SIGTERM", "SIGHUP"] as const;
  for (const signal of signals) process.on(signal, now);
  const cancel = (): void => {
    for (const signal of signals) process.off(signal, now);
  };
  return { asked, now, forget: cancel };
}

/** Starts the nodes, waits until they have formed a cluster, and configures its resources. */
async function begin({ cluster, watch, faults, note }: Live): Promise<void> {
  faults.startAll();
  note("Three nodes started; waiting for their first common view.");
  const all = cluster.nodes.length;
  const coordinator = await watch.waitFor((reports) => settledCoordinator(reports, all), cluster.progress);
  const client = coordinator && watch.client(coordinator.node.name);
  if (client === undefined) {
    const logs = cluster.nodes.map((node) => `--- ${node.name}\n${cluster.lastLog(node)}`).join("\n");
    throw new SystoleError("no-answer", `The nodes did not form one view, ${IDLE_TIMEOUT_TEXT}.\n${logs}`);
  }
  await configure(cluster, client);
  note(`Resources configured; web will answer at http://${cluster.webAddress}:${cluster.webPort}/`);
  note(`From a second terminal: npx systole status --socket ${cluster.nodes[0]?.socketPath ?? ""}`);
}

/** Stops all nodes cleanly, and returns the exit code. */
async function end({ cluster, watch, faults }: Live): Promise<number> {
  watch.close();
  // A node that is cut off could not agree on its departure with the others.
  for (const { name, isCut } of faults.nodes()) if (isCut) faults.perform("heal", name);
  faults.close();
  for (const node of cluster.nodes) {
    cluster.signal(node, "SIGCONT");
    cluster.signal(node, "SIGTERM");
  }
  let status = 0;
  for (const node of cluster.nodes) {
    if (await cluster.exited(node, cluster.progress)) continue;
    processOutput.err(`${node.name} did not stop, ${IDLE_TIMEOUT_TEXT}: it was killed.\n`);
    status = 1;
  }
  return status;
}

/** Draws the cluster and handles keys. */
class Screen {
  readonly #live: Live;
  readonly #notes: readonly string[];
  readonly #quit: () => void;
  #selected = 0;
  #timer: NodeJS.Timeout | undefined;
  readonly #onKey = (bytes: Buffer): void => {
    const text = bytes.toString("utf8");
    // An escape sequence (arrow or function key) is one key. Other input may hold several keys, as after a paste.
    for (const key of text.startsWith("\u001b") ? ["\u001b"] : text) this.#key(key);
  };

  constructor(live: Live, notes: readonly string[], quit: () => void) {
    this.#live = live;
    this.#notes = notes;
    this.#quit = quit;
  }

  open(): void {
    processOutput.out(ENTER_SCREEN);
    process.stdin.setRawMode(true);
    process.stdin.resume();
    process.stdin.on("data", this.#onKey);
    this.#timer = setInterval(() => this.#draw(), REDRAW_INTERVAL_MS);
    this.#draw();
  }

  close(): void {
    if (this.#timer === undefined) return;
    clearInterval(this.#timer);
    this.#timer = undefined;
    process.stdin.off("data", this.#onKey);
    try {
      process.stdin.setRawMode(false);
    } catch {
      // The terminal is gone.
    }
    process.stdin.pause();
    processOutput.out(LEAVE_SCREEN);
  }

  #key(key: string): void {
    const { cluster, watch, faults, note } = this.#live;
    const index = "123".indexOf(key);
    if (index >= 0) this.#selected = index;
    const node = cluster.nodes[this.#selected];
    if (node === undefined) return;

    const state = faults.stateOf(node);
    if (key === "q" || key === "\u0003") this.#quit();
    else if (key === "k") this.#perform("kill", node);
    else if (key === "f") this.#perform(state.process === "frozen" ? "resume" : "freeze", node);
    else if (key === "c") this.#perform(state.isCut ? "heal" : "cut", node);
    else if (key === "s") {
      if (cluster.isRunning(node)) note(`${node.name} is already running.`);
      else this.#perform("restart", node);
    } else if (key === "m") {
      const other = watch.reports()[0];
      const client = other && watch.client(other.node.name);
      if (client === undefined) note("No node answers, so web cannot be moved.");
      else {
        note(`You asked for web on ${node.name}.`);
        placeWeb(client, node.name).catch((error: unknown) => note(errorText(error)));
      }
    } else if (index < 0) {
      const name = /^[\p{L}\p{N}\p{P}\p{S}]$/u.test(key) ? `The key ${key}` : "That key";
      note(`${name} has no meaning here. Use 1, 2, 3, k, f, c, s, m or q.`);
    }

    this.#draw();
  }

  #perform(action: DemoAction, node: DemoNode): void {
    try {
      this.#live.faults.perform(action, node.name);
    } catch (error) {
      if (!(error instanceof SystoleError)) throw error;
      this.#live.note(error.message);
    }
  }

  #draw(): void {
    const { columns, rows } = terminalSize();
    const colour = process.env["NO_COLOR"] === undefined;
    const options: RenderOptions = { width: columns, colour, unicode: /utf-?8/i.test(process.env["LANG"] ?? "UTF-8") };
    const footer = this.#footer(options);
    // The terminal is left to wrap the link. If it were cut or split here, it could not be opened.
    const link = `${CONSOLE_LABEL}${this.#live.loginLink}`;
    const bodyRows = rows - footer.length - Math.ceil(link.length / columns) - 1;
    const body = this.#body(options).slice(0, Math.max(bodyRows, 1));
    const lines = [...body, ...Array.from({ length: bodyRows - body.length }, () => ""), ...footer, link];
    processOutput.out(`${HOME}${lines.join(END_LINE)}${CLEAR_BELOW}`);
  }

  #body(options: RenderOptions): string[] {
    const reports = this.#live.watch.reports();
    const best = actingCoordinator(reports) ?? reports[0];
    if (best === undefined) return ["No node answers yet."];
    return renderStatus(statusOfReport(best.report), options);
  }

  /** Identical events of several nodes are shown once. */
  #events(options: RenderOptions): string[] {
    const seen = new Set<string>();
    const recent = [...this.#live.watch.events].slice(-60);
    const events = recent.filter((event) => !seen.has(event.text) && seen.add(event.text));
    return renderEvents(events.slice(-SHOWN_EVENTS), options);
  }

  /** Recent events and the key help, which are shown however small the screen is. */
  #footer(options: RenderOptions): string[] {
    const { cluster, probe, faults } = this.#live;
    const nodes = faults.nodes();
    const selected = nodes[this.#selected];
    const freeze = selected?.process === "frozen" ? "resume" : "freeze";
    const answer = probe.last;
    const fresh = answer !== undefined && Date.now() - answer.answeredEpochMs < 5 * WEB_POLL_INTERVAL_MS;
    const web = fresh ? `answers from ${answer.node} (process ${answer.pid})` : "does not answer";
    const off = listed("switched off", nodes, (node) => node.process === "off");
    const cut = listed("cut off", nodes, (node) => node.isCut);
    const footerLines = [
      `http://${cluster.webAddress}:${cluster.webPort}/ ${web}${off}${cut}`,
      ...this.#notes.slice(-2),
      `${selected?.name}:  1 2 3 select  k kill  f ${freeze}  c ${selected?.isCut ? "heal" : "cut"}  s start  m move web here  q quit`,
    ];
    return [...this.#events(options), ...footerLines.map((line) => line.slice(0, options.width))];
  }
}

function listed(label: string, nodes: readonly DemoNodeState[], matches: (node: DemoNodeState) => boolean): string {
  const names = nodes.filter(matches).map(({ name }) => name);
  return names.length === 0 ? "" : `   ${label}: ${names.join(", ")}`;
}
