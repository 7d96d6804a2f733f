// What servers that answer over HTTP have in common as resources: parameters, how they are observed, and when they have started.

import { AgentError, type Daemon, Duration, type Fetch, type ResourceState, type State, Type } from "systole/sdk";
import { untilReady, urlProblem } from "./http.ts";
import { listeningWorkers, untilListening, untilReplaced, type Waiting } from "./workers.ts";

/** Where its sockets cannot be seen, a server counts as started if it lives this long. */
const FIRST_LOOK_MS = 100;

/** A URL that is asked. */
export function Url(description: string) {
  return Type.String({
    description,
    title: "a URL such as http://127.0.0.1/health",
    pattern: "^https?://[^\\s/]+(/\\S*)?$",
  });
}

/** The parameters of a server. `name`: its program; `file`: its configuration. */
export function serverParameters(name: string, file: string, finish: string) {
  return {
    configuration: Type.String({
      description: "Its configuration file",
      title: `an absolute path, such as ${file}`,
      pattern: "^/\\S*$",
      default: file,
    }),
    url: Type.Optional(
      Url("It has started when this URL answers with a status below 400, and is well as long as it does"),
    ),
    finishWithin: Duration(finish, { defaultMs: 5_000 }),
    revision: Type.Optional(
      Type.String({
        description: "Any text. Change it after you changed its files: it reads them anew, and no request is lost",
      }),
    ),
    program: Type.String({
      description: "The program: its name in PATH or its absolute path",
      title: `a program, such as ${name} or /opt/${name}/sbin/${name}`,
      pattern: "^[^\\s-]\\S*$",
      default: name,
    }),
  };
}

interface Around {
  readonly daemon: Daemon;
  readonly fetch: Fetch;
}

const STATE_KEY = "runs-with";

/** A server that is to run, and with what. */
interface Service extends Around {
  readonly params: { readonly program: string; readonly configuration: string; readonly finishWithin: number };
  readonly state: State;
}

/** Starts the server with these words, unless it runs. */
export async function startServer({ daemon, params, state }: Service, words: readonly string[]): Promise<void> {
  await state.set(STATE_KEY, `${params.program} ${params.configuration}`);
  await daemon.start(params.program, words);
}

/** Lets open connections finish, and ends it. */
export async function stopServer({ daemon, params }: Service, signal: string): Promise<void> {
  await daemon.stop({ signal, to: "leader", graceMs: params.finishWithin });
}

/**
 * Has the server read its files anew, by `signals.reload`, and waits until every new request is answered with them. Another program or another name of the
 * configuration file, it takes only by a restart. `words`: with which it would start; the configuration was tested.
 */
export async function reloadServer(
  service: Service & Waiting,
  words: readonly string[],
  signals: { readonly reload: "SIGHUP" | "SIGUSR2"; readonly stop: string },
): Promise<void> {
  const { daemon, params, state } = service;
  if ((await state.get(STATE_KEY)) === `${params.program} ${params.configuration}`) {
    const old = await listeningWorkers(service);
    await daemon.signal(signals.reload);
    return await untilReplaced(old, service);
  }
  await stopServer(service, signals.stop);
  await startServer(service, words);
}

/** How the daemon is; with a URL, whether it answers. */
export async function serverState({ daemon, fetch }: Around, url: string | undefined): Promise<ResourceState> {
  const { identity, leftBehind, ended } = await daemon.adopt();
  if (identity === undefined && leftBehind.length === 0) return "stopped";
  if (identity === undefined)
    return { failed: `${ended ?? "It ended"}, and left pids ${leftBehind.join(", ")} behind` };
  const problem = url === undefined ? undefined : await urlProblem(fetch, url);
  return problem === undefined ? "running" : { failed: problem };
}

/** Waits until the server has its ports to itself, and the URL answers. */
export async function untilServes(around: Around & Waiting, url: string | undefined): Promise<void> {
  const isListening = await untilListening(around);
  if (!isListening) {
    await around.sleep(FIRST_LOOK_MS);
    const { identity, ended } = await around.daemon.adopt();
    if (identity === undefined) throw new AgentError("generic", `${ended ?? "It ended"}.`);
  }
  if (url !== undefined) await untilReady(url, around);
}
