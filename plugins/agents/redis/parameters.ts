// Parameters and permissions of the Redis agent.

import { type Context, Duration, Secret, type Static, Type } from "systole/sdk";
import { DISK_PERMISSIONS } from "../shared/disks.ts";
import { LINK_READS, ROUTE_COMMANDS } from "../shared/replication/link-loss.ts";
import { addressParameter, lossParameter } from "../shared/replication/parameters.ts";
import { REPLICATION_PERMISSIONS } from "../shared/replication/peers.ts";
import { RUNTIME_DIRECTORY_PERMISSION } from "../shared/runtime-directory.ts";
import { SiteDefaults } from "../shared/site-defaults.ts";

function AclUser(description: string) {
  return Type.Optional(Type.String({ description, title: "the name of an ACL user", pattern: "^\\S+$" }));
}

export const parameters = Type.Object({
  configuration: Type.Optional(
    Type.String({
      description:
        "Configuration file; without it, see `siteDefaults`, or else /etc/redis/redis.conf. `bind` must cover 127.0.0.1, the node's address and the virtual IP",
      title: "an absolute path, such as /etc/redis/redis.conf",
      pattern: "^/\\S*$",
    }),
  ),
  port: Type.Optional(
    Type.Integer({
      description: "TCP port; without it, see `siteDefaults`, or else 6379",
      minimum: 1,
      maximum: 65_535,
    }),
  ),
  addresses: addressParameter(),
  maxLag: Duration("A replica that may lack writes older than this is not promoted", { defaultMs: 20_000 }),
  maxLagBytes: Type.Integer({
    description: "The same in bytes of the replication stream, as of the primary's last monitor",
    default: 16 * 1024 * 1024,
    minimum: 0,
  }),
  takeDataOf: lossParameter(),
  aclUser: AclUser("ACL user that the agent logs in as; without it, `default`"),
  password: Type.Optional(Secret("Password of `aclUser`, or `requirepass` in the configuration file")),
  replicationUser: AclUser(
    "ACL user that replicas log in as; without it, as the configuration file says, or as the agent",
  ),
  replicationPassword: Type.Optional(Secret("Password that replicas log in with")),
  tlsCa: Type.Optional(
    Type.String({
      description: "CA certificate file. With it, `port` and replication use TLS",
      title: "an absolute path, such as /etc/redis/ca.crt",
      pattern: "^/\\S*$",
    }),
  ),
  user: Type.Optional(
    Type.String({
      description: "User to run as; without it, see `siteDefaults`, or else `redis`",
      title: "the name of a user",
      pattern: "^[A-Za-z_][\\w.-]*$",
    }),
  ),
  killAfter: Type.Optional(
    Duration(
      "Time after which a stopping server is killed, even while it saves. Without it, a save may take most of the stop's timeout",
    ),
  ),
  program: Type.Optional(
    Type.String({
      description:
        "The program: its name in PATH or its absolute path; without it, see `siteDefaults`, or else `redis-server`",
      title: "a program, such as redis-server or /opt/redis/bin/redis-server",
      pattern: "^[^\\s-]\\S*$",
    }),
  ),
  siteDefaults: SiteDefaults("`configuration`, `port`, `user` and `program`"),
});

/** The parameters whose defaults depend on the site. */
export const Installation = Type.Object({
  configuration: Type.String(),
  port: Type.Integer(),
  user: Type.String(),
  program: Type.String(),
});
export type Installation = Static<typeof Installation>;

export const PROGRAM_FILES = ["/usr/local/bin/redis-server", "/usr/bin/redis-server", "/usr/bin/valkey-server"];
/** The lines of an included file that the agent needs. None holds a password. */
export const DIRECTIVE_PATTERN =
  "^(\\s+)?(include|dir|dbfilename|append\\w+|(tls-)?port|(acl|log|pid|tls-\\S+)file|unixsocket|loadmodule)\\s";

/**
 * Must match `serverArguments` in server.ts. Nothing listens on 127.0.0.1:1, so each server starts as a replica of
 * nobody.
 */
const SERVER_OPTIONS = "--daemonize no --supervised no --replica-announce-ip * --replicaof 127.0.0.1 1";
const PROGRAMS = ["{program}", "redis-server", "valkey-server"];
const SERVER_COMMANDS = PROGRAMS.flatMap((program) =>
  ["*", "0 --tls-port * --tls-replication yes"].flatMap((ports) => [
    `${program} * --port ${ports} ${SERVER_OPTIONS}`,
    `${program} * --port ${ports} ${SERVER_OPTIONS} --appendonly yes`,
  ]),
);

/** An invalid port, at which the program ends its check of the configuration (reload.ts). */
export const END_OF_CHECK = "end-of-check";

export const permissions = {
  run: [
    ...PROGRAMS.map((program) => `${program} * --port ${END_OF_CHECK}`),
    ...ROUTE_COMMANDS,
    "ss -Hltnp",
    "nice *-check-aof *.aof",
    "nice *-check-rdb *.rdb",
    `grep -aiE ${DIRECTIVE_PATTERN} *`,
    "find -L * -maxdepth * -path *",
    "find -L * -maxdepth 1 -type f -not -name temp-* -printf %T@,",
    "systemctl stop --no-block redis*",
    "systemctl stop --no-block valkey*",
  ],
  daemon: [...SERVER_COMMANDS, "sleep infinity"],
  user: ["{user}", "redis", "valkey"],
  net: ["127.0.0.1:*/tcp"],
  read: [
    "{configuration}",
    "{tlsCa}",
    "/etc/redis.conf",
    "/etc/redis/**",
    "/etc/valkey/**",
    "/usr/lib*/redis/**",
    "/usr/lib*/valkey/**",
    ...PROGRAM_FILES,
    "/proc/*/stat",
    DISK_PERMISSIONS.read,
    "content /**",
  ],
  write: [
    DISK_PERMISSIONS.write,
    RUNTIME_DIRECTORY_PERMISSION,
    "hardLink /** -> /**/*.kept-*",
    "move /** -> /**/*.kept-*",
    "copyFile /** -> /**/*.seed",
    "move /**/*.seed -> /**",
  ],
  processes: ["pid *"],
  network: LINK_READS,
  ...REPLICATION_PERMISSIONS,
} as const;

export type Parameters = Static<typeof parameters>;
/** The context as configured. */
export type Configured = Context<Parameters, typeof permissions>;
/** The context with all defaults filled in. */
export type Ctx = Context<Parameters & Installation, typeof permissions>;
