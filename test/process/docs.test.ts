// Runs every command of README.md and docs/ as written: in order, in a separate directory per page, against the demo
// cluster. Each must exit with 0 and print what the page shows (test/docs/shape.ts defines what may differ).
// With --rewrite the pages are updated with the actual output. Commands that cannot run here are listed with their
// reasons.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { chmodSync, cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { after, before, describe, type TestContext, test } from "node:test";
import { statusOfReport } from "../../runtime/advice/status/status-of-report.ts";
import { DemoCluster } from "../../runtime/cli/demo/cluster.ts";
import { configure, placeWeb, runsOn, settledCoordinator, settledWeb } from "../../runtime/cli/demo/operator.ts";
import { ClusterWatch } from "../../runtime/cli/demo/watch.ts";
import { allPages, type Block, type Page, ROOT } from "../docs/pages.ts";
import { sameShape } from "../docs/shape.ts";
import { eventually } from "../eventually.ts";
import { PROGRAM, WAIT_MS } from "../lab/cluster.ts";

const REWRITE = process.env["SYSTOLE_GOLDEN_REWRITE"] === "1";
/** These commands reflect earlier changes with a delay, so they are retried until their output matches. */
const QUERY_COMMANDS = /^systole (status|explain|resource (why|list|logs)|cib (query|history))\b/;
const RETRY_MS = 20_000;
const PAUSE_MS = 1_000;
/** On a busy machine, a healthy node can be silent for longer than the default. */
const DETECTION_MS = 4_000;
/** System directories are mapped below the page's directory. */
const SYSTEM_DIRECTORIES = /(?<![\w.])\/(?=(?:etc|run|var\/lib)\/systole)/g;

/** Generated pages, whose examples test/process/examples.test.ts runs. */
const ELSEWHERE = ["docs/reference/commands.md"];
const pages = allPages().filter(({ path }) => !ELSEWHERE.includes(path));
const isCommand = ({ language }: Block): boolean => ["sh", "console"].includes(language);

const directory = mkdtempSync(join(tmpdir(), "systole-docs-"));
let cluster: DemoCluster;
let watch: ClusterWatch;
/** The CIB before any page has changed it. */
let untouched = "";
/** The `fingerprint` after the last `restore`. */
let restored = "";

before(async () => {
  mkdirSync(join(directory, "bin"));
  writeFileSync(join(directory, "bin/systole"), `#!/bin/sh\nexec "${process.execPath}" "${PROGRAM}" "$@"\n`);
  chmodSync(join(directory, "bin/systole"), 0o755);
  cluster = await DemoCluster.create({ program: PROGRAM, detectionTimeoutMs: DETECTION_MS });
  watch = new ClusterWatch(cluster.nodes);
  for (const node of cluster.nodes) cluster.start(node);
  const coordinator = await until((reports) => settledCoordinator(reports, cluster.nodes.length));
  const client = watch.client(coordinator.node.name);
  assert.ok(client);
  await configure(cluster, client);
  await until((reports) => settledWeb(reports, cluster.nodes.length));
  untouched = (await run(directory, "systole cib query")).text;
});

after(async () => {
  watch.close();
  await cluster.dispose();
  rmSync(directory, { recursive: true, force: true });
});

async function until<T>(wanted: Parameters<typeof watch.waitFor<T>>[0]): Promise<T> {
  const found = await watch.waitFor(wanted, WAIT_MS);
  assert.ok(
    found !== undefined,
    `not within ${WAIT_MS} ms:\n${cluster.nodes.map((node) => cluster.lastLog(node)).join("\n")}`,
  );
  return found;
}

/** Resets the cluster to all nodes and the demo's resources, undoing the changes of earlier pages. */
async function restore(): Promise<void> {
  for (const node of cluster.nodes) if (!cluster.isRunning(node)) cluster.start(node);
  await until((reports) => settledCoordinator(reports, cluster.nodes.length));
  const file = join(directory, "untouched.xml");
  writeFileSync(file, untouched);
  const { code, text } = await run(directory, `systole cib apply --force ${file} && systole resource cleanup`);
  assert.equal(code, 0, text);
  const { status, web } = await until((reports) => settledWeb(reports, cluster.nodes.length));
  const first = cluster.nodes[0]?.name ?? "";
  // The catalogue runs where the database is promoted.
  if (runsOn(status.resources, "catalogue") !== first) {
    const [move, clear] = ["move", "clear"].map((verb) => `systole resource ${verb} database-everywhere`);
    const moved = await run(directory, `${move} ${first} --promoted && ${clear}`);
    assert.equal(moved.code, 0, moved.text);
  }
  const home = cluster.nodes[1]?.name ?? "";
  if (web === home) return;
  await place(home);
  await until((reports) => (settledWeb(reports, cluster.nodes.length)?.web === home ? true : undefined));
  await place(undefined);
}

/** Summarises what a page can change in the cluster: the configuration, and which nodes run. */
async function fingerprint(): Promise<string> {
  const client = watch.client(cluster.nodes[0]?.name ?? "");
  assert.ok(client);

  const { version } = await client.call("cib-query", { section: "configuration" });
  return JSON.stringify([version.epoch, cluster.nodes.map((node) => cluster.isRunning(node))]);
}

/** Pins the web server to that node, or removes the pin. */
async function place(node: string | undefined): Promise<void> {
  const client = watch.client(cluster.nodes[0]?.name ?? "");
  assert.ok(client);
  await placeWeb(client, node);
}

/** Resolves when the cluster is idle. */
async function idle(): Promise<void> {
  await until((reports) =>
    reports.every(({ report }) => statusOfReport(report).transition === undefined) ? true : undefined,
  );
}

/** Starts a command in a process group of its own. */
function launch(folder: string, command: string) {
  const { NODE_TEST_CONTEXT: _, ...env } = process.env;
  const socket = cluster.nodes[0]?.socketPath ?? "";
  const child = spawn("bash", ["-euo", "pipefail", "-c", command.replace(SYSTEM_DIRECTORIES, `${folder}/`)], {
    cwd: folder,
    stdio: ["ignore", "pipe", "pipe"],
    detached: true,
    env: { ...env, PATH: `${join(directory, "bin")}:${env["PATH"]}`, SYSTOLE_SOCKET: socket, NO_COLOR: "1" },
  });
  let text = "";
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding("utf8").on("data", (more: string) => {
      text += more;
    });
  }

  return {
    closed: new Promise<number | null>((resolve) => child.on("close", resolve)),
    output: () => text.replaceAll(`${folder}/`, "/"),
    kill: () => void process.kill(-(child.pid ?? process.pid), "SIGKILL"),
  };
}

async function run(folder: string, command: string): Promise<{ readonly code: number | null; readonly text: string }> {
  const { closed, output, kill } = launch(folder, command);
  const timer = setTimeout(kill, WAIT_MS);
  const code = await closed;
  clearTimeout(timer);
  return { code, text: output() };
}

/** Runs a server until the end of the test. Resolves when it has printed `ready`. */
async function serve(context: TestContext, folder: string, command: string, ready: string): Promise<void> {
  const { output, kill } = launch(folder, command);
  context.after(kill);
  await eventually(() => output().includes(ready), `${command} prints ${ready}`, { state: output });
}

interface Shown {
  readonly command: string;
  readonly output: readonly string[];
}

/** The commands of a block, each with its expected output. */
function commandsOf({ language, text, note }: Block): Shown[] {
  if (note?.word === "plan only") {
    const lines = text.replace(/\\\n */g, "").split("\n");
    return lines.map((line) => ({ command: `${line} --plan`, output: ["…"] }));
  }
  if (language === "sh") return [{ command: text, output: ["…"] }];
  return text
    .split(/^\$ /m)
    .slice(1)
    .map((part) => {
      const [command = "", ...output] = part.trimEnd().split("\n");
      return { command, output };
    });
}

/**
 * Maps the page's change numbers to the actual ones, which differ between runs. The page's "cib history" output defines
 * the mapping.
 */
class Numbers {
  readonly #actual = new Map<string, string>();

  learn(shown: readonly string[], printed: readonly string[]): void {
    for (const [at, line] of shown.entries()) {
      const [name, actual] = [line, printed[at] ?? ""].map((text) => /^\d+(?= {2})/.exec(text)?.[0]);
      if (name !== undefined && actual !== undefined) this.#actual.set(name, actual);
    }
  }

  /** The command with the actual change numbers. */
  in(command: string): string {
    if (!/^systole cib (show|undo|diff) /.test(command)) return command;
    return command.replace(/(?<= )\d+\b/g, (name) => this.#actual.get(name) ?? name);
  }
}

/** Runs a command as written. Returns the output that the page should show. */
async function follow(folder: string, place: string, { command, output }: Shown, numbers: Numbers): Promise<Shown> {
  const deadline = performance.now() + (QUERY_COMMANDS.test(command) ? RETRY_MS : 0);
  for (;;) {
    const { code, text } = await run(folder, numbers.in(command));
    const printed = text.trimEnd() === "" ? [] : text.trimEnd().split("\n");
    if (code === 0 && sameShape(output, printed)) {
      if (command.startsWith("systole cib history")) numbers.learn(output, printed);
      return { command, output };
    }
    if (performance.now() < deadline) {
      await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
      continue;
    }
    assert.equal(code, 0, `${place}: ${command}\n${text}`);
    if (REWRITE) return { command, output: printed };
    assert.fail(`${place}: "${command}" prints something else than the page shows:\n${text}`);
  }
}

/** Writes the files of a block's note into the directory. Returns whether there is something to run. */
function prepared(folder: string, { note, text }: Block): boolean {
  if (note?.word === "file") writeFileSync(join(folder, note.value), `${text}\n`);
  if (note?.word === "with") {
    for (const path of note.value.split(" "))
      cpSync(join(ROOT, path), join(folder, basename(path)), { recursive: true });
  }
  return note?.word !== "not run";
}

async function followPage(context: TestContext, page: Page): Promise<void> {
  const folder = join(directory, basename(page.path, ".md"));
  for (const name of ["etc/systole", "run/systole", "var/lib"]) mkdirSync(join(folder, name), { recursive: true });
  const lines = page.text.split("\n");
  const changed: { readonly block: Block; readonly text: string }[] = [];
  const numbers = new Numbers();
  for (const block of page.blocks) {
    if (!prepared(folder, block) || !isCommand(block)) continue;
    if (block.note?.word === "keeps running") {
      await serve(context, folder, block.text, block.note.value);
      continue;
    }

    await idle();
    const actual: Shown[] = [];
    for (const shown of commandsOf(block)) {
      actual.push(await follow(folder, `${page.path}:${block.line}`, shown, numbers));
    }
    const text = actual.flatMap(({ command, output }) => [`$ ${command}`, ...output]).join("\n");
    if (block.language === "console") changed.push({ block, text });
  }
  if (!REWRITE) return;
  for (const { block, text } of changed.reverse()) lines.splice(block.line - 1, block.text.split("\n").length, text);
  writeFileSync(join(ROOT, page.path), lines.join("\n"));
}

describe("the commands of the pages", { concurrency: 1 }, () => {
  for (const page of pages) {
    if (!page.blocks.some((block) => isCommand(block) && block.note?.word !== "not run")) continue;
    test(page.path, async (context) => {
      // Most pages change nothing.
      if ((await fingerprint()) !== restored) {
        await restore();
        restored = await fingerprint();
      }

      await until((reports) => settledWeb(reports, cluster.nodes.length));
      await followPage(context, page);
    });
  }
});
