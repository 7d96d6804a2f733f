// A real Alertmanager without clustering, with a webhook receiver that records its notifications. Both can run in a
// network namespace, so the test reaches them only through files and commands.

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { eventually } from "../eventually.ts";
import { freePort } from "../free-port.ts";
import type { Scope } from "../scope.ts";
import { attempt, type Command, outputOf } from "./command.ts";

/** For `requires`. */
export const ALERTMANAGER = { "prometheus-alertmanager": "prometheus-alertmanager", curl: "curl" } as const;

/** Appends the body of each request to a file, as one line. */
const RECEIVER = `
  const [port, file] = process.argv.slice(1);
  require("node:http").createServer(async (request, response) => {
    const body = request.method === "POST" && (await require("node:stream/consumers").json(request));
    if (body) require("node:fs").appendFileSync(file, JSON.stringify(body) + "\\n");
    response.end();
  }).listen(port, "127.0.0.1");`;

/** Each alert is a group of its own, and is notified as soon as it changes. */
const ROUTE = { receiver: "test", group_by: ["..."], group_wait: "0s", group_interval: "200ms", repeat_interval: "1d" };

type Texts = Readonly<Record<string, string>>;

export interface ListedAlert {
  readonly labels: Texts;
  readonly annotations: Texts;
  readonly startsAt: string;
  readonly endsAt: string;
}

/** One alert of a notification. */
export interface Notification extends ListedAlert {
  readonly status: "firing" | "resolved";
}

export interface AlertmanagerOptions {
  /** The prefix that runs a command in its network namespace, such as `cluster.enter("client")`. */
  readonly enter?: Command;
  /** The address on which it listens. Default: loopback. */
  readonly address?: string;
  /** Overrides members of its route. */
  readonly route?: Readonly<Record<string, unknown>>;
}

export class Alertmanager {
  /** For `alert add --to`. */
  readonly url: string;
  readonly #enter: Command;
  readonly #directory = mkdtempSync(join(tmpdir(), "systole-alertmanager-"));
  #server: ChildProcess | undefined;
  #receiver: ChildProcess | undefined;

  private constructor(url: string, enter: Command) {
    this.url = url;
    this.#enter = enter;
  }

  /** Resolves when it takes alerts. It ends with the scope. */
  static async start(scope: Scope, options: AlertmanagerOptions = {}): Promise<Alertmanager> {
    const { enter = [], address = "127.0.0.1", route } = options;
    const manager = new Alertmanager(`http://${address}:${await freePort()}`, enter);
    scope.after(() => manager.#remove());

    const port = await freePort();
    const url = `http://127.0.0.1:${port}/`;
    const receivers = [{ name: "test", webhook_configs: [{ url, send_resolved: true }] }];
    writeFileSync(manager.#path("config.yml"), JSON.stringify({ route: { ...ROUTE, ...route }, receivers }));
    writeFileSync(manager.#path("received"), "");
    manager.#receiver = manager.#launch([process.execPath, "--eval", RECEIVER, `${port}`, manager.#path("received")]);
    await manager.#answers(url);
    await manager.restart();
    return manager;
  }

  /** The alerts of all notifications so far, in their order. */
  notifications(): Notification[] {
    const lines = readFileSync(this.#path("received"), "utf8").split("\n").slice(0, -1);
    return lines.flatMap((line) => JSON.parse(line).alerts);
  }

  /** The alerts that fire now. */
  async firing(): Promise<ListedAlert[]> {
    return JSON.parse(outputOf(await this.#get(`${this.url}/api/v2/alerts`), "the list of alerts"));
  }

  /** It forgets its alerts, and remembers whom it has notified. */
  async stop(): Promise<void> {
    await terminate(this.#server);
  }

  /** Starts it again, after stopping it if it runs. */
  async restart(): Promise<void> {
    await this.stop();
    this.#server = this.#launch([
      "prometheus-alertmanager",
      `--config.file=${this.#path("config.yml")}`,
      `--storage.path=${this.#path("data")}`,
      `--web.listen-address=${new URL(this.url).host}`,
      "--cluster.listen-address=",
    ]);
    await this.#answers(`${this.url}/-/ready`);
  }

  #path(name: string): string {
    return join(this.#directory, name);
  }

  #launch(command: Command): ChildProcess {
    const [program = "", ...words] = [...this.#enter, ...command];
    const log = openSync(this.#path("log"), "a");
    const child = spawn(program, words, { stdio: ["ignore", log, log] });
    closeSync(log);
    return child;
  }

  #get(url: string) {
    return attempt([...this.#enter, "curl", "--silent", "--show-error", "--fail", "--noproxy", "*", url]);
  }

  async #answers(url: string): Promise<void> {
    const state = () => readFileSync(this.#path("log"), "utf8");
    await eventually(async () => (await this.#get(url)).code === 0, `${url} answers`, { state });
  }

  async #remove(): Promise<void> {
    await Promise.all([this.#server, this.#receiver].map(terminate));
    rmSync(this.#directory, { recursive: true, force: true });
  }
}

async function terminate(child: ChildProcess | undefined): Promise<void> {
  if (child?.kill("SIGTERM")) await once(child, "exit");
}
