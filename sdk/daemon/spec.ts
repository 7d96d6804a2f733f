// The contract of `defineDaemon`: what an author declares about a service that is one process.

import type { Static, TObject } from "typebox";
import type { Context, DaemonOptions, DaemonStop } from "../context.ts";
import type { Permissions } from "../permissions.ts";
import type { PreflightResult } from "../preflight-result.ts";
import type { CopyCriteria } from "../processes/types.ts";
import type { ResourceAgentSpec, ResourceReport, ResourceState, UnknownState } from "../resource-agent.ts";

/** A computed command, with its options. */
export interface DaemonCommand extends DaemonOptions {
  readonly program: string;
  readonly args: readonly string[];
}

/** The result of a health check. `busy`: the daemon is alive but refuses the check, which only degrades it. */
export type DaemonHealth = Exclude<ResourceState, "stopped"> | ResourceReport | { readonly busy: string };

/** A health check at the first TCP address or Unix socket of a daemon. Each character stands for one byte. */
export interface DaemonExchange {
  /** Default: nothing, for a server that greets its clients. */
  readonly send?: string;
  /** The beginning of a healthy reply. With any other reply, the daemon is busy. */
  readonly expect: string;
}

/** How a health check got no response. `dropped`: the server closed the connection. `silent`: the request timed out. */
export type Symptom = "dropped" | "silent";

/** The default operations of `defineDaemon`. A function that overrides one of them gets these, and can call them. */
export interface StandardVerbs {
  monitor(): Promise<ResourceState | ResourceReport>;
  preflight(): Promise<PreflightResult>;
  start(): Promise<void>;
  stop(): Promise<void>;
  /** The end of `start`: waits until the daemon listens and is healthy. Rejects if it exits. */
  untilReady(): Promise<void>;
}

/** The declared permissions, and the one that every daemon has. */
export type DaemonPermissions<P> = P & { readonly daemon: readonly string[] };

/**
 * The definition of a daemon. In its texts, `{name}` stands for a parameter, `{node}` for the node and `{resource}` for
 * the resource. A list gives one text per value, and an unset parameter gives none.
 */
export interface DaemonSpec<
  Schema extends TObject = TObject,
  P extends Permissions = Permissions,
  Command extends string = string,
  Address extends string = string,
  Url extends string = string,
  Ctx = Context<Static<Schema>, DaemonPermissions<P>>,
> extends Omit<ResourceAgentSpec<Schema, DaemonPermissions<P>>, keyof StandardVerbs | "reload" | "permissions"> {
  /** The permissions that your own functions need. `defineDaemon` adds those that the declarations need. */
  readonly permissions?: P;
  /**
   * The program and its arguments, separated by spaces or as a list. It must stay in the foreground. No shell is
   * involved, and a value is never split. A function needs `permissions.daemon`.
   */
  readonly command: Command | readonly Command[] | ((ctx: Ctx) => DaemonCommand);
  /** The user to run as. Default: the node's. */
  readonly user?: string;
  /** Environment variables. Secrets belong here: `command` refuses them. */
  readonly env?: Readonly<Record<string, string>>;
  /** The working directory. Default `/`. */
  readonly directory?: string;
  /**
   * Where it listens: `HOST:PORT/tcp`, `HOST:PORT/udp` or the path of a Unix socket. Default: that of a `health` URL
   * with a loopback host and a port.
   */
  readonly address?: Address | readonly Address[];
  /** A URL that responds with a status below 400, an exchange, or a function. A rejection or a timeout is a failure. */
  readonly health?: Url | DaemonExchange | ((ctx: Ctx) => Promise<DaemonHealth>);
  /**
   * Decides whether a health check without a response means that the daemon is out of connections, and so degraded
   * instead of failed. Default: true for the symptom `dropped`.
   */
  isFull?(ctx: Ctx, symptom: Symptom): Promise<boolean>;
  /** Its configuration files. They must exist before a start. */
  readonly configuration?: string | readonly string[];
  /** The files and directories with its data. */
  readonly data?: string | readonly string[];
  /**
   * Validates the configuration, and rejects if a start would fail. It must change nothing, because the standard start,
   * reload and preflight all call it.
   */
  validate?(ctx: Ctx): Promise<unknown>;
  /** The signal that makes it read its files again, or a function that does the whole reload. */
  readonly reload?: "SIGHUP" | "SIGUSR1" | "SIGUSR2" | ((ctx: Ctx, standard: StandardVerbs) => Promise<void>);
  /** How it is stopped. Default: SIGTERM, and SIGKILL after 5 s unless it saves data. */
  readonly shutdown?: DaemonStop | ((ctx: Ctx) => DaemonStop);
  /**
   * The systemd unit of its package, which is stopped if a copy runs in it. Default: `PROGRAM.service`, if it has an
   * address and a fixed program.
   */
  readonly unit?: string;
  /**
   * Further conditions for a copy, that is, a process of this service that the cluster did not start. Return undefined
   * if nothing identifies a copy: the agent then does not search for one.
   */
  copies?(ctx: Ctx): CopyCriteria | undefined;
  monitor?(ctx: Ctx, standard: StandardVerbs): Promise<ResourceState | ResourceReport | UnknownState>;
  preflight?(ctx: Ctx, standard: StandardVerbs): Promise<PreflightResult>;
  start?(ctx: Ctx, standard: StandardVerbs): Promise<void>;
  stop?(ctx: Ctx, standard: StandardVerbs): Promise<void>;
}

/**
 * The `ctx` of a daemon inside the SDK, typed with every capability. The node still denies those that no declaration
 * has granted.
 */
export type DaemonContext = Context<Readonly<Record<string, unknown>>, Required<Permissions>>;
export type AnyDaemonSpec = DaemonSpec<TObject, Permissions, string, string, string, DaemonContext>;
