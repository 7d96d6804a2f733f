// Permissions are data in the manifest and types in the context: what a plugin declares is what its `ctx` has.
// Without `run` in `permissions`, `ctx.run` does not compile; at run time the same data is shown to the admin and each
// call is checked against it, with placeholders filled from the instance's parameters.

/**
 * What a plugin asks for. Each entry is a pattern; `{name}` stands for the parameter of that name (a list parameter makes
 * one pattern for each of its values; an unset parameter makes none), `*` for anything within one place.
 *
 * Built-in placeholders: `{node}` (name of the node that runs the plugin), `{resource}` (id of the resource); for a
 * transport also `{self}` and `{peers}` (the configured addresses).
 */
export interface Permissions {
  /**
   * Commands for `ctx.run`, `ctx.spawn` and `ctx.$`: a program's name or path, alone (any arguments) or with argument patterns, one word each:
   * `"ip"`, `"systemctl is-active {unit}"`, `"ping -c 1 *"`. A last word `...` allows any further arguments.
   * A `*` stands for no option (`-x` has to be written so) and leads no way back (`..`).
   */
  readonly run?: readonly string[];
  /** Programs for `ctx.daemon`, in the form of `run`. */
  readonly daemon?: readonly string[];
  /**
   * Variables that `ctx.run` and `ctx.daemon` may set although they decide which code a program runs (PATH, LD_PRELOAD, BASH_ENV,
   * PYTHONPATH, ...), as `NAME=value`: `"{environment}"`, `"PATH=/opt/tool/bin"`. Other variables need no permission.
   */
  readonly env?: readonly string[];
  /** Users that `ctx.run` and `ctx.daemon` may start programs as: `"postgres"`, `"{user}"`. */
  readonly user?: readonly string[];
  /**
   * Peers for `ctx.fetch`, `ctx.http`, `ctx.udp` and `ctx.tcp`: `"{address}:{port}/udp"`, `"{host}:443/tcp"`, or a URL, which grants its origin
   * and its path: `"{readyUrl}"`, `"https://{address}/redfish/v1/*"`. A URL allows HTTP requests only, no socket.
   */
  readonly net?: readonly string[];
  /** Local endpoints for `ctx.tcp.listen`: `"{address}:{port}/tcp"`. Port `0` is a free port that the system picks. */
  readonly listen?: readonly string[];
  /** Unix sockets for `ctx.unix.connect`, and for `ctx.http.request` with `socketPath`, in the form of `read`. */
  readonly unix?: readonly string[];
  /** Files for reading by `ctx.fs`: absolute paths; `*` within one folder, `/**` at the end for everything below. */
  readonly read?: readonly string[];
  /** Files for writing and removing by `ctx.fs`, in the form of `read`. Writing does not include reading. */
  readonly write?: readonly string[];
  /**
   * Names of node attributes that `ctx.attributes` may read on all nodes and set on this one: `"ping-{resource}"`, `"disk-*"`. `{resource}` is without the
   * number of a clone's instance here, so that all instances mean the same attribute.
   */
  readonly attributes?: readonly string[];
  /** Processes that `ctx.processes` may see and kill, by an environment marker: `"{marker}={value}"`, `"POWER_DOMAIN=*"`. */
  readonly processes?: readonly string[];
  /** Scripts for `ctx.shell`, and any command. A plugin with this permission can run anything, as the node's user. */
  readonly shell?: true;
  /** The agent says how well suited this node is for promotion, by `ctx.promotionScore`. */
  readonly promotionScore?: true;
  /** The plugin sees the nodes of the cluster and where the instances of its clone run, by `ctx.cluster`. */
  readonly cluster?: true;
  /** The instances of a resource share a durable record, by `ctx.record`. */
  readonly record?: true;
  /** The agent sees its monitor interval and may ask for an earlier monitor, by `ctx.schedule`. */
  readonly schedule?: true;
  /** For transports only: takes part in groups of the corosync daemon of this machine, by `ctx.corosync`. */
  readonly corosync?: true;
}

/** The kinds of permission that have patterns, in the order in which they are shown. */
export const PERMISSION_KINDS = [
  "run",
  "daemon",
  "env",
  "user",
  "net",
  "listen",
  "unix",
  "read",
  "write",
  "attributes",
  "processes",
] as const;

/** The kinds that are there or not, shown after the others. */
export const PERMISSION_FLAGS = ["shell", "promotionScore", "cluster", "record", "schedule", "corosync"] as const;

/** A kind of permission that has patterns. */
export type PermissionKind = (typeof PERMISSION_KINDS)[number];

/** A kind of permission that is there or not. */
export type PermissionFlag = (typeof PERMISSION_FLAGS)[number];
